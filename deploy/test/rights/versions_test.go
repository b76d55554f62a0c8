package rights

import (
	"fmt"
	"strings"
	"testing"
)

// Kubernetes 1.37 turns this gate on, and then adds maxUnavailable to every rollingUpdate.
const gateOf137 = "MaxUnavailableStatefulSet=true"

func TestAReleaseCanSwitchToOnDeleteWhereKubernetesAddsMaxUnavailable(t *testing.T) {
	startAPIServer(t, gateOf137)
	const toOnDelete = "rollout.strategy=OnDelete,tls.source=none"
	for _, helm := range []string{"helm3", "helm"} {
		for name, chart := range map[string]string{"today": today, "previous": previous} {
			t.Run(helm+"/"+name, func(t *testing.T) {
				r := newRelease(t, helm, helm+"-"+name, inNamespace)
				r.take(step{root, chart, "rollout.strategy=RollingUpdate"}, false)
				// Only server-side apply minds who owns a field, and the previous chart does not state this one.
				if helm == "helm" && chart == previous {
					r.expectRefusal("without rollout.strategy=OnDelete", "--set="+toOnDelete)
					r.take(step{team, today, "tls.source=none"}, true)
				}
				r.take(step{team, today, toOnDelete}, true)
				r.expectStrategy(onDelete)
			})
		}
		t.Run(helm+"/rollback", func(t *testing.T) {
			r := newRelease(t, helm, helm+"-rollback", inNamespace)
			r.take(step{team, today, ""}, false)
			r.take(step{root, today, "rollout.strategy=RollingUpdate"}, true)
			r.runHelm("rollback", "driftless", "1", "--no-hooks")
			r.expectStrategy(onDelete)
		})
	}
}

func TestTheChartInstallsUnderANameThatYAMLTakesForNoStringAndWithAnyTag(t *testing.T) {
	startAPIServer(t)
	for n, c := range []struct{ release, tag, version string }{
		{"2024", "v1@sha256:" + strings.Repeat("0a", 32), "v1"},
		{"true", strings.Repeat("a", 64), strings.Repeat("a", 63)},
		{"null", "_v1-", "v1"},
	} {
		t.Run(c.release, func(t *testing.T) {
			r := newRelease(t, "helm", fmt.Sprint(n), inNamespace)
			r.runHelm("install", c.release, today, "--set=image.tag="+c.tag)
			got := r.kubectl("", "get", "statefulsets", "--selector=app.kubernetes.io/instance="+c.release,
				`--output=jsonpath={.items[*].metadata.labels.app\.kubernetes\.io/version} {.items[*].spec.template.spec.containers[0].image}`)
			if want := c.version + " driftless:" + c.tag; got != want {
				t.Errorf("got the version and image %q, want %q", got, want)
			}
		})
	}
}
