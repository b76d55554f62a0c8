package server

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

func TestCommandsWaitWhileNeitherDiskNorQuorumHasTheLastBatch(t *testing.T) {
	for name, c := range map[string]struct {
		then  func(*scriptedServer)
		added raft.Index
	}{
		"one peer has it": {func(s *scriptedServer) { s.acknowledge(2) }, 1},
		"a quorum has it": {func(s *scriptedServer) { s.acknowledge(2, 3) }, 2},
		"the disk has it": {func(s *scriptedServer) { s.disk.release() }, 2},
		"almost a batch":  {func(s *scriptedServer) { s.proposeMany(raft.MaxBatch - 2) }, 1},
		"a whole batch":   {func(s *scriptedServer) { s.proposeMany(raft.MaxBatch - 1) }, 1 + raft.MaxBatch},
	} {
		withScriptedServer(t, nil, func(s *scriptedServer) {
			s.lead("vvv")
			last := s.currentMetrics().Last
			s.disk.hold()
			s.propose("a")
			s.propose("b")
			c.then(s)
			s.Equal(name, s.currentMetrics().Last-last, c.added)
		})
	}
}

func (s *scriptedServer) proposeMany(count int) {
	calls := make([]*Call, count)
	for i := range calls {
		calls[i] = &Call{Command: []byte("many")}
	}
	start, _ := s.newCalls()
	start(calls...)
}

func TestACommandDoesNotWaitForOtherEntriesOrAtAFormerLeader(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		last := s.currentMetrics().Last
		s.disk.hold()
		s.must(s.Change(s.T.Context(), membersOf("vvvl")))
		s.propose("a")
		s.Equal("entries", s.currentMetrics().Last-last, 2)
		queued := s.propose("b").is("pending")
		s.depose()
		queued.is(outcomeRedirected)
	})
}

func TestACommandIsProposedBeforeALaterTransfer(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		var command *startedCall
		s.together(func() {
			command = s.propose("a")
			s.begin(func(ctx context.Context) error { return s.Transfer(ctx, firstIncarnation(2)) })
		})
		s.propose("b").is("refused: leadership is being transferred")
		s.acknowledge(2)
		command.is("ok")
	})
}

func TestNewCommandsAreWrittenWhileEarlierOnesAreApplied(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		s.propose("a")
		s.machine.delay = time.Millisecond
		syncs := s.disk.syncs()
		s.together(func() {
			s.acknowledge(2)
			s.propose("b")
		})
		s.Equal("applied, and syncs", []int{int(s.machine.applied.Load()), s.disk.syncs() - syncs}, []int{0, 1})
	})
}

func TestABatchIsLimitedInEntriesAndBytes(t *testing.T) {
	p := proposals{counters: new(Counters)}
	for range raft.MaxBatch + 2 {
		p.queue = append(p.queue, &request{command: []byte("ab")})
	}
	p.queue[1].cancel()
	for maxBytes, want := range map[int]int{5: 2, 6: 3, 1 << 20: raft.MaxBatch} {
		if taken := p.fillBatch(batchLimit{entries: raft.MaxBatch, bytes: maxBytes}); len(p.batch) != want || taken != want+1 || slices.Contains(p.batch, p.queue[1]) {
			t.Errorf("for %d bytes it takes %d commands into a batch of %d", maxBytes, taken, len(p.batch))
		}
	}
	if p.counters.Abandoned != 1 {
		t.Errorf("one cancelled command is counted %d times", p.counters.Abandoned)
	}
}

func TestRemovedRequestsAreNotKeptInMemory(t *testing.T) {
	first, second := new(request), new(request)
	list := []*request{first, second}
	if rest := removeFirst(list, 1); len(rest) != 1 || list[0] != second || list[1] != nil {
		t.Errorf("%v are left in %v", rest, list)
	}
}
