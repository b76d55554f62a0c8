//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

func TestAServerSuspendedForLongerThanItsLeaseServesNoStaleRead(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes real time")
	}
	try(t, nil, func(t *trial) {
		for round := range 3 {
			leader, _, err := t.leader(t.Context())
			t.must(err)
			connection, err := t.At(leader.ClientAddress)
			t.must(err)
			own := api.NewKeyValueClient(connection)
			first := t.put("leased", fmt.Sprint("old ", round))
			if read, err := own.Get(t.Context(), &api.GetRequest{Key: "leased", Freshness: api.Freshness_LEASE}); err == nil && read.GetItem().GetRevision() != first {
				t.Fatalf("revision %d instead of %d", read.GetItem().GetRevision(), first)
			}
			t.must(leader.Pause())
			second := t.put("leased", fmt.Sprint("new ", round))
			answer := make(chan error, 1)
			go func() { // it arrives before the server knows the new leader
				read, err := own.Get(t.Context(), &api.GetRequest{Key: "leased", Freshness: api.Freshness_LEASE})
				if err == nil && read.GetItem().GetRevision() != second {
					answer <- fmt.Errorf("the suspended leader has served revision %d after %d was acknowledged", read.GetItem().GetRevision(), second)
					return
				}
				answer <- nil
			}()
			t.must(proccluster.Sleep(t.Context(), t.timeout/10))
			t.must(leader.Resume())
			t.must(<-answer)
		}
	})
}

func TestServersMayHaveDifferentMonotonicClocks(t *testing.T) {
	heavy(t)
	out, refused := exec.CommandContext(t.Context(), "unshare", "--time", "--boottime", "1000", "true").CombinedOutput()
	if refused != nil {
		refused = fmt.Errorf("%w: %s", refused, out)
	}
	needs(t, refused, "a machine with time namespaces, and root")
	try(t, func(c *cluster) { // a month between any two
		for i, p := range c.servers {
			ahead := fmt.Sprint(i * 30 * 24 * 3600)
			p.within = []string{"unshare", "--time", "--monotonic", ahead, "--boottime", ahead}
		}
	}, func(t *trial) {
		for range 5 {
			leader, _, err := t.leader(t.Context())
			t.must(err)
			t.must(restart(t.Context(), t.timeout, leader))
			t.awaitProgress("a server was killed")
		}
	})
}

// wrongClock is added to package time: a wall clock that is years off, and jumps twice a second.
const wrongClock = `
func wander(sec int64, mono int64) int64 {
	jump := mono / 500_000_000
	return sec + (jump*jump%7-3)*31_000_000
}
`

// withWrongClock builds this program with that wall clock.
func withWrongClock(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	source := filepath.Join(strings.TrimSpace(string(root)), "src", "time", "time.go")
	text, err := os.ReadFile(source)
	if err != nil {
		t.Fatal(err)
	}
	const read = "sec, nsec, mono := runtimeNow()"
	if strings.Count(string(text), read) != 1 {
		t.Fatalf("%s does not read the clock by %q: adapt this test", source, read)
	}
	changed := strings.Replace(string(text), read, read+"\n\tsec = wander(sec, mono)", 1) + wrongClock
	overlay := fmt.Sprintf(`{"Replace": {%q: %q}}`, source, filepath.Join(folder, "time.go"))
	program := filepath.Join(folder, "faults")
	if err := errors.Join(
		os.WriteFile(filepath.Join(folder, "time.go"), []byte(changed), 0o600),
		os.WriteFile(filepath.Join(folder, "overlay.json"), []byte(overlay), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-overlay", filepath.Join(folder, "overlay.json"), "-o", program, ".")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

func TestWallClocksMayBeWrongAndJump(t *testing.T) {
	heavy(t)
	program := withWrongClock(t)
	try(t, func(c *cluster) {
		for _, p := range c.servers[:2] {
			p.program = program
		}
	}, func(t *trial) {
		for range 5 {
			leader, _, err := t.leader(t.Context())
			t.must(err)
			t.must(restart(t.Context(), t.timeout, leader))
			t.awaitProgress("a server was killed")
		}
		if _, err := t.logs.Await(t.Context(), 0, func(s *proccluster.Line) bool { return time.Since(s.Time).Abs() > 24*time.Hour }); err != nil {
			t.Errorf("no clock was wrong: %v", err)
		}
	})
}
