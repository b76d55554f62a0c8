package simulation

import (
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/trace"
)

// An InteractiveRun is a run that is played by hand: between any two events the player may do something
// to the cluster. What the player leaves open comes from the seed, and everything is recorded, so
// that a replay has the same hash.
type InteractiveRun struct {
	Simulation Simulation
	seed       uint64
	options    options.Options
}

// Play begins an interactive run, and passes every event to emit. An event is valid only during that call.
func Play(seed uint64, options options.Options, emit func(*trace.Event)) *InteractiveRun {
	options.Interactive = true
	s := &InteractiveRun{seed: seed, options: options}
	sim := &s.Simulation
	sim.Emit = emit
	source := decisions.Random(seed)
	source.Record = true
	sim.Reset(&options, source)
	sim.begin()
	return s
}

// Events is how many events and moves there have been.
func (r *InteractiveRun) Events() uint64 { return r.Simulation.Events }

// Now is the true time since the start, in nanoseconds.
func (r *InteractiveRun) Now() uint64 { return r.Simulation.Now }

// Due is when the next event happens. There is always one, unless a rule is broken.
func (r *InteractiveRun) Due() uint64 { return r.Simulation.Queue.Heap[0].At }

// Failure is the rule that is broken, or nil. Nothing happens any more then.
func (r *InteractiveRun) Failure() *rules.Failure { return r.Simulation.Failure }

// Wait lets the next event happen.
func (r *InteractiveRun) Wait() { r.choose(waitMove) }

// choose has a move come next; the first choices drawn in it are these.
func (r *InteractiveRun) choose(choices ...uint64) {
	sim := &r.Simulation
	if sim.Failure != nil {
		return
	}
	sim.Decisions.Overrides = choices
	sim.nextMove()
	sim.Decisions.Overrides = nil
}

// Do makes a move at a true time, which can't be after the next event. The choices are what
// it is about; those left out are drawn from the seed. Servers count from 0, in stories from 1.
//
//	crash, start, pause, resume, isolate   server
//	wipe, tear, hold, release              server: it loses its disk; loses power in its next write; its disk hangs; works again
//	skew                                   server; its clock is 0 right, 1 as fast as allowed, 2 as slow
//	cut, join                              sender, receiver
//	heal
//	lose, repeat                           message, by its ID in the trace
//	delay                                  message; nanoseconds until it arrives
//	write                                  server; register; 0 for a plain write
//	read                                   server; 0 linearizable, 1 by lease, 2 stale; register
//	clients                                1 if they propose by themselves, or 0
//	members                                for each server: 0 no member, 1 voter, 2 learner
//	transfer                               the server that is to lead
//	snapshot                               server; two zeros to compact the whole log
func (r *InteractiveRun) Do(at uint64, name string, choices ...uint64) error {
	number := slices.IndexFunc(moves, func(m move) bool { return m.name == name })
	if number < firstPlayerMove {
		return fmt.Errorf("there is no move called %q", name)
	}
	after := max(at, r.Simulation.Now) - r.Simulation.Now
	r.choose(slices.Concat([]uint64{uint64(number), after}, choices)...)
	return nil
}

// Result returns the result that the session would have if it ended now. The session can
// continue.
func (r *InteractiveRun) Result() Result {
	sim := &r.Simulation
	source := sim.Decisions
	hash := sim.Hash
	if sim.Failure == nil {
		sim.Decisions.Overrides = []uint64{endMove}
		sim.nextMove()
	}
	result := sim.result()
	sim.Decisions = source
	sim.Hash = hash
	result.Seed = r.seed
	result.Options = r.options.Released()
	return result
}

// Tape is the recording of all that has happened.
func (r *InteractiveRun) Tape() *trace.Tape {
	result := r.Result()
	t := result.Tape()
	t.Choices = slices.Clone(r.Simulation.Decisions.Choices)
	return &t
}

// An InFlightMessage is a message that is under way.
type InFlightMessage struct {
	Number  uint64 // of the message, as in traces
	Arrives uint64 // in nanoseconds of true time, if nothing comes in between
}

// InFlight appends the messages in flight, once for each duplicate. It omits those that wait at a
// paused server.
func (r *InteractiveRun) InFlight(list []InFlightMessage) []InFlightMessage {
	sim := &r.Simulation
	for i := range sim.Queue.Heap {
		if e := &sim.Queue.Heap[i]; e.Kind == events.Deliver && e.At < events.Never {
			list = append(list, InFlightMessage{sim.Network.Packets.All[uint32(e.Value)].Number, e.At})
		}
	}
	return list
}

// ElectionDeadline returns a server's election deadline in nanoseconds of true time, or 0 if it has none.
func (r *InteractiveRun) ElectionDeadline(server int) uint64 {
	s := r.Simulation.Servers[server-1]
	if !s.Up || s.LastState.Role == raft.Leader {
		return 0
	}
	if deadline := s.Driver.Deadline(); deadline != 1<<64-1 {
		return s.Clock.TrueTime(deadline)
	}
	return 0
}
