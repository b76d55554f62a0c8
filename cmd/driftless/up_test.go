package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/slow"
)

func TestWithoutAClusterCommandsSayHowToStartOne(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	for _, line := range []string{"kv get a", "kv watch", "cluster status", "cluster backup b"} {
		if code, out, err := u.run(line); code != exitUsage || out != "" || err != "driftless: no cluster is running; start one with `driftless up`, or name one with `driftless context add`\n" {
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
	if want := fmt.Sprintf("process %d already runs the cluster", c.process.Process.Pid); code != exitUsage || !strings.Contains(said, want) {
		t.Errorf("a second one: exit code %d, %q; want %q", code, said, want)
	}
	c.stop()
	if !c.isGone() {
		t.Error("a process is left behind")
	}
	if code, _, said := u.run("kv get hello"); code != exitUsage || !strings.Contains(said, "no cluster is running") {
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
	if code, out, _ := u.run("kv get hello"); code != exitFailed || out != "" {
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
		"--address", localAddress(u.port + 50), "--peer-address", localAddress(u.port + 51), "--admin-address", localAddress(u.port + 52), "--join", c.Nodes[0].Clients, "--id", "4",
	}
	end := u.serve(fourth...)
	u.awaitVoters(4)
	end()
	if err := os.RemoveAll(filepath.Join(u.home, "4")); err != nil {
		t.Fatal(err)
	}
	if code, _, said := u.run("serve " + strings.Join(fourth, " ")); code != exitFailed || !strings.Contains(said, "there is a server 4 already") {
		t.Errorf("joining with the ID of a member: exit code %d, %s", code, said)
	}
	u.serve(append(fourth, "--replace")...)
	u.awaitVoters(4)
	if got := u.mustRun("cluster remove 4"); !strings.HasPrefix(got, "server 4 is no member any longer") {
		t.Errorf("removing it: %q", got)
	}
	u.awaitVoters(3)
}

// Commands wait until all nodes are in the file.
func TestANodeThatCouldNotBeWrittenDownIsNotKnown(t *testing.T) {
	c := &localCluster{directory: t.TempDir(), Plan: planCluster(1)}
	if err := os.MkdirAll(c.path("cluster.json", "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := c.markBootstrapped(1); err == nil || c.isBootstrapped(1) {
		t.Errorf("%v, but the node is known: %v", err, c.isBootstrapped(1))
	}
}

func TestAResetRemovesNothingWhereThereWasNoCluster(t *testing.T) {
	c := &localCluster{directory: t.TempDir()}
	own := c.path("node1", "own")
	for _, was := range []bool{false, true} {
		if err := os.MkdirAll(own, 0o700); err != nil {
			t.Fatal(err)
		}
		if was {
			if err := c.load(1); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.reset(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(own); was != (err != nil) {
			t.Errorf("where there was a cluster, %v: %v", was, err)
		}
	}
}

func TestAResetDeletesNoDirectoryThatItsNameWouldMatch(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	own, other := &localCluster{directory: filepath.Join(home, "t[1]")}, &localCluster{directory: filepath.Join(home, "t1")}
	for _, c := range []*localCluster{own, other} {
		if err := errors.Join(os.Mkdir(c.directory, 0o700), os.WriteFile(c.path("cluster.json"), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := own.reset(); err != nil || exists(own.path("cluster.json")) || !exists(other.path("cluster.json")) {
		t.Errorf("error %v; the other cluster exists: %t", err, exists(other.path("cluster.json")))
	}
}

func TestTheSuggestedCommandsExistOnWindows(t *testing.T) {
	var out strings.Builder
	(&readyCluster{Nodes: make([]readyNode, 3)}).suggestCommands(&out, "windows", readyNode{Process: 42})
	if got := out.String(); !strings.Contains(got, "taskkill /F /PID 42\n") || strings.Contains(got, "curl") {
		t.Errorf("got %s; want taskkill, and no curl", got)
	}
}
