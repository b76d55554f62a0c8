package hashicorp_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/adapters/hashicorp"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// The state of an earlier cluster, as its FSM persisted it.
const (
	oldSnapshot = `{"Counts": {"word": 100}, "Index": 5000}`
	oldIndex    = 5000
)

type member struct {
	*server.Server
	config server.Config
	fsm    *tally
}

type cluster struct {
	t       *testing.T
	ctx     context.Context
	members [3]member
}

func startCluster(t *testing.T) *cluster {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	c := &cluster{t: t, ctx: ctx}
	peers, founders := map[raft.ID]string{}, raft.Configuration{Voters: 0b111}
	for i := range c.members {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		c.must(err)
		founders.Members[i] = raft.Member{ID: raft.ID(i + 1), Incarnation: 1}
		peers[raft.ID(i+1)] = listener.Addr().String()
		c.members[i].config = server.Config{Directory: t.TempDir(), Listener: listener, Peers: peers, ElectionTimeout: 150 * time.Millisecond}
	}
	for i := range c.members {
		c.start(&c.members[i])
		c.must(c.members[i].Bootstrap(ctx, &raft.Identity{Cluster: 1, Self: founders.Members[i]}, &founders))
	}
	return c
}

// start starts a server with the earlier cluster's state.
func (c *cluster) start(m *member) {
	m.fsm = newTally()
	c.must(m.fsm.Restore(io.NopCloser(strings.NewReader(oldSnapshot))))
	c.serve(m)
}

// serve starts a server with the member's FSM.
func (c *cluster) serve(m *member) {
	config := m.config
	s, err := server.New(&config, hashicorp.New(hashicorp.Config{FSM: m.fsm, IndexOffset: oldIndex, Logger: slog.New(slog.DiscardHandler)}))
	c.must(err)
	m.Server, m.config.Listener, m.config.Address = s, nil, s.Address()
	c.t.Cleanup(func() { s.Close(c.ctx) })
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// eventually repeats an attempt until it succeeds, since a server has no call that waits for a state.
func (c *cluster) eventually(attempt func() error) {
	c.t.Helper()
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for err := attempt(); err != nil; err = attempt() {
		select {
		case <-ticker.C:
		case <-c.ctx.Done():
			c.t.Fatal(err)
		}
	}
}

// count has "word" counted, and returns the response. A lost response may count it twice.
func (c *cluster) count() string {
	var response []byte
	c.eventually(func() (err error) {
		for i := range c.members {
			if response, err = c.members[i].Propose(c.ctx, []byte("word")); err == nil {
				break
			}
		}
		return err
	})
	return string(response)
}

// look returns a copy of a server's FSM once that has all that was acknowledged.
func (c *cluster) look(m *member) (fsm tally, count int) {
	c.eventually(func() error {
		return m.Read(c.ctx, raft.Linearizable, func() { fsm, count = *m.fsm, m.fsm.Counts["word"] })
	})
	return fsm, count
}

// compact waits until a server has a snapshot of all that it has applied.
func (c *cluster) compact(m *member) {
	fsm, _ := c.look(m)
	c.eventually(func() error {
		status, err := m.Status(c.ctx)
		if err != nil || uint64(status.Snapshot) >= fsm.Index-oldIndex {
			return err
		}
		return errors.Join(errors.New("no snapshot yet"), m.Compact(c.ctx))
	})
}

// awaitCut waits until no server has the log's first entry any more.
func (c *cluster) awaitCut() {
	for i := range c.members {
		c.eventually(func() error {
			status, err := c.members[i].Status(c.ctx)
			if err == nil && status.First == 1 {
				return errors.New("the log is not cut")
			}
			return err
		})
	}
}

func (c *cluster) expectEverywhere(want string) {
	c.t.Helper()
	for i := range c.members {
		if _, count := c.look(&c.members[i]); strconv.Itoa(count) != want || count <= 100 {
			c.t.Errorf("server %d has %d, want %s and more than the earlier cluster's 100", i+1, count, want)
		}
	}
}

func TestThreeServersRunAnFSMAndRestartFromItsSnapshots(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.awaitCut()
	c.count()
	for i := range c.members {
		before, _ := c.look(&c.members[i])
		c.compact(&c.members[i])
		if fsm, _ := c.look(&c.members[i]); fsm.snapshots != before.snapshots+1 {
			t.Errorf("server %d called Snapshot %d times for one snapshot", i+1, fsm.snapshots-before.snapshots)
		}
	}
	last := c.count()
	for i := range c.members {
		c.must(c.members[i].Close(c.ctx))
	}
	for i := range c.members {
		c.start(&c.members[i])
	}
	c.expectEverywhere(last)
	for i := range c.members {
		if fsm, _ := c.look(&c.members[i]); fsm.restores < 2 {
			t.Errorf("server %d did not restore its snapshot", i+1)
		}
	}
}

func TestANewClusterStoresTheImportedStateWithoutBeingAsked(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.awaitCut()
	last := c.count()
	for i := range c.members {
		m := &c.members[i]
		c.must(m.Close(c.ctx))
		m.fsm = newTally()
		c.serve(m)
	}
	c.expectEverywhere(last)
}

func TestAServerThatWasAwayGetsAnotherServersSnapshot(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.expectEverywhere(c.count())
	away := &c.members[2]
	c.must(away.Close(c.ctx))
	c.count()
	c.compact(&c.members[0])
	c.compact(&c.members[1])
	for i := range 2 { // or the entry may still be queued for the server that is away
		c.must(c.members[i].Close(c.ctx))
		c.start(&c.members[i])
	}
	c.start(away)
	c.expectEverywhere(c.count())
	if fsm, _ := c.look(away); fsm.restores < 2 {
		t.Error("it did not restore a snapshot")
	}
}

func TestAServerContinuesAfterAFailedPersist(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	m := &c.members[0]
	c.awaitCut()
	c.expectEverywhere(c.count())
	c.must(m.Read(c.ctx, raft.Stale, func() { m.fsm.failing = true }))
	c.must(m.Compact(c.ctx))
	c.must(m.Read(c.ctx, raft.Stale, func() { m.fsm.failing = false }))
	c.expectEverywhere(c.count())
	c.compact(m)
}
