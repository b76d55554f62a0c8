package server

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// newCalls returns a function that starts calls, and the notifications so far.
func (s *scriptedServer) newCalls() (start func(...*Call), notified *[][]string) {
	notified = new([][]string)
	all := s.Calls(func(calls []*Call) {
		var outcomes []string
		for _, call := range calls {
			outcomes = append(outcomes, fmt.Sprintf("%v: %q %v", call.Of, call.Response, call.Err))
		}
		*notified = append(*notified, outcomes)
	})
	return func(calls ...*Call) {
		all.Start(calls)
		synctest.Wait()
	}, notified
}

func TestCallsThatEndTogetherAreReportedTogether(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.CommandBytes = 3 }, func(s *scriptedServer) {
		s.lead("vvv")
		start, notified := s.newCalls()
		start(&Call{Of: 1, Command: []byte("one")}, &Call{Of: 2, Command: []byte("four")},
			&Call{Of: 3, Command: []byte("-two"), FirstByteReserved: true}, &Call{Of: 4, Command: []byte("-four"), FirstByteReserved: true},
			&Call{Of: 5, Command: []byte{}, FirstByteReserved: true})
		s.acknowledge(2)
		const tooLong = `"" refused: the proposal is too large: the command is too long`
		s.Equal("notifications", *notified, [][]string{
			{"2: " + tooLong, "4: " + tooLong}, {`1: "did one" <nil>`, `3: "did two" <nil>`, `5: "did " <nil>`},
		})
	})
}

func TestACallKeepsNothingOfItsLastUse(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		start, notified := s.newCalls()
		call := &Call{Of: 1, Mode: raft.Stale + 1}
		start(call)
		call.Mode = raft.Stale
		start(call)
		call.Command = []byte("a")
		start(call)
		s.acknowledge(2)
		s.must(s.stop())
		start(call)
		s.Equal("notifications", *notified, [][]string{
			{`1: "" refused: ` + errReadMode.Error()}, {`1: "" <nil>`}, {`1: "did a" <nil>`}, {`1: "" ` + outcomeClosed},
		})
	})
}

func TestACallWithAStalenessIsServedFromAFreshState(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		start, _ := s.newCalls()
		looks := 0
		start(&Call{Read: func() { looks++ }})
		s.Equal("before the leader has answered", looks, 0)
		s.confirmRead(0)
		start(&Call{Staleness: time.Second, Read: func() { looks++ }})
		s.Equal("after that", looks, 2)
	})
}

func TestTheTraceOfACallCountsOnlyWithATracer(t *testing.T) {
	for spans, adapt := range map[int]func(*Config){5: nil, 0: func(c *Config) { c.Tracer = nil }} {
		withScriptedServer(t, adapt, func(s *scriptedServer) {
			s.lead("vvv")
			start, notified := s.newCalls()
			start(&Call{Command: []byte("a"), Trace: sampledTrace}, &Call{Mode: raft.Stale, Trace: sampledTrace})
			s.acknowledge(2)
			s.Equal("notifications and spans", []int{len(*notified), len(s.spans)}, []int{2, spans})
		})
	}
}
