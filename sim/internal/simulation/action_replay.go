package simulation

import (
	"slices"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/faults"
	"github.com/driftless-raft/driftless/sim/internal/network"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// An actionReplay runs only the events in a list of actions, with the usual servers and checks. Omitting an action
// amounts to a lost message, a late timer or a slow server, so a correct cluster must stay safe under any sublist.
type actionReplay struct {
	simulation *Simulation
	// sent holds the undelivered messages, by receiver.
	sent [options.ServersMax][]events.Event
	// pending holds the other events that an action can trigger only after they were scheduled, such as disk
	// completions.
	pending []events.Event
	// shift is how far the messages' numbers have moved from the recorded numbers because actions were omitted. It is
	// the number of the last delivered message minus the number in that message's action, modulo 2⁶⁴.
	shift uint64
}

// push receives the events that would otherwise go into the event queue. It keeps the events that a later action may
// need, and drops the others.
func (r *actionReplay) push(e events.Event) {
	switch e.Kind {
	case events.Deliver:
		r.sent[e.Server] = append(r.sent[e.Server], e)
	case events.Wake, events.Apply, events.Restart, events.Client, events.Request, events.ReadAtDeposedLeader,
		events.Operator, events.AbortTransfer, events.Fault:
		// These events need not be kept, because dispatch creates them from the action.
	default:
		r.pending = append(r.pending, e)
	}
}

// Perform runs a list of actions, skipping those that are not possible, and returns the actions that it performed. It
// stops at the first violation, which becomes the run's failure.
func (s *Simulation) Perform(o *options.Options, actions []trace.Action) []trace.Action {
	s.replay = &actionReplay{simulation: s}
	s.Queue.Divert = s.replay.push
	defer func() {
		s.replay = nil
		s.Queue.Divert = nil
	}()
	var bootstrapChoices []uint64
	if len(actions) > 0 && actions[0].Kind == BootstrapAction {
		bootstrapChoices = actions[0].Choices
	}
	s.Reset(o, decisions.Recorded(bootstrapChoices))
	s.Sent = s.Sent[:0]
	taken := make([]trace.Action, 0, len(actions))
	defer s.RecoverPanic()
	s.begin()
	for i := 0; i < len(actions) && s.Failure == nil; i++ {
		a := actions[i]
		if s.halt != nil && s.halt.reached(s, max(s.Now, a.At)) {
			break
		}
		s.Decisions = decisions.Recorded(a.Choices)
		if s.performAction(&a) {
			taken = append(taken, a)
			s.Sent = append(s.Sent, s.Sends)
		}
	}
	s.Decisions = decisions.Recorded(nil)
	return taken
}

// performAction performs an action, and returns false if it is not possible now.
func (s *Simulation) performAction(a *trace.Action) bool {
	switch a.Kind {
	case BootstrapAction:
		return s.Events == 0
	case EndFaultsAction:
		s.Now = max(s.Now, a.At)
		s.endFaults()
		return true
	case HealAction:
		s.Now = max(s.Now, a.At)
		s.replay.end()
		s.checkLiveness()
		return true
	case CheckAction:
		s.Workload.CheckHistories()
		return true
	}
	kind := slices.Index(events.Names[:], a.Kind)
	if kind < 0 || int(a.Server) > s.Count || s.replay == nil {
		return false
	}
	e := events.Event{Kind: events.Kind(kind), Value: a.Value}
	var server *cluster.Server
	if a.Server > 0 {
		server = s.Servers[a.Server-1]
		e.Server = server.Slot
		e.Boot = server.Boot
	}
	now := max(s.Now, a.At)
	if server != nil && server.Up && server.PausedUntil > now && e.Kind != events.Fault {
		return false
	}
	s.Now = now
	return s.replay.dispatch(a, &e, server)
}

// dispatch finds the event for an action and dispatches it. It returns false if the event can't happen now.
func (r *actionReplay) dispatch(a *trace.Action, e *events.Event, s *cluster.Server) bool {
	sim := r.simulation
	switch e.Kind {
	case events.Client:
		sim.Workload.Quiet = a.Value == 1
	case events.Request:
		if a.Value >= uint64(len(sim.Workload.Late)) {
			return false
		}
	case events.Fault:
		if a.Value&0xff == faults.EndFullDisk && (s == nil || s.Disk.Wal == nil) {
			return false
		}
	case events.ReadAtDeposedLeader, events.Operator:
	default:
		if s == nil || !r.ready(a, e, s) {
			return false
		}
	}
	sim.Events++
	sim.Steps = 0
	e.At = sim.Now
	sim.dispatch(e)
	if sim.Options.ScanStores && sim.Failure == nil {
		sim.scan.Run(&sim.Cluster)
	}
	return true
}

// ready reports whether server s can handle the action's event now. For a message or a pending event, it also completes
// e from the event that push has kept. For a timer, it advances the time to the server's deadline.
func (r *actionReplay) ready(a *trace.Action, e *events.Event, s *cluster.Server) bool {
	switch e.Kind {
	case events.Deliver:
		return s.Up && r.takeMessage(a, e, s)
	case events.Wake:
		return r.simulation.advanceToTimer(s)
	case events.Apply:
		return s.Up && s.Applies
	case events.Restart:
		return !s.Up
	case events.AbortTransfer:
		return s.Up
	}
	return r.takePending(e)
}

// advanceToTimer advances the virtual time to a server's next deadline. It returns false if the server is down or has
// no deadline.
func (s *Simulation) advanceToTimer(server *cluster.Server) bool {
	if !server.Up {
		return false
	}
	deadline := server.Driver.Deadline()
	if deadline == cluster.NoDeadline {
		return false
	}
	s.Now = max(s.Now, server.Clock.TrueTime(deadline))
	server.WakeAt = s.Now
	return true
}

// takeMessage finds the undelivered message that best matches an action, removes it from r.sent, and updates the action
// to describe it. The message's number alone is not enough, because the numbers shift when earlier actions are omitted.
func (r *actionReplay) takeMessage(a *trace.Action, e *events.Event, s *cluster.Server) bool {
	best := -1
	least := ^uint64(0)
	sent := r.sent[s.Slot]
	for i := range sent {
		packet := r.simulation.Network.Packets.All[uint32(sent[i].Value)]
		if mismatch := r.mismatch(a, packet); mismatch < least {
			best = i
			least = mismatch
		}
	}
	if best < 0 {
		return false
	}
	e.Value = sent[best].Value & (1<<network.TicketShift - 1)
	packet := r.simulation.Network.Packets.All[uint32(e.Value)]
	r.shift = packet.Number - a.Value
	describeDelivery(a, packet)
	r.sent[s.Slot] = slices.Delete(sent, best, best+1)
	return true
}

// mismatch scores how badly a message matches an action; lower is better. The sender and the kind must be equal. Among
// such messages, a message of the action's term is preferred, and then the message whose number is closest to the
// action's number plus r.shift.
func (r *actionReplay) mismatch(a *trace.Action, packet *network.Packet) uint64 {
	m := &packet.Message
	if uint8(m.From.ID) != a.From || trace.MessageOf(m, 0).Kind != a.Message {
		return ^uint64(0)
	}
	distance := int64(packet.Number - a.Value - r.shift)
	cost := uint64(max(distance, -distance))
	if m.Term != raft.Term(a.Term) {
		cost |= 1 << 62
	}
	return cost
}

// takePending replaces e with a pending event of the same kind for the same process, preferably with the same value,
// and removes that event from r.pending. It returns false if there is no such event.
func (r *actionReplay) takePending(e *events.Event) bool {
	found := -1
	for i := range r.pending {
		p := &r.pending[i]
		if p.Kind != e.Kind || p.Server != e.Server || p.Boot != e.Boot {
			continue
		}
		if p.Value == e.Value {
			found = i
			break
		}
		if found < 0 {
			found = i
		}
	}
	if found < 0 {
		return false
	}
	*e = r.pending[found]
	r.pending = slices.Delete(r.pending, found, found+1)
	return true
}

// end returns to normal scheduling by putting the kept events into the queue. Messages whose arrival time has passed
// are lost.
func (r *actionReplay) end() {
	sim := r.simulation
	sim.replay = nil
	sim.Queue.Divert = nil
	for _, e := range r.pending {
		e.At = max(e.At, sim.Now)
		sim.Queue.Push(e)
	}
	for _, sent := range r.sent {
		for _, e := range sent {
			if e.At > sim.Now {
				sim.Queue.Push(e)
			}
		}
	}
	for _, s := range sim.Servers[:sim.Count] {
		s.WakeAt = 0
		if !s.Up {
			continue
		}
		if s.Applies {
			sim.Queue.Push(events.Event{At: sim.Now, Kind: events.Apply, Server: s.Slot, Boot: s.Boot})
		}
		s.Schedule()
	}
	sim.Queue.Push(events.Event{At: sim.Now, Kind: events.Client})
	sim.Queue.Push(events.Event{At: sim.Now, Kind: events.Operator})
}
