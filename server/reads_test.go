package server

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/driftless-raft/driftless/raft"
)

const (
	soloRedirected = "refused: not the leader; server 2 leads"
	soloLeaderLost = "refused: not the leader: the leader has changed"
)

func (s *soloServer) readWithin(staleness time.Duration) *soloRequest {
	return s.begin(func(ctx context.Context) error { return s.ReadWithin(ctx, staleness, func() {}) })
}

func TestReadsThatArriveTogetherAreServedEachInItsMode(t *testing.T) {
	withSolo(t, nil, func(s *soloServer) {
		s.follow("vvv")
		var reads []*soloRequest
		s.together(func() {
			for _, mode := range []raft.ReadMode{raft.Linearizable, raft.Stale, raft.Lease, raft.Stale + 1, raft.Linearizable} {
				reads = append(reads, s.read(mode))
			}
		})
		for i, want := range []string{"pending", "ok", soloRedirected, "refused: " + errReadMode.Error(), "pending"} {
			reads[i].is(want)
		}
		s.equal("waiting", s.view().WaitingReads, 2)
		s.sleep(time.Second)
		s.confirmRead(0)
		reads[0].is("ok")
		reads[4].is("pending")
		s.confirmRead(0)
		reads[4].is("ok")
		times := &s.view().ReadTimes
		s.equal("times", []any{soloCount(&times[raft.Linearizable]), times[raft.Linearizable].Sum, soloCount(&times[raft.Stale])}, []any{2, 2 * time.Second, 1})
	})
}

func TestARefusalNamesTheLeaderAndItsAddress(t *testing.T) {
	withSolo(t, nil, func(s *soloServer) {
		s.follow("vvv")
		want := &Error{Code: raft.NotLeader, Leader: 2, LeaderAddress: "client-2"}
		for _, r := range []*soloRequest{s.read(raft.Lease), s.propose("a")} {
			if got, is := errors.AsType[*Error](r.err); !is || *got != *want {
				s.t.Errorf("got %#v", r.err)
			}
		}
	})
}

func TestAReadWithinATimeIsServedAloneWhileTheStateIsFresh(t *testing.T) {
	withSolo(t, nil, func(s *soloServer) {
		s.follow("vvv")
		s.appendEntries(soloCommand("a"))
		s.readWithin(time.Hour).is("pending") // no read was confirmed yet
		s.confirmRead(1)
		s.readWithin(time.Hour).is("pending") // the entry is not applied yet
		s.confirmRead(1)
		s.heartbeat(1)
		s.readWithin(0).is("pending")
		s.sleep(time.Second)
		s.readWithin(time.Second).is("ok")
		s.readWithin(time.Second - 1).is("pending")
	})
}

func TestAReadFailsWhenTheLeaderChanges(t *testing.T) {
	withSolo(t, nil, func(s *soloServer) {
		s.lead("vvv")
		read := s.read(raft.Linearizable).is("pending")
		s.depose()
		read.is(soloLeaderLost)
	})
}

func TestALearnerGivesUpItsLeaderAfterTwoElectionTimeouts(t *testing.T) {
	withSolo(t, nil, func(s *soloServer) {
		s.follow("lvv")
		s.sleep(endMarkerAfter)
		s.heartbeat(0)
		s.read(raft.Linearizable).becomes(soloLeaderLost, 2*soloTimeout)
		s.equal("the leader", s.view().Leader, raft.Member{})
		s.read(raft.Stale).is("ok")
	})
}

func TestAReadIsRedirectedIfItsEntriesDoNotArriveInTime(t *testing.T) {
	withSolo(t, nil, func(s *soloServer) {
		s.follow("lvv")
		s.sleep(endMarkerAfter)
		read := s.read(raft.Linearizable)
		s.confirmRead(1)
		read.becomes(soloRedirected, soloTimeout)
		s.equal("waiting", s.view().WaitingReads, 0)

		s.appendEntries(soloCommand("a"))
		read = s.read(raft.Linearizable)
		s.confirmRead(1)
		s.sleep(soloTimeout)
		s.heartbeat(0)
		read.is("pending") // only the commit index is missing
		s.heartbeat(1)
		read.is("ok")
	})
}

func TestAReadIsRedirectedAtOnceIfItsEntriesDoNotFit(t *testing.T) {
	withSolo(t, func(c *Config) { c.Storage.Entries = 1 }, func(s *soloServer) {
		s.follow("lvv")
		s.appendEntries(raft.Entry{Kind: raft.NoOp})
		read := s.read(raft.Linearizable).is("pending")
		s.confirmRead(2)
		read.is(soloRedirected)
	})
}

func TestAnAnsweredReadIsNotKeptInMemory(t *testing.T) {
	withSolo(t, nil, func(s *soloServer) {
		s.follow("vvv")
		held := func() weak.Pointer[Call] {
			call := &Call{Mode: raft.Stale}
			s.Calls(func([]*Call) {}).Start([]*Call{call})
			return weak.Make(call)
		}()
		synctest.Wait()
		runtime.GC()
		s.equal("it is kept", held.Value() != nil, false)
	})
}
