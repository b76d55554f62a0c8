package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// tracedState remembers what the trace has already shown, so that only changes are emitted.
type tracedState struct {
	carried  uint64 // the number of the message that is being delivered
	states   [options.ServersMax]trace.State
	Coverage coverage.Counts // the counters before the current fault event
	cut      [][2]uint32     // the cut links that the trace showed last
}

// FormatMessage formats a message for a failure report, in the same way as traces show it.
func FormatMessage(m *raft.Message) string {
	shown := trace.MessageOf(m, 0)
	return shown.String()
}

// StateOf returns the state of a running server in the form that traces use.
func (s *Server) StateOf() trace.State {
	n := s.Driver.Node()
	log := &s.Disk.WrittenLog
	state := trace.StateOf(n)
	state.Applied = uint64(s.Machine.Index)
	if n.Last() <= log.Last {
		state.LastTerm = uint64(log.At(n.Last()).Term)
	}
	return state
}

// traceState emits a trace event, and attaches the server's state if the server has just started or the state has
// changed. It omits an Apply event that has changed nothing.
func (c *Cluster) traceState(e *trace.Event, s *Server) {
	state := s.StateOf()
	if e.Kind == trace.Start || state != c.Traced.states[s.Slot] {
		c.Traced.states[s.Slot] = state
		e.State = &state
	}
	if e.State != nil || e.Kind != trace.Apply {
		c.Emit(e)
	}
}

func (c *Cluster) traceStep(s *Server, in *raft.Input, out *raft.Effects) {
	e := trace.StepOf(in, out, c.Traced.carried)
	e.At = c.Now
	e.Step = c.Events
	e.Server = uint32(s.ID)
	c.traceState(&e, s)
}

func (c *Cluster) traceSend(s *Server, m *raft.Message, lost bool) {
	e := c.Event(trace.Send, &s.Process)
	shown := trace.MessageOf(m, c.Sends)
	shown.Lost = lost
	e.Message = &shown
	c.Emit(&e)
}

// TraceFault adds the faults that have just begun to the trace. It recognizes them by the coverage counters that have
// changed since Traced.Coverage was saved, and skips crashes, pauses and wipes, which are traced elsewhere.
func (c *Cluster) TraceFault() {
	for i, count := range c.Coverage {
		if count != c.Traced.Coverage[i] && i != coverage.Crashes && i != coverage.Pauses && i != coverage.Wipes {
			c.TraceNetwork(cmp.Or(faultTexts[i], coverage.Names[i]))
		}
	}
	c.TraceCuts()
}

// TraceCuts adds to the trace that links have been cut or have healed, if no event has shown that yet.
func (c *Cluster) TraceCuts() {
	cuts := c.Network.Cuts(c.Count)
	switch {
	case slices.ContainsFunc(cuts, func(link [2]uint32) bool { return !slices.Contains(c.Traced.cut, link) }):
		c.TraceNetwork("links are cut")
	case len(cuts) < len(c.Traced.cut):
		c.TraceNetwork("links heal")
	}
}

// faultTexts describe the start of a fault, by coverage counter.
var faultTexts = map[int]string{
	coverage.Partitions:       "the network is partitioned",
	coverage.OneWayLeaderCuts: "links around the leader are cut",
	coverage.FlappingLinks:    "some links come and go",
	coverage.LinkStalls:       "messages around a server are held up",
	coverage.StaggeredStalls:  "the servers' links stall one after another",
	coverage.MessageFilters:   "messages of some kinds are lost or held up",
	coverage.SlowNodes:        "messages to a server take longer",
	coverage.ClockDrifts:      "a clock changes its rate",
	coverage.ClockJumps:       "a clock jumps ahead",
	coverage.DiskFailures:     "a disk fails",
	coverage.HungDisks:        "a disk hangs",
	coverage.SlowDisks:        "a disk is slow",
	coverage.FullDisks:        "a disk is full",
	coverage.FailedSyncs:      "a disk fails when it is opened",
	coverage.IdlePeriods:      "clients stop proposing",
	coverage.PowerFailures:    "the power fails",
	coverage.CorruptEntries:   "an entry is corrupted on a disk",
	coverage.CrashesInStep:    "a server crashes in the middle of a step",
}

// TraceNetwork emits a fault event with the given text and the links that are currently cut.
func (c *Cluster) TraceNetwork(text string) {
	e := c.Event(trace.Fault, nil)
	e.Text = text
	e.Cut = c.Network.Cuts(c.Count)
	c.Traced.cut = e.Cut
	c.Emit(&e)
}

// TracePause emits a trace event that says that a server is paused, and until when.
func (c *Cluster) TracePause(s *Server) {
	e := c.Event(trace.Fault, &s.Process)
	e.Text = "is paused"
	e.Until = s.PausedUntil
	c.Emit(&e)
}

// TraceHealed emits the event that marks the end of the faults.
func (c *Cluster) TraceHealed() {
	c.Traced.cut = nil
	e := c.Event(trace.Fault, nil)
	e.Text = trace.Healed + ", and the cluster must recover"
	if c.Surviving != 0 {
		var inside []uint32
		for _, s := range c.Servers[:c.Count] {
			if c.Survives(s) {
				inside = append(inside, uint32(s.ID))
			}
		}
		e.Text = fmt.Sprintf("%s for servers %s, which must recover while the others stay broken",
			trace.Healed, strings.Trim(fmt.Sprint(inside), "[]"))
	}
	c.Emit(&e)
}
