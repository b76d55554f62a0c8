package kubernetes

import (
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/certificate"
)

var times = flag.Int("times", 1, "how often a pod is deleted, and a node lost")

// A release is a version of Driftless, together with the path of that version's chart.
type release struct{ chart, version string }

// releaseNamed returns a release that deploy/test/kubernetes/run has built: "previous" for the latest published
// release, "this" for the current commit, or "next" for a future release with a higher feature level.
func releaseNamed(t *testing.T, name string) release {
	if os.Getenv("RELEASES") == "" {
		t.Skip("needs a Kubernetes and images: deploy/test/kubernetes/run")
	}
	directory := os.Getenv("RELEASES") + "/" + name
	return release{directory + "/deploy/helm/driftless", strings.TrimSpace(read(t, directory+"/dist/version"))}
}

func read(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// settings overrides the chart's default values. Anti-affinity is only preferred, because some tests run more servers
// than there are nodes.
const settings = "--set=tls.source=secret,tls.clientSecret=clients,tls.peerSecret=peers,storage.size=1Gi,antiAffinity=preferred"

func TestAnInstalledClusterOutlivesWhatHappensToClusters(t *testing.T) {
	previous := releaseNamed(t, "previous")
	this := releaseNamed(t, "this")
	next := releaseNamed(t, "next")
	i := &installation{T: t, namespace: "default"}
	var err error
	if i.authority, err = certificate.NewAuthority("test"); err != nil {
		t.Fatal(err)
	}
	i.secrets("default", "first")
	begun := time.Now()
	i.mustRun("helm", "install", "driftless", previous.chart, "--wait", "--timeout=10m", "--set=image.tag="+previous.version, settings)
	t.Logf("installed, and all pods ready, after %.1f s", time.Since(begun).Seconds())
	i.mustRun("helm", "test", "driftless")
	i.connect(i.ownCertificate())
	defer i.Close()
	i.work()
	defer i.clients.End()

	i.upgrades(this, next)
	i.rollouts()
	i.pods()
	i.nodes()
	i.members()
	i.files()

	i.clients.End()
	if err := i.clients.Judge(t.Context(), i.others); err != nil {
		t.Error(err)
	}
	i.report()
}

// upgrade runs helm upgrade with a release's chart and image, and returns Helm's output.
func (i *installation) upgrade(to release, more ...string) string {
	i.Helper()
	i.release = to
	return i.mustRun("helm", append([]string{"upgrade", "driftless", to.chart, "--namespace=" + i.namespace, "--reset-then-reuse-values", "--timeout=10m", "--set=image.tag=" + to.version}, more...)...)
}

// metrics returns the Prometheus metrics from a server's admin port.
func (i *installation) metrics(server uint32) string {
	i.Helper()
	response, err := http.Get("http://" + i.kubectl("get", "pod", fmt.Sprintf("driftless-%d", server), "--output=jsonpath={.status.podIP}") + ":7500/metrics")
	if err != nil {
		i.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		i.Fatal(err)
	}
	return string(text)
}

// featureLevel returns the cluster's current feature level.
func (i *installation) featureLevel() uint32 { return i.status(i.awaitHealthy(3)).GetRelease() }

func (i *installation) upgrades(this, next release) {
	i.survives("upgrade from the previous release while a voter is missing", 1, func(uint32) {
		bringBack := i.takeAway(1)
		i.spares([]uint32{2, 3}, "pod driftless-1 is not ready", func() { i.upgrade(this) })
		bringBack()
		i.awaitRollout()
	})

	i.survives("rollback to the previous release", 1, func(uint32) {
		i.mustRun("helm", "rollback", "driftless", "--wait", "--timeout=10m")
		i.checkUpToDate()
	})

	i.survives("upgrade", 1, func(uint32) {
		i.upgrade(this, "--wait")
		i.checkUpToDate()
		if metrics := i.metrics(1); !strings.Contains(metrics, "\ngo_gc_gomemlimit_bytes 1.024e+09\n") {
			i.Errorf("of 1 GiB the garbage collector should take 95 %%: %s", metrics)
		}
	})

	before := i.featureLevel()
	i.survives("upgrade of one server and rollback", 1, func(uint32) {
		i.spares([]uint32{1, 2}, "up to date", func() { i.upgrade(next, "--wait", "--set=rollout.keep=2") })
		i.until("one server runs the next release", func() bool { return i.status(3).GetVersion() == next.version })
		if level := i.featureLevel(); level != before {
			i.Errorf("the feature level is %d, want %d", level, before)
		}
		i.mustRun("helm", "rollback", "driftless", "--wait", "--timeout=10m")
		i.checkUpToDate()
	})

	i.survives("upgrade to other rules", 1, func(uint32) {
		i.upgrade(next, "--wait")
		if level := i.featureLevel(); level != before {
			i.Errorf("the feature level is %d, want %d until the upgrade is finalized", level, before)
		}
		i.runInPod(1, "cluster", "finalize-upgrade")
		i.until("the feature level has risen", func() bool { return i.featureLevel() > before })
	})

	i.survives("rollback too late and upgrade again", 1, func(uint32) {
		i.spares([]uint32{1, 2}, "pod driftless-3 is not ready", func() {
			i.mustRun("helm", "rollback", "driftless")
			i.until("the older program refuses", func() bool {
				said, _ := runCommand("", "kubectl", "logs", "driftless-3")
				return strings.Contains(said, "install a newer one")
			})
		})
		i.awaitProgress()
		i.upgrade(next, "--wait")
	})
}

func (i *installation) pods() {
	i.survives("leader's pod deleted", *times, func(leader uint32) {
		i.mustRun("kubectl", "delete", "pod", fmt.Sprintf("driftless-%d", leader))
	})
	i.survives("follower's pod deleted", 1, func(leader uint32) {
		i.mustRun("kubectl", "delete", "pod", fmt.Sprintf("driftless-%d", leader%3+1))
	})
}

// node returns the name of the node on which a server's pod runs.
func (i *installation) node(server uint32) string {
	i.Helper()
	return i.kubectl("get", "pod", fmt.Sprintf("driftless-%d", server), "--output=jsonpath={.spec.nodeName}")
}

// awaitFailover waits until another server has become the leader, and the clients make progress again.
func (i *installation) awaitFailover(leader uint32) {
	i.Helper()
	i.until("another server leads", func() bool {
		s := i.status(leader%3 + 1)
		return s.GetLeader() != 0 && s.GetLeader() != leader
	})
	i.awaitProgress()
}

func (i *installation) nodes() {
	i.survives("leader's node drained", 1, func(leader uint32) {
		node, other := i.node(leader), i.node(leader%3+1)
		i.mustRun("kubectl", "drain", node, "--ignore-daemonsets", "--timeout=5m")
		if said, err := runCommand("", "kubectl", "drain", other, "--ignore-daemonsets", "--timeout=20s"); err == nil || !strings.Contains(err.Error(), "disruption budget") {
			i.Errorf("a second node was drained: %s%v", said, err)
		}
		i.mustRun("kubectl", "uncordon", node, other)
	})
	i.survives("leader's node cut off", *times, func(leader uint32) {
		node := i.node(leader)
		i.mustRun("ip", "link", "set", node, "down")
		i.awaitFailover(leader)
		i.mustRun("ip", "link", "set", node, "up")
	})
	i.survives("leader's node without power", min(*times, 2), func(leader uint32) {
		number := strings.TrimPrefix(i.node(leader), "node")
		i.mustRun("../cluster/node", "lose", number)
		i.awaitFailover(leader)
		i.mustRun("../cluster/node", "start", number)
	})
	i.survives("leader cut off from the other servers alone", 1, func(leader uint32) {
		own := strings.TrimPrefix(i.node(leader), "node")
		filter := func(what string) {
			for other := range 3 {
				if from := fmt.Sprint(other + 1); from != own {
					i.mustRun("nsenter", "--net=/run/netns/node"+own, "iptables", what, "FORWARD", "--source", "10.244."+from+".0/24", "--jump", "DROP")
				}
			}
		}
		filter("--insert")
		i.awaitFailover(leader)
		filter("--delete")
	})
}

func (i *installation) members() {
	scale := func(to int) {
		i.upgrade(i.release, "--wait", fmt.Sprintf("--set=replicas=%d", to))
		i.awaitHealthy(to)
	}
	i.survives("scaled from 3 to 5 to 3", 1, func(uint32) {
		scale(5)
		scale(3)
	})

	i.survives("follower's volume lost", 1, func(leader uint32) {
		id := leader%3 + 1
		i.mustRun("kubectl", "delete", "pvc", fmt.Sprintf("data-driftless-%d", id), "--wait=false")
		i.mustRun("kubectl", "delete", "pod", fmt.Sprintf("driftless-%d", id))
		i.until("the server waits", func() bool {
			said, _ := runCommand("", "kubectl", "logs", fmt.Sprintf("driftless-%d", id))
			return strings.Contains(said, "replace")
		})
		i.runInPod(leader, "cluster", "replace", fmt.Sprintf("%d=%s", id, i.address(id)), "--timeout=1m")
	})

	i.survives("volumes enlarged", 1, func(uint32) {
		pods := func() string {
			return i.mustRun("kubectl", "get", "pods", "--selector=app.kubernetes.io/component=server", "--output=jsonpath={.items[*].metadata.uid}")
		}
		before := pods()
		for id := 1; id <= 3; id++ {
			i.mustRun("kubectl", "patch", "pvc", fmt.Sprintf("data-driftless-%d", id), `--patch={"spec":{"resources":{"requests":{"storage":"2Gi"}}}}`)
		}
		i.mustRun("kubectl", "delete", "statefulset", "driftless", "--cascade=orphan")
		i.upgrade(i.release, "--wait", "--set=storage.size=2Gi")
		if after := pods(); after != before {
			i.Errorf("with the StatefulSet pods were replaced: %s are now %s", before, after)
		}
	})
}

// runInPod runs a driftless command in a server's pod, with kubectl exec.
func (i *installation) runInPod(server uint32, words ...string) string {
	i.Helper()
	return i.kubectl(append([]string{"exec", fmt.Sprintf("driftless-%d", server), "--", "/driftless"}, words...)...)
}

func (i *installation) files() {
	i.survives("certificates renewed", 1, func(uint32) {
		i.secrets("default", "second")
		for id := uint32(1); id <= 3; id++ {
			i.until("the new certificate is shown", func() bool { return i.certificateName(i.address(id)) == "second" })
		}
	})

	i.survives("backup by the clock", 1, func(uint32) {
		i.upgrade(i.release, "--wait", "--set=backup.schedule=@yearly,backup.carrier.image=driftless:"+i.release.version, `--set-json=backup.carrier.command=["/driftless","version"]`)
		i.mustRun("kubectl", "create", "job", "backup", "--from=cronjob/driftless-backup")
		i.mustRun("kubectl", "wait", "--for=condition=complete", "job/backup", "--timeout=5m")
	})

	i.survives("backup and restore into another cluster", 1, func(leader uint32) {
		if _, err := i.clients.Write(i.Context(), "kept", []byte("always")); err != nil {
			i.Fatal(err)
		}
		backup, err := runCommand("", "kubectl", "exec", fmt.Sprintf("driftless-%d", leader), "--", "/driftless", "cluster", "backup", "-")
		if err != nil {
			i.Fatal(err)
		}
		i.mustRun("kubectl", "create", "namespace", "restored")
		i.secrets("restored", "restored")
		i.mustRun("helm", "install", "driftless", i.release.chart, "--namespace=restored", "--set=bootstrap=false,image.tag="+i.release.version, settings)
		other := []string{"exec", "--namespace=restored", "--stdin", "driftless-1", "--", "/driftless"}
		i.until("the empty servers run", func() bool {
			_, err := runCommand("", "kubectl", append(other, "version")...)
			return err == nil
		})
		restore := append(other, "cluster", "restore", "-", "--timeout=1m")
		for id := 1; id <= 3; id++ {
			restore = append(restore, fmt.Sprintf("%d=driftless-%[1]d.driftless-peers.restored.svc.cluster.local:7400", id))
		}
		i.mustRunWithInput(backup, "kubectl", restore...)
		if got := i.mustRun("kubectl", append(other, "kv", "get", "kept")...); got != "always" {
			i.Errorf("in the restored cluster the key has the value %q", got)
		}
		i.mustRun("helm", "uninstall", "driftless", "--namespace=restored", "--wait")
	})
}

// certificateName returns the common name of the certificate that a server presents, or "" if it presents none.
func (i *installation) certificateName(address string) (owner string) {
	connection, err := tls.Dial("tcp", address, &tls.Config{
		InsecureSkipVerify: true, //nolint:gosec // The test only reads the certificate.
		VerifyConnection: func(s tls.ConnectionState) error {
			owner = s.PeerCertificates[0].Subject.CommonName
			return nil
		},
	})
	if err == nil {
		_ = connection.Close()
	}
	return owner
}

// report prints, for each event, the longest time during which no write was acknowledged.
func (i *installation) report() {
	var table strings.Builder
	fmt.Fprintf(&table, "%d operations, %d changes of unknown fate\n\n| what happened | times | no write was acknowledged for |\n|---|---|---|\n", i.clients.Progress(), i.clients.Unknown())
	for _, e := range i.events {
		slices.Sort(e.silences)
		took := fmt.Sprintf("%.2f s", e.silences[len(e.silences)-1].Seconds())
		if len(e.silences) > 1 {
			took = fmt.Sprintf("%.2f s, 95 of 100 %.2f s, at most %s", e.silences[len(e.silences)/2].Seconds(), e.silences[(len(e.silences)*95+99)/100-1].Seconds(), took)
		}
		fmt.Fprintf(&table, "| %s | %d | %s |\n", e.name, len(e.silences), took)
	}
	i.Log(table.String())
}
