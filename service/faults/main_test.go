//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/callers"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

func TestMain(m *testing.M) {
	runAsServer()
	os.Exit(m.Run())
}

var faults = flag.String("faults", "few", "which faults are tried: few, or all, which takes minutes and wants root, strace and iproute2")

// heavy skips a test unless all faults are tried.
func heavy(t *testing.T) {
	t.Helper()
	if *faults != "all" {
		t.Skip("this test takes long: run it with -faults=all")
	}
}

// needs skips a test if the machine lacks something. In CI the test fails instead.
func needs(t *testing.T, has error, what string) {
	t.Helper()
	if has == nil {
		return
	}
	if os.Getenv("CI") == "true" {
		t.Fatalf("%s is needed: %v", what, has)
	}
	t.Skipf("%s is needed: %v", what, has)
}

// needsRoot is for what only root may do, such as to mount.
func needsRoot(t *testing.T) {
	t.Helper()
	var refused error
	if os.Geteuid() != 0 {
		refused = errors.New("this is another user")
	}
	needs(t, refused, "root")
}

// A trial is a cluster with working clients, into which a test injects faults.
type trial struct {
	*testing.T
	*cluster
	clients *callers.Group
}

// try creates a cluster, which a test may prepare, and runs a function while clients work. Then it checks the results of
// the clients, and replays the recordings of the servers.
func try(t *testing.T, prepare func(*cluster), do func(*trial)) {
	t.Helper()
	c, err := newCluster(t.TempDir(), 3, 500*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.close(); err != nil {
			t.Error(err)
		}
		if _, err := c.replay(); err != nil {
			t.Error(err)
		}
	}()
	if prepare != nil {
		prepare(c)
	}
	if err := c.bootstrap(t.Context()); err != nil {
		t.Fatal(err)
	}
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	w := callers.Work(c.Client, 8, rand.New(rand.NewPCG(seed, 0)))
	defer w.End()
	do(&trial{t, c, w})
	w.End()
	if err := w.Judge(t.Context(), 0); err != nil {
		t.Error(err)
	}
	t.Logf("%d operations, %d changes with unknown outcome", w.Progress(), w.Unknown())
}

// must ends the test if something could not be done.
func (t *trial) must(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// awaitProgress waits until clients have made progress.
func (t *trial) awaitProgress(after string) {
	t.Helper()
	t.clients.Turn()
	done := t.clients.Progress()
	t.must(proccluster.Until(t.Context(), "clients make no progress after "+after, func(context.Context) bool {
		return t.clients.Progress() >= done+progressBetween
	}))
}

// follows waits until a server has all that is committed.
func (t *trial) follows() {
	t.Helper()
	_, _, err := t.leader(t.Context())
	t.must(err)
}

// put stores a value, besides the work of the clients, and returns its revision.
func (t *trial) put(key, value string) uint64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), proccluster.Timeout)
	defer cancel()
	revision, err := t.clients.Write(ctx, key, []byte(value))
	t.must(err)
	return revision
}
