package simulation

import (
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/workload"
)

// A move is something that a player can do to the cluster. A move takes its arguments from the run's source of random
// choices, so that a recording of the choices is enough to replay the moves.
type move struct {
	name string
	does func(*Simulation)
}

// These constants are positions in moves. An exhausted recording yields zeros, so endMove is zero in order to end the
// replay there.
const (
	endMove  = iota
	waitMove // processes the next event
	firstPlayerMove
)

// moves lists all moves. Recordings refer to a move by its position, so add new moves at the end.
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

// play makes moves until endMove is chosen, the run fails, or a replay reaches its limit.
func (s *Simulation) play() {
	for s.Failure == nil && s.nextMove() {
		if s.Failure == nil && s.halt != nil && s.halt.reached(s, s.Queue.Heap[0].At) {
			return
		}
	}
}

// nextMove draws the next move and makes it. It returns false if the run is over.
func (s *Simulation) nextMove() bool {
	switch choice := s.Decisions.Draw(uint64(len(moves))); choice {
	case endMove:
		return false
	case waitMove:
		return s.Step()
	default:
		s.makeMove(moves[choice].does)
	}
	return true
}

// makeMove advances the virtual time by a chosen amount, at most to the next event, and then makes a move.
func (s *Simulation) makeMove(does func(*Simulation)) {
	defer s.RecoverPanic()
	s.Now += s.Decisions.Draw(s.Queue.Heap[0].At - min(s.Now, s.Queue.Heap[0].At) + 1)
	s.Events++
	s.Steps = 0
	does(s)
}

func (s *Simulation) playCrash() {
	if server := s.AnyServer(); server.Up {
		s.Coverage[coverage.Crashes]++
		s.Invariants.CountRareInCrash(server)
		server.Kill()
	}
}

func (s *Simulation) playStart() {
	if server := s.AnyServer(); !server.Up {
		s.Coverage[coverage.Restarts]++
		server.Start()
	}
}

func (s *Simulation) playWipe() {
	server := s.AnyServer()
	if s.Incarnations == cluster.IncarnationsMax {
		s.Tracef(&server.Process, "keeps its disk, because too many were lost already")
		return
	}
	if server.Up {
		server.EndProcess()
	}
	server.Disk.Crash()
	server.Wipe()
}

// playTornWrite cuts a server's power in the middle of its next write. If the server does not use the write-ahead log,
// it crashes just before its next write or message instead.
func (s *Simulation) playTornWrite() {
	if server := s.AnyServer(); server.Up {
		if server.Disk.Wal != nil {
			server.Disk.Wal.Tears = true
		} else {
			server.CrashAfter = 0
		}
		s.Tracef(&server.Process, "will lose power in its next write")
	}
}

func (s *Simulation) playPause() {
	if server := s.AnyServer(); server.Responsive() {
		s.Coverage[coverage.Pauses]++
		server.Suspend()
		if s.Emit != nil {
			s.TracePause(server)
		}
	}
}

func (s *Simulation) playResume() {
	if server := s.AnyServer(); server.Up && server.PausedUntil > s.Now {
		server.Resume()
		if s.Emit != nil {
			e := s.Event(trace.Fault, &server.Process)
			e.Text = "resumes"
			e.Until = s.Now
			s.Emit(&e)
		}
	}
}

func (s *Simulation) playHoldDisk() {
	if server := s.AnyServer(); server.Up {
		s.Coverage[coverage.HungDisks]++
		server.HoldDisk()
		s.Tracef(&server.Process, "has a disk that hangs: nothing it writes becomes durable")
	}
}

func (s *Simulation) playReleaseDisk() {
	if server := s.AnyServer(); server.Up {
		server.ReleaseDisk()
		s.Tracef(&server.Process, "has a disk that works again")
	}
}

// playClockSkew makes a server's clock exact, or as fast or as slow as the drift bound allows.
func (s *Simulation) playClockSkew() {
	server := s.AnyServer()
	bound := s.ClockError()
	rate := [...]int64{0, bound, -bound}[s.Decisions.Draw(3)]
	server.SetClockRate(rate)
	s.Tracef(&server.Process, "has a clock that is %+d %% fast", rate*100/decisions.Million)
}

func (s *Simulation) playIsolate() {
	server := s.AnyServer()
	for _, other := range s.Servers[:s.Count] {
		if other != server {
			s.Cut(server, other)
			s.Cut(other, server)
		}
	}
	s.traceLinks("server %d is cut off", server.ID)
}

func (s *Simulation) playCut() {
	from := s.AnyServer()
	to := s.AnyServer()
	s.Cut(from, to)
	s.traceLinks("server %d no longer hears server %d", to.ID, from.ID)
}

func (s *Simulation) playReconnect() {
	from := s.AnyServer()
	to := s.AnyServer()
	s.Network.Links[from.Slot][to.Slot].Cut = false
	s.traceLinks("server %d hears server %d again", to.ID, from.ID)
}

func (s *Simulation) playHeal() {
	s.Network.Heal()
	s.traceLinks("links heal")
}

