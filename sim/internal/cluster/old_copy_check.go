package cluster

import (
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/network"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// An oldCopyCheck is what keeps a server with an old copy of its store out of the cluster, as package server
// does it: a server that starts asks the members it knows what they remember of its store, and takes part
// when all have answered, or after an election timeout. Its peers have its generation on their disks before they
// rely on what it says. Only runs with Options.OldDisks have it.
type oldCopyCheck struct {
	history oldcopy.History                // of the server's store; always durable
	members raft.MemberSet                 // of its configuration, by the slots of their servers
	peers   [options.ServersMax]peerRecord // by slot
	stored  [options.ServersMax]peerRecord // the same as it is on the disk
	savedBy uint64                         // when all of peers is
	answers []oldcopy.PeerRecord           // under way to this server

	oldcopy.Admission
	askingBoot uint32         // the boot number of the process that waits for admission
	witnesses  raft.MemberSet // members that were reachable throughout and know that the store is old

	DiskCopy *DiskCopy // of an earlier state, or nil
	restored *DiskCopy // that the disk was put back to, or nil
}

// A peerRecord is what a server remembers of a peer's store.
type peerRecord struct {
	member raft.Member
	oldcopy.PeerRecord
}

// What a history event is for; the rest of its value is the number of an answer, or the slot of the server
// that asks.
const (
	askPeers = iota
	questionArrives
	answerArrives
	peerRecordsSaved
	advanceGeneration
)

const (
	bootsKept = 16
	// questionsMax is how often a server asks within an election timeout: so often that some question and
	// its answer arrive whatever share of the messages is lost.
	questionsMax    = 40
	generationEvery = 4 // election timeouts
)

// detectsOldDisks reports whether servers keep old copies of their stores out.
func (w *Cluster) detectsOldDisks() bool { return w.Options.OldDisks > 0 }

// reset prepares the admission of an empty store.
func (a *oldCopyCheck) reset(w *Cluster) {
	*a = oldCopyCheck{answers: a.answers}
	if w.detectsOldDisks() {
		a.history.Boots = make([]oldcopy.Boot, 0, bootsKept)
		a.history.Start(w.Decisions.Between(1, 1<<40))
	}
}

// StartWithOldCopyCheck starts the server, after it has asked its peers whether its store is an old
// one.
func (s *Server) StartWithOldCopyCheck() {
	w, a := s.Cluster, &s.OldCopyCheck
	if !w.detectsOldDisks() {
		s.Start()
		return
	}
	a.history.Start(w.Decisions.Between(1, 1<<40))
	peers := a.members &^ (1 << s.Slot)
	if a.Begin(peers); !a.Pending() {
		s.finishOldCopyCheck()
		return
	}
	s.Boot++
	a.askingBoot, a.witnesses, a.answers = s.Boot, peers, a.answers[:0]
	s.oldCopyCheckEvent(s.fileSyncTime(), askPeers)
}

// Halt ends the server's process, if there is one, and has another begin some time later.
func (s *Server) Halt() {
	w := s.Cluster
	switch {
	case s.Up:
		s.EndProcess()
	case s.inOldCopyCheck():
		s.Boot++
	default:
		return
	}
	w.Queue.Push(events.Event{At: w.Now + w.FaultLength(), Kind: events.Restart, Server: s.Slot, Boot: s.Boot})
}

// inOldCopyCheck reports whether the server's process runs, but takes no part yet.
func (s *Server) inOldCopyCheck() bool {
	return !s.Up && s.Boot == s.OldCopyCheck.askingBoot && s.Boot != 0
}

func (s *Server) oldCopyCheckEvent(at, value uint64) {
	s.Cluster.Queue.Push(events.Event{At: at, Kind: events.OldCopyCheck, Server: s.Slot, Boot: s.Boot, Value: value})
}

// fileSyncTime is when a small file is on the disk that is written now.
func (s *Server) fileSyncTime() uint64 {
	w := s.Cluster
	return max(w.Now, s.Disk.HungUntil) + w.Decisions.Between(w.Options.DiskDelayMin, w.Options.DiskDelayMax)
}

// HandleOldCopyCheckEvent handles an event of the admission protocol.
func (s *Server) HandleOldCopyCheckEvent(value uint64) {
	w, a := s.Cluster, &s.OldCopyCheck
	switch rest := value >> 8; value & 0xff {
	case askPeers:
		s.ask()
	case questionArrives:
		if s.Up || s.inOldCopyCheck() {
			asker := w.Servers[rest]
			asker.OldCopyCheck.answers = append(asker.OldCopyCheck.answers, a.recordOf(asker.Member).PeerRecord)
			s.sendOldCopyCheck(asker, answerArrives|uint64(s.Slot)<<8|uint64(len(asker.OldCopyCheck.answers)-1)<<16)
		}
	case answerArrives:
		if s.inOldCopyCheck() {
			s.handleAnswer(w.Servers[rest&0xff], &a.answers[rest>>8])
		}
	case peerRecordsSaved:
		a.stored = a.peers
	case advanceGeneration:
		if s.Disk.HungUntil <= w.Now {
			a.history.Advance()
		}
		s.maybeCopyDisk()
		s.oldCopyCheckEvent(w.Now+generationEvery*w.Options.ElectionTimeout, advanceGeneration)
	}
}

// ask asks the peers again and again. The server hears no leader meanwhile: where another peer recognizes an old disk
// a moment later than the leader lets it in, the checks would already have failed.
func (s *Server) ask() {
	w, a := s.Cluster, &s.OldCopyCheck
	if a.Wait(raft.Instant(w.Now), raft.Duration(w.Options.ElectionTimeout)); !a.Pending() {
		s.finishOldCopyCheck()
		return
	}
	for _, peer := range w.Servers[:w.Count] {
		if a.Silent()>>peer.Slot&1 != 0 {
			s.sendOldCopyCheck(peer, questionArrives|uint64(s.Slot)<<8)
		}
		if !s.canExchangeWith(peer) || a.restored == nil || !a.restored.outdatedBy(peer) {
			a.witnesses &^= 1 << peer.Slot
		}
	}
	s.oldCopyCheckEvent(w.Now+w.Options.ElectionTimeout/questionsMax, askPeers)
}

// sendOldCopyCheck sends a question or an answer.
func (s *Server) sendOldCopyCheck(to *Server, value uint64) {
	w, o := s.Cluster, &s.Cluster.Options
	l := &w.Network.Links[s.Slot][to.Slot]
	if l.Cut || l.Flapping.Down(w.Now) || l.StalledUntil > w.Now || !w.Healed && w.Decisions.Chance(o.Loss) {
		return
	}
	w.Queue.Push(events.Event{At: w.Now + w.Decisions.Between(o.DelayMin, o.DelayMax) + to.Lag, Kind: events.OldCopyCheck, Server: to.Slot, Boot: to.Boot, Value: value})
}

// canExchangeWith reports whether questions and answers get through between a server that starts and a peer, now.
func (s *Server) canExchangeWith(peer *Server) bool {
	w := s.Cluster
	if !peer.Up && !peer.inOldCopyCheck() || peer.PausedUntil > w.Now || peer.Lag > 0 || s.Lag > 0 {
		return false
	}
	for _, l := range [...]*network.Link{&w.Network.Links[s.Slot][peer.Slot], &w.Network.Links[peer.Slot][s.Slot]} {
		if l.Cut || l.Flapping.Down(w.Now) || l.StalledUntil > w.Now {
			return false
		}
	}
	return true
}

// handleAnswer checks the server's store against what a peer remembers of it.
func (s *Server) handleAnswer(peer *Server, m *oldcopy.PeerRecord) {
	a := &s.OldCopyCheck
	term, last := s.Disk.DurableLog.Hard.Term, s.Disk.DurableLog.Last
	if a.restored != nil {
		term, last = a.restored.durable.Hard.Term, a.restored.durable.Last
	}
	if a.history.Older(*m, term, last) {
		if a.restored == nil {
			s.Cluster.Fail("store", "server %d takes the store that it has for an old one, for server %d remembers %+v, and it is in term %d with last index %d",
				s.ID, peer.ID, *m, term, last)
			return
		}
		s.Cluster.CountRare(coverage.OldDiskRefused)
		s.replaceDisk()
		return
	}
	if a.Answered(1 << peer.Slot); !a.Pending() {
		s.finishOldCopyCheck()
	}
}

// finishOldCopyCheck ends the admission. A server with a restored disk starts on the old state if a peer
// could have detected it throughout, so that the checks catch the miss. Otherwise no protocol
// could, and the operator replaces the disk.
func (s *Server) finishOldCopyCheck() {
	a := &s.OldCopyCheck
	if a.restored != nil {
		if a.witnesses == 0 {
			s.Cluster.CountRare(coverage.OldDiskUnknown)
			s.replaceDisk()
			return
		}
		s.RestoreDiskCopy(a.restored)
	}
	s.Start()
}

// recordOf is what a server remembers of a member's store, if it knows of no later incarnation.
func (a *oldCopyCheck) recordOf(m raft.Member) *peerRecord {
	p := &a.peers[m.ID-1]
	switch {
	case m.Incarnation < p.member.Incarnation:
		return &peerRecord{member: m}
	case p.member != m:
		*p = peerRecord{member: m}
	}
	return p
}

// awaitsGeneration has a message wait until the boot of the sender's store that it comes from is on the receiver's
// disk.
func (s *Server) awaitsGeneration(k *network.Packet, e *events.Event) bool {
	w, a := s.Cluster, &s.OldCopyCheck
	if !w.detectsOldDisks() {
		return false
	}
	p := a.recordOf(k.Message.From)
	if p != &a.peers[k.Message.From.ID-1] {
		return false // the core ignores it
	}
	if later, _ := p.Generation.Observe(k.Generation); later { // what an earlier boot has sent may still arrive
		a.savedBy = s.fileSyncTime()
		s.oldCopyCheckEvent(a.savedBy, peerRecordsSaved)
	}
	if stored := &a.stored[k.Message.From.ID-1]; stored.member == p.member && (stored.Generation.BootID == k.Generation.BootID || stored.Generation.Count >= k.Generation.Count) {
		return false
	}
	e.At, e.Value = max(a.savedBy, w.Now)+1, e.Value&(1<<network.TicketShift-1)
	w.Queue.Push(*e)
	return true
}

// rememberSender records what a message proves about the sender's store: its durable term (not
// that of a pre-vote), and its committed entries.
func (s *Server) rememberSender(m *raft.Message) {
	if !s.Cluster.detectsOldDisks() || !s.Up {
		return
	}
	p := s.OldCopyCheck.recordOf(m.From)
	p.Term = max(p.Term, oldcopy.StoredTerm(m))
	if m.Kind == raft.AppendReply && !m.Reject && !m.Full && s.LastState.Role == raft.Leader && m.Term == s.LastState.Term {
		p.Index = max(p.Index, min(m.Index, s.LastState.Commit))
	}
}
