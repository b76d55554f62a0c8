package rights

import (
	"strings"
	"testing"
)

// withoutHookJobs disables the hooks that Helm would wait for, because no job can complete without nodes.
const withoutHookJobs = "--set=scaleDownHook=false,rollout.enabled=false"

func TestTheBootstrapJobCreatesAClusterExceptInARollback(t *testing.T) {
	startAPIServer(t)
	for _, helm := range []string{"helm3", "helm"} {
		for name, first := range map[string]string{"rendered": today, "rendered-over-previous": previous} {
			t.Run(helm+"/"+name, func(t *testing.T) {
				r := newRelease(t, helm, helm+"-"+name, inNamespace)
				for _, chart := range []string{first, today} { // The second apply would fail if the job had changed.
					values := "--set=image.tag=same"
					if chart != first {
						values += ",tls.source=none"
					}
					manifests := r.runHelm("template", "driftless", chartPath(t, chart), values,
						"--dry-run=server", "--kube-version=1.34.3", "--skip-tests", withoutHookJobs,
						"--take-ownership") // Helm 4 otherwise rejects objects that kubectl has created.
					r.kubectl(manifests, "apply", "--filename=-")
					r.expectMarked(false)
				}
			})
		}
		t.Run(helm+"/installed", func(t *testing.T) {
			r := newRelease(t, helm, helm+"-installed", inNamespace)
			for range 2 { // The second installation must ignore the leftover rollback markers.
				r.runHelm("install", "driftless", today, withoutHookJobs)
				r.expectMarked(false)
				r.kubectl("", "patch", "statefulset/driftless", "--subresource=status",
					`--patch={"status":{"replicas":3,"readyReplicas":3}}`)
				r.runHelm("upgrade", "driftless", today, withoutHookJobs)
				r.runHelm("rollback", "driftless", "1")
				r.expectMarked(true)
				r.runHelm("rollback", "driftless", "2")
				r.runHelm("uninstall", "driftless")
			}
		})
		t.Run(helm+"/never upgraded", func(t *testing.T) {
			r := newRelease(t, helm, helm+"-never-upgraded", inNamespace)
			r.runHelm("install", "driftless", today, withoutHookJobs)
			r.runHelm("uninstall", "driftless", "--keep-history")
			r.runHelm("rollback", "driftless", "1")
			r.expectMarked(true)
		})
	}
}

func TestOnlyAnUpgradeThatRepairsTheServersSkipsTheHookForScalingDown(t *testing.T) {
	startAPIServer(t)
	for _, helm := range []string{"helm3", "helm"} {
		r := newRelease(t, helm, helm+"-repair", inNamespace)
		r.runHelm("install", "driftless", today, withoutHookJobs)
		r.kubectl("", "delete", "job/driftless-bootstrap") // An unfinished bootstrap disables all hooks.
		for _, c := range []struct{ ready, replicas, want string }{
			{"0", "3", "pre-rollback"}, {"0", "2", "pre-upgrade,pre-rollback"}, {"2", "3", "pre-upgrade,pre-rollback"},
		} {
			r.kubectl("", "patch", "statefulset/driftless", "--subresource=status",
				`--patch={"status":{"replicas":3,"readyReplicas":`+c.ready+`}}`)
			hooks := r.runHelm("upgrade", "driftless", today, "--dry-run=server", "--set=replicas="+c.replicas)
			_, job, _ := strings.Cut(hooks, "name: driftless-scale-down\n")
			_, got, _ := strings.Cut(job, "helm.sh/hook: ")
			if got, _, _ = strings.Cut(got, "\n"); got != c.want {
				t.Errorf("%s: got the hook %q, want %+v", helm, got, c)
			}
		}
	}
}

func (r *release) runHelm(arguments ...string) string {
	r.t.Helper()
	return run(r.t, "", r.helm, append(arguments, "--namespace="+r.namespace)...)
}

// expectMarked checks whether the bootstrap job's pod would be told that it runs in a rollback.
func (r *release) expectMarked(want bool) {
	r.t.Helper()
	name, key, _ := strings.Cut(r.kubectl("", "get", "job/driftless-bootstrap",
		"--output=jsonpath={..configMapKeyRef.name} {..configMapKeyRef.key}"), " ")
	got := r.kubectl("", "get", "configmap", name, "--ignore-not-found", "--output=jsonpath={.data."+key+"}")
	if got == "" { // The kubelet skips an optional variable that is missing, and keeps the value from envFrom.
		name = r.kubectl("", "get", "job/driftless-bootstrap", "--output=jsonpath={..configMapRef.name}")
		got = r.kubectl("", "get", "configmap", name, "--ignore-not-found",
			"--output=jsonpath={.data.DRIFTLESS_IN_ROLLBACK}")
	}
	if (got == "true") != want {
		r.t.Errorf("DRIFTLESS_IN_ROLLBACK is %q according to %s, want a mark: %t", got, name, want)
	}
}
