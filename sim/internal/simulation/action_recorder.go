package simulation

import (
	"slices"

	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/faults"
	"github.com/driftless-raft/driftless/sim/internal/network"
	"github.com/driftless-raft/driftless/trace"
)

// Names of what the simulator does between events.
const (
	BootstrapAction = "found" // always the first action
	EndFaultsAction = "calm"  // the faults are over
	// Only of lists that were shrunk, as their last actions:
	HealAction  = "heal"  // all faults end, things happen by themselves, and the cluster must recover
	CheckAction = "judge" // the clients' histories are checked
)

// A Recorder notes what happens in a run, as actions. It needs decisions that are recorded.
type Recorder struct {
	Actions []trace.Action
	// Heal holds the choices drawn between the start of healing, at position healing, and the
	// next event.
	healing int // 0: it has not begun, or has passed
	Heal    []uint64
}

// add appends an action with the choices drawn from position since on.
func (r *Recorder) add(sim *Simulation, a *trace.Action, since int) {
	a.Choices = slices.Clone(sim.Decisions.Choices[since:])
	r.Actions = append(r.Actions, *a)
}

// bootstrapped is called when the first servers run.
func (r *Recorder) bootstrapped(sim *Simulation) {
	r.add(sim, &trace.Action{Kind: BootstrapAction, At: sim.Now}, 0)
}

// beginHealing is called when some or all faults are about to end.
func (r *Recorder) beginHealing(sim *Simulation) { r.healing = len(sim.Decisions.Choices) }

// beginEndOfFaults is called when the faults end. The caller calls the result once they have ended.
func (r *Recorder) beginEndOfFaults(sim *Simulation) func() {
	since := len(sim.Decisions.Choices)
	return func() { r.add(sim, &trace.Action{Kind: EndFaultsAction, At: sim.Now}, since) }
}

// dispatch dispatches an event and records it, unless it has no effect.
func (r *Recorder) dispatch(sim *Simulation, e *events.Event) {
	if r.healing > 0 {
		r.Heal = slices.Clone(sim.Decisions.Choices[r.healing:])
		r.healing = 0
	}
	a := sim.actionOf(e)
	since := len(sim.Decisions.Choices)
	before := sim.Hash
	inactive := sim.isForInactiveProcess(e)
	sim.dispatch(e)
	quiet := sim.Hash == before && len(sim.Decisions.Choices) == since
	if inactive || (quiet && (e.Kind == events.Deliver || e.Kind == events.Wake || e.Kind == events.AbortTransfer)) {
		return
	}
	r.add(sim, &a, since)
}

// isForInactiveProcess reports whether an event is for a process that has ended or is paused.
func (s *Simulation) isForInactiveProcess(e *events.Event) bool {
	switch e.Kind {
	case events.Client, events.Request, events.ReadAtDeposedLeader, events.Operator, events.AbortTransfer, events.Fault:
		return false
	}
	server := s.Servers[e.Server]
	return (e.Kind != events.Deliver && e.Boot != server.Boot) || (server.Up && server.PausedUntil > s.Now)
}

// actionOf is an event as an action, without its choices.
func (s *Simulation) actionOf(e *events.Event) trace.Action {
	a := trace.Action{Kind: events.Names[e.Kind], Server: e.Server + 1, At: s.Now, Value: e.Value}
	switch e.Kind {
	case events.Deliver:
		describeDelivery(&a, s.Network.Packets.All[uint32(e.Value)])
	case events.Client:
		a.Server = 0
		a.Value = 0
		if s.Workload.Quiet {
			a.Value = 1
		}
	case events.Request, events.ReadAtDeposedLeader, events.Operator:
		a.Server = 0
	case events.Fault:
		if kind := e.Value & 0xff; kind != faults.StallServer && kind != faults.EndSlowServer && kind != faults.EndFullDisk {
			a.Server = 0
		}
	}
	return a
}

// describeDelivery names the message that an action delivers.
func describeDelivery(a *trace.Action, packet *network.Packet) {
	m := &packet.Message
	a.Value = packet.Number
	a.From = uint8(m.From.ID)
	a.Message = trace.MessageOf(m, 0).Kind
	a.Term = uint64(m.Term)
	a.Index = uint64(m.Index)
	a.Last = uint64(m.Last)
}