// anyMessage draws a message number, and returns the position of that message's delivery in the event queue.
func (s *Simulation) anyMessage() (place int, found bool) {
	number := s.Decisions.Draw(1 << 40)
	place = slices.IndexFunc(s.Queue.Heap, func(e events.Event) bool {
		return e.Kind == events.Deliver && s.Network.Packets.All[uint32(e.Value)].Number == number
	})
	return place, place >= 0
}

func (s *Simulation) playDrop() {
	if place, found := s.anyMessage(); found {
		m := s.messageAt(place)
		s.traceLinks("a message from server %d to server %d is lost", m.From.ID, m.To.ID)
		s.DropMessages(func(_ *events.Event, other *raft.Message) bool { return other == m })
	}
}

// playDelay reschedules a message to arrive within the next four election timeouts.
func (s *Simulation) playDelay() {
	if place, found := s.anyMessage(); found {
		m := s.messageAt(place)
		s.Queue.Heap[place].At = s.Now + s.Decisions.Draw(4*s.Options.ElectionTimeout)
		s.Queue.Restore()
		s.traceLinks("a message from server %d to server %d is held up", m.From.ID, m.To.ID)
	}
}

// playDuplicate delivers a message a second time, a little later.
func (s *Simulation) playDuplicate() {
	if place, found := s.anyMessage(); found {
		m := s.messageAt(place)
		again := s.Queue.Heap[place]
		s.Network.Packets.All[uint32(again.Value)].References++
		again.At += s.Decisions.Between(s.Options.DelayMin, s.Options.DelayMax)
		s.Queue.Push(again)
		s.traceLinks("a message from server %d to server %d arrives twice", m.From.ID, m.To.ID)
	}
}

func (s *Simulation) messageAt(place int) *raft.Message {
	return &s.Network.Packets.All[uint32(s.Queue.Heap[place].Value)].Message
}

// playWrite sends a proposal with the next commands of one or more clients to a server.
func (s *Simulation) playWrite() {
	if server := s.anyResponsiveServer(); server != nil {
		s.skipToIdleClient(&s.Workload.Turn)
		s.Workload.Propose(server)
	}
}

// playRead makes a client read a value from a server.
func (s *Simulation) playRead() {
	server := s.anyResponsiveServer()
	mode := [...]raft.ReadMode{raft.Linearizable, raft.Lease, raft.Stale}[s.Decisions.Draw(3)]
	if server != nil {
		s.Workload.Read(server, mode, s.Workload.NextReader())
	}
}

// anyResponsiveServer draws a server, and returns nil if that server is down or paused.
func (s *Simulation) anyResponsiveServer() *cluster.Server {
	if server := s.AnyServer(); server.Responsive() {
		return server
	}
	return nil
}

// skipToIdleClient advances turn, the clients' round-robin index, so that the next client in line is idle and has a
// session. If there is no such client, turn stays as it is.
func (s *Simulation) skipToIdleClient(turn *int) {
	for i := range s.Workload.Clients {
		next := (*turn + i) % len(s.Workload.Clients)
		if c := &s.Workload.Clients[(next+1)%len(s.Workload.Clients)]; c.Doing == workload.Idle && c.Session != 0 {
			*turn = next
			return
		}
	}
}

// playClients sets whether clients propose on their own.
func (s *Simulation) playClients() { s.Workload.Quiet = s.Decisions.Draw(2) == 0 }

// playMembers asks the leader for a new configuration. The move has one argument for each server, which says whether
// the server becomes a voter, a learner or neither.
func (s *Simulation) playMembers() {
	var r membership.MemberList
	for _, server := range s.Servers[:s.Count] {
		switch part := s.Decisions.Draw(3); {
		case part == 1 && r.VoterCount+r.LearnerCount < raft.MaxMembers:
			r.AddVoter(server.Member)
		case part == 2 && r.VoterCount+r.LearnerCount < raft.MaxMembers:
			r.AddLearner(server.Member)
		}
	}
	if leader := s.responsiveLeader(); leader != nil {
		s.Workload.Change(leader, &r)
	}
}

// playTransfer asks the leader to transfer its leadership to a server.
func (s *Simulation) playTransfer() {
	to := s.AnyServer()
	if leader := s.responsiveLeader(); leader != nil && leader != to {
		s.Workload.Transfer(leader, to.Member)
	}
}

// responsiveLeader returns the latest leader, or nil if that server is down, is paused or has stepped down.
func (s *Simulation) responsiveLeader() *cluster.Server {
	if server := s.Leader; server != nil && server.Responsive() && server.LastState.Role == raft.Leader {
		return server
	}
	return nil
}

func (s *Simulation) playSnapshot() {
	if server := s.anyResponsiveServer(); server != nil {
		server.TakeSnapshot()
	}
}

// traceLinks adds a description of the player's change to the network to the trace, if the run is traced.
func (s *Simulation) traceLinks(format string, arguments ...any) {
	if s.Emit != nil {
		s.TraceNetwork(fmt.Sprintf(format, arguments...))
	}
}
