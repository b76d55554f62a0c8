package kubernetes

import (
	"fmt"
	"strings"
	"testing"
)

// withEachHelm installs the previous release with the given chart values, and runs a test in a namespace that is named
// after name. It does so once with Helm 3 and once with Helm 4. The two versions wait for different things, and Helm 4
// uses server-side apply, which tracks who owns each field.
func withEachHelm(t *testing.T, name, values string, test func(i *installation, old, this string)) {
	old, this := releaseNamed(t, "previous"), releaseNamed(t, "this")
	t.Parallel()
	for _, helm := range []string{"helm3", "helm"} {
		t.Run(helm, func(t *testing.T) {
			t.Parallel()
			i := inNamespace(t, helm+"-"+name)
			i.helmProgram, i.release = helm, this
			i.helm("install", "driftless", old.chart, "--wait", "--set=storage.size=1Gi,image.tag="+old.version, "--set="+values)
			i.runInPod(1, "kv", "put", "kept", "always", "--timeout=1m")
			test(i, old.version, this.version)
			if got := i.runInPod(1, "kv", "get", "kept", "--timeout=1m"); got != "always" {
				t.Errorf("the key has the value %q, want always", got)
			}
		})
	}
}

// then runs a step as a subtest. Later steps depend on earlier steps, so a failure ends the whole test.
func (i *installation) then(claim string, step func()) {
	outer := i.T
	passed := outer.Run(claim, func(t *testing.T) { i.T = t; step() })
	if i.T = outer; !passed {
		outer.FailNow()
	}
}

// upgradeImage upgrades to the current chart with the given image tag. It uses the command from the manual, including
// Helm's default timeout. It keeps the plaintext that the previous release has by default.
func (i *installation) upgradeImage(tag string, more ...string) {
	i.Helper()
	i.helm(append([]string{"upgrade", "driftless", i.release.chart, "--reset-then-reuse-values", "--set=tls.source=none,image.tag=" + tag}, more...)...)
}

// expectImages checks, without waiting, that the servers are ready and have these tags.
func (i *installation) expectImages(tags ...string) {
	i.Helper()
	got := i.kubectl("get", "pods", "--selector=app.kubernetes.io/component=server",
		`--output=jsonpath={range .items[*]}{.spec.containers[0].image} ready={.status.containerStatuses[0].ready}{"\n"}{end}`)
	if want := "driftless:" + strings.Join(tags, " ready=true\ndriftless:") + " ready=true"; got != want {
		i.Fatalf("the servers are\n%s\nwant\n%s", got, want)
	}
}

// expectAfterStatus checks the servers as soon as 'kubectl rollout status' returns.
func (i *installation) expectAfterStatus(of string, tags ...string) {
	i.Helper()
	i.kubectl("rollout", "status", of, "--timeout=5m")
	i.expectImages(tags...)
}

func (i *installation) setPartition(to int) {
	i.Helper()
	i.kubectl("patch", "statefulset", "driftless", "--patch", fmt.Sprintf(`{"spec":{"updateStrategy":{"rollingUpdate":{"partition":%d}}}}`, to))
}

// deleteServer deletes a pod, and waits until its successor is ready.
func (i *installation) deleteServer(pod string) {
	i.Helper()
	i.kubectl("delete", "pod", pod)
	i.kubectl("wait", "--for=create", "pod/"+pod, "--timeout=5m")
	i.kubectl("wait", "--for=condition=Ready", "pod/"+pod, "--timeout=5m")
}

