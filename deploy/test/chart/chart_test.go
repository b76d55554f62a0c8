package chart

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// newCluster creates the Docker network for a test's pods. It skips the test unless deploy/test/containers has provided
// Docker, the image and Helm.
func newCluster(t *testing.T) *cluster {
	c := &cluster{T: t, helm: os.Getenv("HELM"), image: os.Getenv("IMAGE"), network: "driftless-chart"}
	if c.helm == "" || c.image == "" {
		t.Skip("needs a Docker, an image and Helm: deploy/test/containers")
	}
	c.mustRun("docker", "network", "create", c.network)
	t.Cleanup(func() {
		if t.Failed() {
			for id := 1; id <= 5; id++ {
				log, _ := exec.Command("docker", "logs", "--tail", "15", fmt.Sprintf("driftless-%d", id)).CombinedOutput()
				t.Logf("driftless-%d:\n%s", id, log)
			}
		}
		for id := 1; id <= 5; id++ {
			_ = exec.Command("docker", "rm", "--force", fmt.Sprintf("driftless-%d", id)).Run()
			_ = exec.Command("docker", "volume", "rm", fmt.Sprintf("driftless-%d", id)).Run()
		}
		_ = exec.Command("docker", "network", "rm", c.network).Run()
	})
	return c
}

// runInPod runs a driftless command in a server's container, like kubectl exec.
func (c *cluster) runInPod(in int, line string) string {
	c.Helper()
	return c.mustRun("docker", append([]string{"exec", fmt.Sprintf("driftless-%d", in), "/driftless"}, strings.Fields(line)...)...)
}

type status struct {
	Leader, Answer int
	Term           uint64
	Settled        bool
	Servers        []struct{ Part, Problem string }
}

func (c *cluster) status(in int) (s status) {
	out, _ := exec.Command("docker", "exec", fmt.Sprintf("driftless-%d", in), "/driftless", "cluster", "status", "--json").Output()
	_ = json.Unmarshal(out, &s)
	return s
}

const waitTimeout = 2 * time.Minute

func (c *cluster) until(what string, holds func() bool) {
	c.Helper()
	begin := time.Now()
	for !holds() {
		if time.Since(begin) > waitTimeout {
			c.Fatalf("waited in vain until %s: %+v", what, c.status(1))
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.Logf("%4.1f s until %s", time.Since(begin).Seconds(), what)
}

func (c *cluster) untilVoters(count int) {
	c.Helper()
	c.until(fmt.Sprintf("%d servers vote", count), func() bool {
		s := c.status(1)
		voters := 0
		for _, one := range s.Servers {
			if one.Part == "voter" && one.Problem == "" {
				voters++
			}
		}
		return s.Leader != 0 && s.Settled && voters == count && len(s.Servers) == count
	})
}

func TestAClusterIsInstalledScaledAndHealed(t *testing.T) {
	c := newCluster(t)
	c.secrets = map[string]string{
		"clients": secret(t, "driftless.default.svc.cluster.local", "*.driftless-peers.default.svc.cluster.local"),
		"peers":   secret(t, "driftless-peers.default.svc.cluster.local"),
	}
	c.upgrade("replicas=3")
	for id := 1; id <= 3; id++ {
		c.start(id)
	}
	t.Log(c.job("driftless-bootstrap", "one"))
	c.untilVoters(3)
	c.runInPod(1, "kv put kept always")
	if said := c.job("driftless-bootstrap", "another"); !strings.HasPrefix(said, "no cluster was created") {
		t.Errorf("the bootstrap job, created again: %s", said)
	}

	c.upgrade("replicas=5")
	if said := c.job("driftless-scale-down", ""); said != "" {
		t.Errorf("scaling up removes a member: %s", said)
	}
	c.start(4)
	c.start(5)
	c.untilVoters(5)

	// A server that has lost its volume does not vote until an operator replaces the member.
	c.stop(2)
	c.mustRun("docker", "volume", "rm", "driftless-2")
	c.start(2)
	c.until("an empty server is recognized", func() bool { return strings.Contains(fmt.Sprint(c.status(1)), "without its disk") })
	c.runInPod(1, "cluster replace 2=driftless-2.driftless-peers.default.svc.cluster.local:7400 --timeout 1m")
	c.untilVoters(5)

	c.runInPod(1, "cluster transfer 5 --timeout 1m")
	c.upgrade("replicas=3")
	t.Log(c.job("driftless-scale-down", ""))
	c.stop(5)
	c.stop(4)
	c.untilVoters(3)

	// Scale up again. Servers 4 and 5 start on the volumes that they had before they were removed.
	c.upgrade("replicas=5")
	c.start(4)
	c.start(5)
	c.untilVoters(5)

	// The leader transfers leadership when it shuts down.
	before := c.status(1)
	c.stop(before.Leader)
	c.start(before.Leader)
	c.untilVoters(5)
	if after := c.status(1); after.Term != before.Term+1 {
		t.Errorf("a leader ended in term %d, and its successor leads in term %d: that was no hand-over", before.Term, after.Term)
	}
	if got := c.runInPod(3, "kv get kept"); got != "always" {
		t.Errorf("the first key is now %q", got)
	}

	backup, err := exec.Command("docker", "exec", "driftless-1", "/driftless", "cluster", "backup", "-").Output()
	if err != nil {
		t.Fatal(err)
	}
	inspect := exec.Command("docker", "exec", "--interactive", "driftless-1", "/driftless", "cluster", "inspect", "-")
	inspect.Stdin = bytes.NewReader(backup)
	if said, err := inspect.CombinedOutput(); err != nil || !strings.Contains(string(said), "is intact") {
		t.Errorf("got %v and %q, want an intact backup", err, said)
	}
}
