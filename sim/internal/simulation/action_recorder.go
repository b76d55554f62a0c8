package simulation

import (
	"slices"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/faults"
	"github.com/driftless-raft/driftless/sim/internal/network"
)

// Most actions of a recording stand for events from the event queue. These are the names of the other actions.
const (
	BootstrapAction = "found" // always the first action
	EndFaultsAction = "calm"  // the fault phase ends
	// The next two actions are never recorded. The shrinker may add one of them to the end of a list of actions.
	HealAction  = "heal"  // the faults end, events are scheduled normally again, and the cluster must recover
	CheckAction = "judge" // the clients' histories are checked
)

// A Recorder records a run as a list of actions, which the shrinker can then shorten. An action is usually one event,
// together with the random choices that were made while the event was handled. The run's decisions.Source must have
// Record set.
type Recorder struct {
	Actions []trace.Action
	// healing is the number of random choices that had been made when the faults began to end. It is 0 before that
	// moment, and is reset to 0 by the next event.
	healing int
	// Heal holds the random choices with which the faults were ended, which the shrinker needs for a HealAction.
	Heal []uint64
}

// add appends an action, and stores in it the run's random choices from position since onwards.
func (r *Recorder) add(sim *Simulation, a *trace.Action, since int) {
	a.Choices = slices.Clone(sim.Decisions.Choices[since:])
	r.Actions = append(r.Actions, *a)
}

// bootstrapped records the first action, after the initial servers have started.
func (r *Recorder) bootstrapped(sim *Simulation) {
	r.add(sim, &trace.Action{Kind: BootstrapAction, At: sim.Now}, 0)
}

// beginHealing is called when some or all faults are about to end.
func (r *Recorder) beginHealing(sim *Simulation) { r.healing = len(sim.Decisions.Choices) }

// beginEndOfFaults is called just before the faults end. It returns a function that records the action, which the
// caller must call after the faults have ended.
func (r *Recorder) beginEndOfFaults(sim *Simulation) func() {
	since := len(sim.Decisions.Choices)
	return func() { r.add(sim, &trace.Action{Kind: EndFaultsAction, At: sim.Now}, since) }
}

// dispatch handles an event and records it as an action. It does not record an event for a process that has ended or is
// paused, nor a Deliver, Wake or AbortTransfer event that had no effect.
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
	noEffect := sim.Hash == before && len(sim.Decisions.Choices) == since
	if inactive || (noEffect && (e.Kind == events.Deliver || e.Kind == events.Wake || e.Kind == events.AbortTransfer)) {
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

// actionOf converts an event to an action. The action has no random choices yet, because the event has not been
// handled.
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

// describeDelivery stores in an action the fields by which a replay recognizes the delivered message.
func describeDelivery(a *trace.Action, packet *network.Packet) {
	m := &packet.Message
	a.Value = packet.Number
	a.From = uint8(m.From.ID)
	a.Message = trace.MessageOf(m, 0).Kind
	a.Term = uint64(m.Term)
	a.Index = uint64(m.Index)
	a.Last = uint64(m.Last)
}
