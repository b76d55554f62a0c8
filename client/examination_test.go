package client

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// connectedServer returns the client's server at an address, once its link is open and may get requests.
func (f *fakeCluster) connectedServer(c *Client, address string) *server {
	f.t.Helper()
	s := f.serverOf(c, address)
	if !s.connect(f.ctx) {
		f.t.Fatalf("got no connection to %s, want one", address)
	}
	return s
}

// examinationByHand returns an examination that does not run, so that a test can take its steps one at a time.
func examinationByHand(t *testing.T, s *server) (*examination, context.Context) {
	ctx, cancel := context.WithCancel(t.Context())
	s.suspectedAt.Store(new(time.Now()))
	e := &examination{link: s.link(), begun: time.Now(), askedAt: time.Now(), answers: make(chan linkAnswer)}
	t.Cleanup(func() { e.end(cancel) })
	return e, ctx
}

func TestAnExaminationEndsOnceNoCallerWaits(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").status = always(serverError(protocol.NoLeader, time.Millisecond))
		a := f.connectedServer(f.client("a"), "a")
		a.suspect(time.Now())
		time.Sleep(suspicionTime - tickInterval)
		before := a.isExamined.Load()
		time.Sleep(3*tickInterval + lateTime)
		if after := a.isExamined.Load(); !before || after {
			t.Errorf("examined during and after the suspicion: got %t and %t, want true and false", before, after)
		}
	})
}

func TestAnExaminationEndsWithoutASpareLinkOnceTheClientHasChangedItsCluster(t *testing.T) {
	type result struct{ isExamined, hasDialled bool }
	for cluster, want := range map[uint64]result{7: {true, true}, 9: {false, false}} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			f.start("a").status = always(serverError(protocol.NoLeader, time.Millisecond))
			c := f.client("a")
			c.servers.confirmCluster(7)
			a := f.connectedServer(c, "a")
			var hasDialled atomic.Bool
			c.servers.mutex.Lock()
			// The present link keeps its dialer, so only a spare link uses this one.
			c.servers.direct = func(ctx context.Context, address string) (net.Conn, error) {
				hasDialled.Store(true)
				return f.dial(ctx, address)
			}
			c.servers.mutex.Unlock()
			a.suspect(time.Now())
			time.Sleep(lateTime)
			c.servers.cluster.Store(cluster)
			time.Sleep(uselessTime) // A spare link is due by now, and the suspicion still lasts.
			if got := (result{a.isExamined.Load(), hasDialled.Load()}); got != want {
				t.Errorf("from cluster 7 to %d: got %+v, want %+v", cluster, got, want)
			}
		})
	}
}

func TestASpareLinkToAnotherClusterServesOnlyAClientThatMayChangeItsCluster(t *testing.T) {
	for configured, want := range map[uint64]bool{0: true, 7: false} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			f.start("a").cluster = 9
			c := f.clientWith(&Config{Servers: []string{"a"}, Cluster: configured})
			c.servers.confirmCluster(7)
			e, ctx := examinationByHand(t, f.serverOf(c, "a"))
			e.begun = time.Now().Add(-movedTime)
			e.addSpare(ctx, false)
			if got := (<-e.answers).serves; got != want {
				t.Errorf("with Config.Cluster %d: got %t, want %t", configured, got, want)
			}
		})
	}
}

func TestTheWaitForASpareLinkBeginsAnewWhenAMemberAnswers(t *testing.T) {
	for silence, want := range map[time.Duration]int{uselessTime - 1: 0, uselessTime: 1} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			a := f.serverOf(f.client("a"), "a")
			a.allowForwarding.Store(true)
			e, ctx := examinationByHand(t, a)
			e.uselessSince = time.Now().Add(-time.Minute)
			e.noteCheck(true)
			e.look(ctx)
			e.noteCheck(false)
			time.Sleep(silence)
			if e.look(ctx); len(e.spares) != want {
				t.Errorf("%v after a refusal: got %d spare links, want %d", silence, len(e.spares), want)
			}
		})
	}
}

func TestOnlyFrequentExaminationsExhaustTheSpareLinksOfAnAddress(t *testing.T) {
	for gap, want := range map[time.Duration]int{time.Second: 9, 5 * time.Second: 11} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			a, got := f.serverOf(f.client("a"), "a"), 0
			for range 11 {
				a.servers.noteMembers(&api.StatusResponse{Leader: 1}) // The slow cluster has responded after all.
				e, ctx := examinationByHand(t, a)
				e.addSpare(ctx, false)
				got += len(e.spares)
				e.keepSpares(0)
				time.Sleep(gap)
			}
			if got != want {
				t.Errorf("11 examinations, %v apart: got %d spare links, want %d", gap, got, want)
			}
		})
	}
}

func TestAMembersNameMayHaveMovedOnceItHasRefusedForLongerThanAnElection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		a := f.serverOf(f.client("a"), "a")
		a.allowForwarding.Store(true)
		for lasted, want := range map[time.Duration]bool{movedTime - 1: true, movedTime: false} {
			a.link().refusals.Store(&refusals{first: time.Now().Add(-lasted), last: time.Now()})
			if got := a.leadsToOneServer(); got != want {
				t.Errorf("leads to one server after refusals for %v: got %t, want %t", lasted, got, want)
			}
		}
	})
}
