package simulation

import (
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/workload"
	"github.com/driftless-raft/driftless/trace"
)

// A move is what a player may do next. Its target is a decision, too, so that any sequence of
// decisions is a sequence of moves.
type move struct {
	name string
	does func(*Simulation)
}

// The first two moves. endMove is zero, so a run ends when its recording is exhausted.
const (
	endMove  = iota
	waitMove // lets the next event happen
	firstPlayerMove
)

// moves are all there are. Tapes hold their places in this list: new ones go to its end.
var moves = []move{
	{name: "end"},
	{name: "wait"},
	{"crash", (*Simulation).playCrash},
	{"start", (*Simulation).playStart},
	{"wipe", (*Simulation).playWipe},
	{"tear", (*Simulation).playTornWrite},
	{"pause", (*Simulation).playPause},
	{"resume", (*Simulation).playResume},
	{"hold", (*Simulation).playHoldDisk},
	{"release", (*Simulation).playReleaseDisk},
	{"skew", (*Simulation).playClockSkew},
	{"isolate", (*Simulation).playIsolate},
	{"cut", (*Simulation).playCut},
	{"join", (*Simulation).playReconnect},
	{"heal", (*Simulation).playHeal},
	{"lose", (*Simulation).playDrop},
	{"delay", (*Simulation).playDelay},
	{"repeat", (*Simulation).playDuplicate},
	{"write", (*Simulation).playWrite},
	{"read", (*Simulation).playRead},
	{"clients", (*Simulation).playClients},
	{"members", (*Simulation).playMembers},
	{"transfer", (*Simulation).playTransfer},
	{"snapshot", (*Simulation).playSnapshot},
}

// play makes moves until a decision ends the run.
func (w *Simulation) play() {
	for w.Failure == nil && w.nextMove() {
		if w.Failure == nil && w.halt != nil && w.halt.reached(w, w.Queue.Heap[0].At) {
			return
		}
	}
}

// nextMove decides what comes next, and lets it happen. It returns false if that is the
// end.
func (w *Simulation) nextMove() bool {
	switch choice := w.Decisions.Draw(uint64(len(moves))); choice {
	case endMove:
		return false
	case waitMove:
		return w.Step()
	default:
		w.makeMove(moves[choice].does)
	}
	return true
}

// makeMove makes a move, some time before the next event.
func (w *Simulation) makeMove(does func(*Simulation)) {
	defer w.RecoverPanic()
	w.Now += w.Decisions.Draw(w.Queue.Heap[0].At - min(w.Now, w.Queue.Heap[0].At) + 1)
	w.Events++
	w.Steps = 0
	does(w)
}

func (w *Simulation) playCrash() {
	if s := w.AnyServer(); s.Up {
		w.Coverage[coverage.Crashes]++
		w.Invariants.CountRareInCrash(s)
		s.Kill()
	}
}

func (w *Simulation) playStart() {
	if s := w.AnyServer(); !s.Up {
		w.Coverage[coverage.Restarts]++
		s.Start()
	}
}

func (w *Simulation) playWipe() {
	s := w.AnyServer()
	if w.Incarnations == cluster.IncarnationsMax {
		w.Tracef(&s.Process, "keeps its disk, because too many were lost already")
		return
	}
	if s.Up {
		s.EndProcess()
	}
	s.Disk.Crash()
	s.Wipe()
	w.Tracef(&s.Process, "loses its disk, and is no longer a member")
}

// playTornWrite has the power fail in the middle of the server's next write. Where a write is
// durable as a whole or not at all, it fails before that.
func (w *Simulation) playTornWrite() {
	if s := w.AnyServer(); s.Up {
		if s.Disk.Wal != nil {
			s.Disk.Wal.Tears = true
		} else {
			s.CrashAfter = 0
		}
		w.Tracef(&s.Process, "will lose power in its next write")
	}
}

func (w *Simulation) playPause() {
	if s := w.AnyServer(); s.Responsive() {
		w.Coverage[coverage.Pauses]++
		s.Suspend()
		if w.Emit != nil {
			w.TracePause(s)
		}
	}
}

func (w *Simulation) playResume() {
	if s := w.AnyServer(); s.Up && s.PausedUntil > w.Now {
		s.Resume()
		if w.Emit != nil {
			e := w.Event(trace.Fault, &s.Process)
			e.Text, e.Until = "resumes", w.Now
			w.Emit(&e)
		}
	}
}

func (w *Simulation) playHoldDisk() {
	if s := w.AnyServer(); s.Up {
		w.Coverage[coverage.HungDisks]++
		s.HoldDisk()
		w.Tracef(&s.Process, "has a disk that hangs: nothing it writes becomes durable")
	}
}

func (w *Simulation) playReleaseDisk() {
	if s := w.AnyServer(); s.Up {
		s.ReleaseDisk()
		w.Tracef(&s.Process, "has a disk that works again")
	}
}

// playClockSkew has a clock run as fast or as slowly as clocks may.
func (w *Simulation) playClockSkew() {
	s, bound := w.AnyServer(), w.ClockError()
	rate := [...]int64{0, bound, -bound}[w.Decisions.Draw(3)]
	s.SetClockRate(rate)
	w.Tracef(&s.Process, "has a clock that is %+d %% fast", rate*100/decisions.Million)
}

func (w *Simulation) playIsolate() {
	s := w.AnyServer()
	for _, other := range w.Servers[:w.Count] {
		if other != s {
			w.Cut(s, other)
			w.Cut(other, s)
		}
	}
	w.traceLinks("server %d is cut off", s.ID)
}

