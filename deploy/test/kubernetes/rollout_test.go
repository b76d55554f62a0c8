package kubernetes

import (
	"fmt"
	"strings"
	"testing"
)

// uids identifies the pods of these servers, and shows whether they are being deleted.
func (i *installation) uids(servers ...uint32) string {
	i.Helper()
	arguments := []string{"get", "pods", "--ignore-not-found", "--no-headers", "--output=custom-columns=:metadata.uid,:metadata.deletionTimestamp"}
	for _, id := range servers {
		arguments = append(arguments, fmt.Sprintf("driftless-%d", id))
	}
	return i.kubectl(arguments...)
}

// takeAway keeps a server down until bringBack is called. It cordons the server's node and deletes the pod, which can't
// move to another node because its volume is local.
func (i *installation) takeAway(server uint32) (bringBack func()) {
	i.Helper()
	node := i.node(server)
	i.kubectl("cordon", node)
	i.kubectl("delete", "pod", fmt.Sprintf("driftless-%d", server))
	return func() { i.kubectl("uncordon", node) }
}

// spares makes a change, and checks that the pods of the given servers are not replaced. It waits until the rollout
// controller logs obstacle as its reason to wait.
func (i *installation) spares(servers []uint32, obstacle string, change func()) {
	i.Helper()
	before := i.uids(servers...)
	change()
	i.until("the rollout waits: "+obstacle, func() bool {
		said, _ := runCommand("", "kubectl", "logs", "--selector=driftless/task=rollout", "--tail=1", "--namespace="+i.namespace)
		if now := i.uids(servers...); now != before {
			i.Fatalf("one of the servers %v was taken away: their pods were\n%s\nand are\n%s", servers, before, now)
		}
		return strings.Contains(said, obstacle)
	})
}

// awaitRollout waits with kubectl rollout status, and then checks that all pods are up to date.
func (i *installation) awaitRollout() {
	i.Helper()
	i.kubectl("rollout", "status", "deployment/driftless-rollout", "--timeout=10m")
	i.checkUpToDate()
}

func (i *installation) checkUpToDate() {
	i.Helper()
	revision := i.kubectl("get", "statefulset/driftless", "--output=jsonpath={.status.updateRevision}")
	if old := i.kubectl("get", "pods", "--output=name", "--selector=app.kubernetes.io/component=server,controller-revision-hash!="+revision); old != "" {
		i.Errorf("the rollout is said to be complete, and these are outdated: %s", old)
	}
}

func (i *installation) rollouts() {
	i.survives("voter missing in the middle of a rollout", 1, func(uint32) {
		i.upgrade(i.release, "--wait", "--set=settings.events=9001,rollout.keep=2")
		bringBack := i.takeAway(1)
		i.spares([]uint32{2, 3}, "pod driftless-1 is not ready", func() { i.upgrade(i.release, "--set=rollout.keep=0") })
		bringBack()
		i.awaitRollout()
	})

	i.survives("voter silent whose pod counts as ready", 1, func(uint32) {
		i.upgrade(i.release, "--wait", "--set=settings.events=9002,rollout.keep=2")
		pod, node := i.kubectl("get", "pod/driftless-3", "--output=jsonpath={.status.podIP}"), i.node(3)
		filter := func(what string) {
			i.mustRun("nsenter", "--net=/run/netns/"+node, "iptables", what, "FORWARD", "--destination", pod, "--protocol", "tcp", "--dport", "7400", "--jump", "DROP")
		}
		i.until("server 1 leads, so that clients don't need server 3", func() bool {
			_, _ = runCommand("", "kubectl", "exec", "driftless-1", "--", "/driftless", "cluster", "transfer", "1")
			return i.leader(3) == 1
		})
		filter("--insert")
		i.spares([]uint32{1, 2}, "missing: [3]", func() { i.kubectl("annotate", "statefulset/driftless", "driftless/keep-first-") })
		filter("--delete")
		i.upgrade(i.release, "--wait", "--set=rollout.keep=0")
		i.checkUpToDate()
	})

	i.survives("server that can't start, and rollback", 1, func(uint32) {
		i.spares([]uint32{1, 2}, "pod driftless-3 is not ready", func() {
			i.upgrade(i.release, "--set=settings.heartbeat=1h")
			i.until("the server has failed twice", func() bool {
				restarts, _ := runCommand("", "kubectl", "get", "pod/driftless-3", "--output=jsonpath={.status.containerStatuses[0].restartCount}")
				return restarts != "" && restarts != "0" && restarts != "1"
			})
		})
		i.awaitProgress()
		i.mustRun("helm", "rollback", "driftless", "--wait", "--timeout=10m")
		i.checkUpToDate()
	})
}

// This test imitates Argo CD, which renders the chart without access to the Kubernetes API and applies the result.
func TestAppliedManifestsTakeNoSecondServerAway(t *testing.T) {
	t.Run("with the rollout controller", func(t *testing.T) { applyManifestsOver(t, true) })
	t.Run("turning the rollout controller on", func(t *testing.T) { applyManifestsOver(t, false) })
}

func applyManifestsOver(t *testing.T, hadController bool) {
	old, this := releaseNamed(t, "previous"), releaseNamed(t, "this")
	i := inNamespace(t, fmt.Sprint("applied-", hadController))
	const plaintext = "tls.source=none,bootstrap=false"
	apply := func(chart, version, values string) {
		manifests := i.mustRun("helm", "template", "driftless", chart, "--namespace="+i.namespace, "--no-hooks",
			"--set=storage.size=1Gi,image.tag="+version, "--set="+values)
		i.mustRunWithInput(manifests, "kubectl", "apply", "--namespace="+i.namespace, "--filename=-")
	}
	apply(old.chart, old.version, fmt.Sprint("rollout.enabled=", hadController))
	i.kubectl("wait", "--for=jsonpath={.status.readyReplicas}=3", "statefulset/driftless", "--timeout=10m")

	// The chart can't see that these servers use plaintext, so it renders TLS if tls.source is missing.
	i.spares([]uint32{1, 2, 3}, "after a change of tls.source", func() { apply(this.chart, this.version, "bootstrap=false") })

	bringBack := i.takeAway(1)
	i.spares([]uint32{2, 3}, "pod driftless-1 is not ready", func() { apply(this.chart, this.version, plaintext) })
	bringBack()
	i.awaitRollout()

	before := i.uids(1, 2)
	apply(this.chart, "wrong", plaintext)
	i.until("the image can't be had", func() bool { return strings.Contains(i.kubectl("get", "pods"), "ImagePull") })
	i.runInPod(1, "kv", "put", "written", "meanwhile", "--timeout=1m")
	if now := i.uids(1, 2); now != before {
		t.Errorf("a wrong image has taken a second server away: the pods were\n%s\nand are\n%s", before, now)
	}
	apply(this.chart, this.version, plaintext)
	i.awaitRollout()
}
