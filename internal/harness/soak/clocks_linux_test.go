package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// wrongClock is added to package time. It makes the wall clock jump back and forth twice a second, and be up to four
// years ahead. The certificates are valid for longer than that.
const wrongClock = `
func wander(sec int64, mono int64) int64 {
	jump := mono / 500_000_000
	return sec + jump*jump%7*31_000_000
}
`

// buildWithWrongClock builds the driftless binary with that wall clock.
func buildWithWrongClock(t *testing.T) string {
	t.Helper()
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	source := filepath.Join(strings.TrimSpace(string(root)), "src", "time", "time.go")
	text, err := os.ReadFile(source)
	const read = "sec, nsec, mono := runtimeNow()"
	if got := strings.Count(string(text), read); got != 1 {
		t.Fatalf("got %q %d times in %s, and %v, want it once: adapt this test", read, got, source, err)
	}
	changed, overlay := filepath.Join(t.TempDir(), "time.go"), filepath.Join(t.TempDir(), "overlay.json")
	if err := errors.Join(
		os.WriteFile(changed, []byte(strings.Replace(string(text), read, read+"\n\tsec = wander(sec, mono)", 1)+wrongClock), 0o600),
		os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, source, changed), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	return build(t, "-overlay", overlay)
}

func TestLeadersFailOverWhileWallClocksJumpAndMonotonicClocksDiffer(t *testing.T) {
	needs(t, "unshare")
	program, wasWrong := buildWithWrongClock(t), false
	killLeader := func(r *run, n *node) {
		r.killOne(n)
		ctx, cancel := context.WithTimeout(r.ctx, 0) // Only the lines so far count.
		defer cancel()
		_, none := r.processes.Logs.Await(ctx, 0, func(l *proccluster.Line) bool { return time.Until(l.Time) > 24*time.Hour })
		wasWrong = wasWrong || none == nil
	}
	repeat(t, 3, step{name: "wrong_clocks", description: "killed LEADER, started it again", do: killLeader}, func(r *run) {
		r.must(proccluster.CheckClocks())
		for i, n := range r.members[1:] {
			n.program, n.ahead = program, time.Duration(1+i)*30*24*time.Hour
		}
	})
	if !wasWrong {
		t.Error("got no log line with a wrong time, want the wall clocks to be years ahead")
	}
}