func (w *Simulation) playCut() {
	from, to := w.AnyServer(), w.AnyServer()
	w.Cut(from, to)
	w.traceLinks("server %d no longer hears server %d", to.ID, from.ID)
}

func (w *Simulation) playReconnect() {
	from, to := w.AnyServer(), w.AnyServer()
	w.Network.Links[from.Slot][to.Slot].Cut = false
	w.traceLinks("server %d hears server %d again", to.ID, from.ID)
}

func (w *Simulation) playHeal() {
	w.Network.Heal()
	w.traceLinks("links heal")
}

// anyMessage chooses one of the messages that are under way, by its number, and returns the
// place of its arrival in the queue.
func (w *Simulation) anyMessage() (place int, found bool) {
	number := w.Decisions.Draw(1 << 40)
	place = slices.IndexFunc(w.Queue.Heap, func(e events.Event) bool {
		return e.Kind == events.Deliver && w.Network.Packets.All[uint32(e.Value)].Number == number
	})
	return place, place >= 0
}

func (w *Simulation) playDrop() {
	if place, found := w.anyMessage(); found {
		m := w.messageAt(place)
		w.traceLinks("a message from server %d to server %d is lost", m.From.ID, m.To.ID)
		w.DropMessages(func(_ *events.Event, other *raft.Message) bool { return other == m })
	}
}

// playDelay delays a message.
func (w *Simulation) playDelay() {
	if place, found := w.anyMessage(); found {
		m := w.messageAt(place)
		w.Queue.Heap[place].At = w.Now + w.Decisions.Draw(4*w.Options.ElectionTimeout)
		w.Queue.Restore()
		w.traceLinks("a message from server %d to server %d is held up", m.From.ID, m.To.ID)
	}
}

// playDuplicate has a message arrive once more.
func (w *Simulation) playDuplicate() {
	if place, found := w.anyMessage(); found {
		m := w.messageAt(place)
		again := w.Queue.Heap[place]
		w.Network.Packets.All[uint32(again.Value)].References++
		again.At += w.Decisions.Between(w.Options.DelayMin, w.Options.DelayMax)
		w.Queue.Push(again)
		w.traceLinks("a message from server %d to server %d arrives twice", m.From.ID, m.To.ID)
	}
}

func (w *Simulation) messageAt(place int) *raft.Message {
	return &w.Network.Packets.All[uint32(w.Queue.Heap[place].Value)].Message
}

// playWrite has a client ask a server for its next command.
func (w *Simulation) playWrite() {
	if s := w.anyResponsiveServer(); s != nil {
		w.skipToIdleClient(&w.Workload.Turn)
		w.Workload.Propose(s)
	}
}

// playRead has a client ask a server for a value.
func (w *Simulation) playRead() {
	s := w.anyResponsiveServer()
	mode := [...]raft.ReadMode{raft.Linearizable, raft.Lease, raft.Stale}[w.Decisions.Draw(3)]
	if s != nil {
		w.Workload.Read(s, mode, w.Workload.NextReader())
	}
}

// anyResponsiveServer chooses a server to be asked; nil if it can't answer.
func (w *Simulation) anyResponsiveServer() *cluster.Server {
	if s := w.AnyServer(); s.Responsive() {
		return s
	}
	return nil
}

// skipToIdleClient advances turn so that the next client has a session and is idle, if there is
// one.
func (w *Simulation) skipToIdleClient(turn *int) {
	for i := range w.Workload.Clients {
		next := (*turn + i) % len(w.Workload.Clients)
		if c := &w.Workload.Clients[(next+1)%len(w.Workload.Clients)]; c.Doing == workload.Idle && c.Session != 0 {
			*turn = next
			return
		}
	}
}

// playClients has clients propose by themselves, or no longer.
func (w *Simulation) playClients() { w.Workload.Quiet = w.Decisions.Draw(2) == 0 }

// playMembers asks the leader for a configuration: a decision says of each server whether it is
// to be no member, a voter or a learner.
func (w *Simulation) playMembers() {
	var r membership.MemberList
	for _, s := range w.Servers[:w.Count] {
		switch part := w.Decisions.Draw(3); {
		case part == 1 && r.V+r.L < raft.MaxMembers:
			r.AddVoter(s.Member)
		case part == 2 && r.V+r.L < raft.MaxMembers:
			r.AddLearner(s.Member)
		}
	}
	if leader := w.responsiveLeader(); leader != nil {
		w.Workload.Change(leader, &r)
	}
}

// playTransfer transfers leadership to a server.
func (w *Simulation) playTransfer() {
	to := w.AnyServer()
	if leader := w.responsiveLeader(); leader != nil && leader != to {
		w.Workload.Transfer(leader, to.Member)
	}
}

// responsiveLeader is the last leader, if it can be asked for anything.
func (w *Simulation) responsiveLeader() *cluster.Server {
	if s := w.Leader; s != nil && s.Responsive() && s.LastState.Role == raft.Leader {
		return s
	}
	return nil
}

func (w *Simulation) playSnapshot() {
	if s := w.anyResponsiveServer(); s != nil {
		s.TakeSnapshot()
	}
}

// traceLinks emits the player's change to the network.
func (w *Simulation) traceLinks(format string, arguments ...any) {
	if w.Emit != nil {
		w.TraceNetwork(fmt.Sprintf(format, arguments...))
	}
}
