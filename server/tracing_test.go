package server

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// A timelineTracer notes spans and their parts in a timeline.
type timelineTracer struct{ *fixtures.Timeline }

func (timelineTracer) Sampled(context.Context) Trace { return Trace{} }

func (l timelineTracer) Ended(s *Span) {
	l.Note("span %s from %v to %v, trace %d, server %d, term %d, index %d",
		s.Name, s.Begin.Sub(l.Begun), s.End.Sub(l.Begun), s.Trace.ID[0], s.Server, s.Term, s.Index)
	for i := range s.Parts {
		l.Ended(&s.Parts[i])
	}
}

// updateTraces lets a millisecond pass, does something, and reports the spans that have ended.
func (s *steppedServer) updateTraces(after func()) {
	s.sleep(time.Millisecond)
	after()
	for range 2 { // the second time has nothing to report
		s.traced.update(s.driver.Node(), s.log, s.state.Applied)
	}
}

func TestALeaderReportsEachStepOfASampledCommandWhenItEnds(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.traced.ended = timelineTracer{s.Timeline}.Ended
		s.electByTransfer()
		s.commitAll()
		takeFrames(s.transport.linkTo(2))
		plain, sampled := newRequest(), newRequest()
		plain.command, sampled.command, sampled.trace, sampled.since = []byte{applier.ProgramCommand}, []byte{applier.ProgramCommand}, sampledTrace, time.Now()
		s.proposals.queue = []*request{plain, sampled}
		s.updateTraces(s.submit)
		s.updateTraces(s.completeWrites)
		s.updateTraces(func() { s.deliver(s.sender(2), raft.Message{Kind: raft.AppendReply, Index: 3}, raft.Payload{}) })
		s.updateTraces(s.apply)
		const rest = ", trace 9, server 1, term 2, index 3"
		s.Expect("span", "1ms span append from 0s to 1ms"+rest, "2ms span fsync from 1ms to 2ms"+rest,
			"3ms span quorum from 1ms to 3ms"+rest, "4ms span apply from 3ms to 4ms"+rest)
		s.Equal("commands in flight", len(s.traced.current), 0)

		takeFrames(s.transport.linkTo(2))
		s.Send(&raft.Message{Kind: raft.Append, To: firstIncarnation(2), Index: 2, Last: 3, EntryTerm: 2}, &raft.Payload{})
		frames := takeFrames(s.transport.linkTo(2))
		s.Equal("frames for a peer that lags", len(frames), 2)
		s.Equal("the first frame", describeTraced(frames)[0], "traced 3")
	})
}

func TestAFollowerReportsTheStepsOfEntriesThatTheLeaderHasNamed(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.traced.ended = timelineTracer{s.Timeline}.Ended
		for _, named := range []tracedCommand{{index: 1, term: 2}, {index: 1, term: 1}, {index: 1, term: 3}, {index: 2, term: 0}} {
			named.trace, named.since = sampledTrace, time.Now()
			s.traced.addFromLeader(&named)
		}
		s.updateTraces(func() {})
		s.updateTraces(func() {
			m, payload := s.appendOf(2, 1, raft.Entry{Data: []byte{applier.ProgramCommand}})
			s.deliver(s.sender(2), m, payload)
			s.apply()
		})
		s.updateTraces(s.completeWrites)
		const rest = ", trace 9, server 1, term 2, index 1"
		s.Expect("span", "2ms span append from 0s to 2ms"+rest, "2ms span apply from 2ms to 2ms"+rest, "3ms span fsync from 2ms to 3ms"+rest)
		s.sleep(traceExpiry - 5*time.Millisecond)
		for _, want := range []int{3, 0} {
			s.updateTraces(func() {})
			s.Equal("commands that never arrived", len(s.traced.current), want)
		}
	})
}

func TestALeaderNamesTheLast64SampledCommandsToAPeerThatLags(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.traced.ended = timelineTracer{s.Timeline}.Ended
		s.traced.addBatch(slices.Repeat([]*request{{trace: sampledTrace}}, maxRecentCommands+1), 1, 2)
		s.traced.update(s.driver.Node(), s.log, 0) // they have expired
		s.traced.addFromLeader(&tracedCommand{index: 66, term: 2})
		s.traced.addBatch([]*request{{trace: sampledTrace}}, 67, 2)
		for _, test := range []struct {
			after, last raft.Index
			term        raft.Term
			want        []string
		}{
			{0, 3, 2, []string{"traced 2", "traced 3"}},
			{64, 70, 2, []string{"traced 65", "traced 67"}},
			{0, 70, 1, nil},
			{0, 70, 3, nil},
			{67, 70, 2, nil},
		} {
			link := s.idleLinkTo(3)
			s.traced.announce(&raft.Message{Index: test.after, Last: test.last, EntryTerm: test.term}, link)
			s.Equal(fmt.Sprintf("%+v", test), describeTraced(takeFrames(link)), test.want)
		}
	})
}

func TestCommandsAreTracedOnceWithATracerAndUpToALimit(t *testing.T) {
	batch := slices.Repeat([]*request{{trace: sampledTrace}}, maxTracedCommands)
	type counts struct{ before, after int }
	for tracer, want := range map[Tracer]counts{nil: {}, timelineTracer{}: {before: 4, after: 1024}} {
		var p tracedCommands
		if tracer != nil {
			p.ended = tracer.Ended
		}
		for _, named := range []tracedCommand{{index: 1, term: 2}, {index: 1, term: 2}, {index: 1, term: 1}, {index: 1, term: 3}, {index: 2, term: 2}} {
			p.addFromLeader(&named)
		}
		before := p.addBatch(batch, 3, 4)
		p.addFromLeader(&tracedCommand{index: 5000, term: 5})
		if got := (counts{before, len(p.current)}); got != want {
			t.Errorf("with the tracer %v: got %+v commands, want %+v", tracer, got, want)
		}
	}
}

func describeTraced(frames net.Buffers) (described []string) {
	for _, frame := range frames {
		text := "another frame"
		if entry := peers.DecodeTracedEntry(frame); entry != nil {
			text = fmt.Sprint("traced ", entry.Index)
		}
		described = append(described, text)
	}
	return described
}
