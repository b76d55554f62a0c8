package local

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/ops/formation"
)

// Commands wait until all nodes are in the file.
func TestANodeThatCouldNotBeWrittenDownIsNotKnown(t *testing.T) {
	c := &Cluster{Directory: t.TempDir(), Record: localstate.Record{Plan: formation.NewPlan(1)}}
	if err := os.MkdirAll(c.Path("cluster.json", "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := c.markBootstrapped(1); err == nil || slices.Contains(c.Bootstrapped, 1) {
		t.Errorf("%v, but the node is known: %v", err, slices.Contains(c.Bootstrapped, 1))
	}
}

func TestAResetRemovesNothingWhereThereWasNoCluster(t *testing.T) {
	c := &Cluster{Directory: t.TempDir()}
	own := c.Path("node1", "own")
	for _, was := range []bool{false, true} {
		if err := os.MkdirAll(own, 0o700); err != nil {
			t.Fatal(err)
		}
		if was {
			if err := c.Load(1); err != nil {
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
	own, other := &Cluster{Directory: filepath.Join(home, "t[1]")}, &Cluster{Directory: filepath.Join(home, "t1")}
	for _, c := range []*Cluster{own, other} {
		if err := errors.Join(os.Mkdir(c.Directory, 0o700), os.WriteFile(c.Path("cluster.json"), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := own.reset(); err != nil || cli.Exists(own.Path("cluster.json")) || !cli.Exists(other.Path("cluster.json")) {
		t.Errorf("error %v; the other cluster exists: %t", err, cli.Exists(other.Path("cluster.json")))
	}
}

func TestTheSuggestedCommandsExistOnWindows(t *testing.T) {
	var out strings.Builder
	(&ReadyCluster{Nodes: make([]readyNode, 3)}).suggestCommands(&out, "windows", readyNode{Process: 42})
	if got := out.String(); !strings.Contains(got, "taskkill /F /PID 42\n") || strings.Contains(got, "curl") {
		t.Errorf("got %s; want taskkill, and no curl", got)
	}
}

func TestByDefaultAKilledNodeStaysDownOnlyForAPerson(t *testing.T) {
	for name, row := range map[string]struct{ got, want time.Duration }{
		"a person":    {new(UpCommand).downtime(true), 30 * time.Second},
		"a script":    {new(UpCommand).downtime(false), 0},
		"JSON":        {(&UpCommand{JSON: true}).downtime(true), 0},
		"a time of 0": {(&UpCommand{RestartAfter: new(time.Duration)}).downtime(true), 0},
	} {
		if row.got != row.want {
			t.Errorf("%s: got %v, want %v", name, row.got, row.want)
		}
	}
}