func TestTheRolloutControllerTakesOverFromKubernetesAndKeepsPartitions(t *testing.T) {
	const servers, withController = "statefulset/driftless", "--set=rollout.enabled=true"
	next := releaseNamed(t, "next").version
	withEachHelm(t, "built-in", "rollout.enabled=false", func(i *installation, old, this string) {
		i.then("rollout status tells when the upgrade is done", func() {
			i.upgradeImage(this, withController)
			i.expectAfterStatus(servers, this, this, this)
		})
		i.then("a rollback returns to the old chart", func() {
			i.helm("rollback", "driftless")
			i.expectAfterStatus(servers, old, old, old)
		})
		i.then("the new chart runs the old image", func() {
			i.upgradeImage(old, "--wait")
			i.expectAfterStatus(servers, old, old, old)
		})
		i.then("a partition from before the upgrade keeps two servers", func() {
			i.setPartition(2)
			i.upgradeImage(this, withController)
			i.expectAfterStatus(servers, old, old, this)
		})
		i.then("a deleted pod below the partition returns as it was", func() {
			i.deleteServer("driftless-1")
			i.expectImages(old, old, this)
		})
		i.then("partition 0 completes the upgrade", func() {
			i.setPartition(0)
			i.expectAfterStatus(servers, this, this, this)
		})
		i.then("the next upgrade takes over from Kubernetes again", func() {
			i.upgradeImage(this)
			if got := i.kubectl("get", servers, "--output=jsonpath={.spec.updateStrategy.rollingUpdate.partition}"); got != "1000" {
				i.Errorf("the partition is %q, want 1000", got)
			}
		})
		i.then("a partition keeps two servers of the new chart", func() {
			i.setPartition(2)
			i.upgradeImage(next)
			i.expectAfterStatus(servers, this, this, next)
		})
		i.then("a rollback ends the trial", func() {
			i.helm("rollback", "driftless")
			i.setPartition(0)
			i.expectAfterStatus(servers, this, this, this)
		})
		i.then("an upgrade without hooks follows a trial", func() {
			i.until("the partition has no owner", func() bool {
				return i.kubectl("get", servers, "--output=jsonpath={.spec.updateStrategy.rollingUpdate}") == ""
			})
			i.upgradeImage(next, "--no-hooks", "--wait")
			i.expectImages(next, next, next)
		})
	})
}

func TestThePreviousReleaseIsUpgradedAndRolledBackWithOnDelete(t *testing.T) {
	const rollout = "deployment/driftless-rollout"
	withEachHelm(t, "on-delete", "rollout.strategy=OnDelete", func(i *installation, old, this string) {
		i.then("rollout status tells when the upgrade is done", func() {
			i.upgradeImage(this, "--set=rollout.strategy=,rollout.waitSeconds=0")
			i.expectAfterStatus(rollout, this, this, this)
		})
		i.then("a rollback returns to the old chart", func() {
			i.helm("rollback", "driftless")
			i.expectAfterStatus(rollout, old, old, old)
		})
		i.then("the new chart replaces pods with the old image", func() {
			i.upgradeImage(old, "--wait", "--set=settings.events=9001")
			i.checkUpToDate()
		})
		i.then("rollout.keep keeps two servers", func() {
			i.upgradeImage(this, "--set=rollout.keep=2")
			i.expectAfterStatus(rollout, old, old, this)
		})
		i.then("a kept pod that is deleted returns with the new release", func() {
			i.deleteServer("driftless-1")
			i.expectImages(this, old, this)
		})
		i.then("Helm waits for the rest", func() {
			i.upgradeImage(this, "--wait", "--set=rollout.keep=0,rollout.waitSeconds=0")
			i.expectImages(this, this, this)
		})
		i.then("Helm reports an upgrade whose pods don't start", func() {
			_, err := runCommand("", i.helmProgram, "upgrade", "driftless", i.release.chart, "--namespace="+i.namespace,
				"--reset-then-reuse-values", "--set=image.tag=wrong", "--no-hooks", "--wait", "--timeout=15s")
			if err == nil || !strings.Contains(err.Error(), "deadline") {
				i.Errorf("the upgrade ends with %v, want a timeout", err)
			}
		})
		i.then("Kubernetes' own update can be chosen", func() {
			i.upgradeImage(old, "--set=rollout.enabled=false")
			i.expectAfterStatus("statefulset/driftless", old, old, old)
		})
	})
}

func TestThePreviousReleaseIsUpgradedAndRolledBackWithRollingUpdate(t *testing.T) {
	const rollout = "deployment/driftless-rollout"
	withEachHelm(t, "rolling-update", "rollout.strategy=RollingUpdate", func(i *installation, old, this string) {
		i.then("one server tries the new release", func() {
			i.upgradeImage(this, "--set=rollout.keep=2")
			i.expectAfterStatus(rollout, old, old, this)
		})
		i.then("Helm waits for the rest", func() {
			i.upgradeImage(this, "--wait", "--set=rollout.keep=0")
			i.expectImages(this, this, this)
		})
		i.then("a rollback returns to the old chart", func() {
			i.helm("rollback", "driftless", "1")
			i.expectAfterStatus(rollout, old, old, old)
		})
	})
}
