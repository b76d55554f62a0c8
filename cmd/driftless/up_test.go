package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestWithoutAClusterCommandsSayHowToStartOne(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	for _, line := range []string{"kv get a", "kv watch", "cluster status", "cluster backup b"} {
		if code, out, err := u.run(line); code != cli.ExitUsage || out != "" || err != "driftless: no cluster is running; start one with `driftless up`, or name one with `driftless context add`\n" {
			t.Errorf("driftless %s: exit code %d, %q, %q", line, code, out, err)
		}
	}
}

func TestAClusterStartsWithOneCommandAndContinuesWithItsData(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	c := u.up()
	if got := u.mustRun("kv put hello world"); got != "stored at revision 1" {
		t.Errorf("the first put: %q", got)
	}
	code, _, said := u.run("up")
	if want := fmt.Sprintf("process %d already runs the cluster", c.process.Process.Pid); code != cli.ExitUsage || !strings.Contains(said, want) {
		t.Errorf("a second one: exit code %d, %q; want %q", code, said, want)
	}
	c.stop()
	if !c.isGone() {
		t.Error("a process is left behind")
	}
	if code, _, said := u.run("kv get hello"); code != cli.ExitUsage || !strings.Contains(said, "no cluster is running") {
		t.Errorf("after its end: exit code %d, %q", code, said)
	}
	if testing.Short() {
		return
	}
	c = u.up()
	if got := u.mustRun("kv get hello"); got != "world" {
		t.Errorf("after a restart: %q", got)
	}
	if err := c.process.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	u.until("its nodes end with it when it is killed", c.isGone)
	u.up("--reset", "--nodes", "1")
	if code, out, _ := u.run("kv get hello"); code != cli.ExitFailed || out != "" {
		t.Errorf("after a reset: exit code %d, %q", code, out)
	}
}

func TestANodeThatIsKilledOrLosesItsDiskComesBack(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	c := u.up("--dir", filepath.Join(u.home, "here"))
	u.mustRun("kv put a 1")
	leader := u.status().Leader
	kill(t, c.Nodes[leader-1].Process)
	if got := u.mustRun("kv put a 2"); got != "stored at revision 2" {
		t.Errorf("without its leader: %q", got)
	}
	u.awaitVoters(3)
	c.stop()
	if err := os.RemoveAll(filepath.Join(c.Directory, fmt.Sprintf("node%d", leader))); err != nil {
		t.Fatal(err)
	}
	u.up("--dir", c.Directory)
	u.awaitVoters(3)
	if got := u.mustRun("kv get a"); got != "2" {
		t.Errorf("after a lost disk: %q", got)
	}
}

func TestAKilledNodeStaysDownForTheTimeThatWasAsked(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	c := u.up("--restart-after", "1d")
	u.awaitVoters(3)
	kill(t, c.Nodes[0].Process)
	u.until("up announces the pause, and shows the degraded cluster", func() bool {
		said := clitest.ReadText(t, c.said.Name())
		return strings.Contains(said, "restarting it in 24h") && strings.Contains(said, "2 of 3 answer")
	})
	u.mustRun("kv put a 1")
	if got := u.status().Servers[0].Role; got != "" {
		t.Errorf("got node 1 as %s, want no answer", got)
	}
}

func TestTwoNodesThatLoseTheirDisksComeBackThoughOneAsksTheOther(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	c := u.up("--nodes", "5", "--dir", filepath.Join(u.home, "here"))
	u.mustRun("kv put a 1")
	c.stop()
	for _, lost := range []string{"node2", "node3"} {
		if err := os.RemoveAll(filepath.Join(c.Directory, lost)); err != nil {
			t.Fatal(err)
		}
	}
	u.up("--dir", c.Directory)
	u.awaitVoters(5)
}

func kill(t *testing.T, pid int64) {
	t.Helper()
	process, err := os.FindProcess(int(pid))
	if err == nil {
		err = process.Kill()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// serve starts a separate server, and returns a function that stops it. The test's cleanup calls that, too.
func (u *user) serve(arguments ...string) (end func()) {
	u.Helper()
	needInterrupts(u.T)
	c := u.command(append([]string{"serve"}, arguments...)...)
	said, err := os.CreateTemp(u.home, "serve")
	if err != nil {
		u.Fatal(err)
	}
	c.Stderr = said
	if err := c.Start(); err != nil {
		u.Fatal(err)
	}
	ended := false
	end = func() {
		if !ended {
			ended = true
			_ = c.Process.Signal(os.Interrupt)
			if err := c.Wait(); err != nil && !u.Failed() {
				u.Errorf("driftless serve: %v", err)
			}
			if u.Failed() {
				_, _ = said.Seek(0, io.SeekStart)
				log, _ := io.ReadAll(said)
				u.Logf("driftless serve: %s", log)
			}
		}
	}
	u.Cleanup(end)
	return end
}

func TestAFourthServerJoinsAndIsReplacedWhenItsDiskIsLost(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	c := u.up()
	u.mustRun("kv put a 1")
	fourth := []string{
		"--config", filepath.Join(c.Directory, "node1.yaml"), "--directory", filepath.Join(u.home, "4"),
		"--address", addressOf(u.port + 50), "--peer-address", addressOf(u.port + 51), "--admin-address", addressOf(u.port + 52), "--join", c.Nodes[0].Clients, "--id", "4",
	}
	end := u.serve(fourth...)
	u.awaitVoters(4)
	end()
	if err := os.RemoveAll(filepath.Join(u.home, "4")); err != nil {
		t.Fatal(err)
	}
	if code, _, said := u.run("serve " + strings.Join(fourth, " ")); code != cli.ExitFailed || !strings.Contains(said, "there is a server 4 already") {
		t.Errorf("joining with the ID of a member: exit code %d, %s", code, said)
	}
	u.serve(append(fourth, "--replace")...)
	u.awaitVoters(4)
	if got := u.mustRun("cluster remove 4"); !strings.HasPrefix(got, "server 4 is no longer a member") {
		t.Errorf("removing it: %q", got)
	}
	u.awaitVoters(3)
}
