package cluster

import (
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/network"
)

// An oldCopyCheck runs the guard that package server runs, on the simulated disk and network. Only runs with
// Options.OldDisks have it. There are no connections here: a question and its answer stand for a handshake, and each
// packet carries its sender's latest report.
type oldCopyCheck struct {
	guard   oldcopy.Guard
	started bool          // the guard has begun a boot
	stored  oldcopy.State // on the disk; it is replaced, and never changed
	savedBy uint64        // when the guard's present state is on the disk
	report  oldcopy.Report
	members raft.MemberSet       // of its configuration, by the slots of their servers
	answers []oldcopy.PeerRecord // under way to this server

	askingBoot uint32         // the boot number of the process that waits for admission
	witnesses  raft.MemberSet // members that were reachable throughout and know that the store is old

	DiskCopy *DiskCopy // of an earlier state, or nil
	restored *DiskCopy // that the disk was put back to, or nil
}

// What a history event is for; the rest of its value is the number of an answer, or the slot of the server
// that asks.
const (
	askPeers = iota
	questionArrives
	answerArrives
	peerRecordsSaved
	askAgain
)

const (
	bootsKept = 16
	// questionsMax is how often a server asks within an election timeout: so often that some question and
	// its answer arrive whatever share of the messages is lost.
	questionsMax    = 40
	generationEvery = 4 // election timeouts
)

// detectsOldDisks reports whether servers keep old copies of their stores out.
func (c *Cluster) detectsOldDisks() bool { return c.Options.OldDisks > 0 }

// reset prepares the check of an empty store.
func (c *oldCopyCheck) reset() { *c = oldCopyCheck{answers: c.answers} }

// startGuard begins a boot with what the disk holds.
func (s *Server) startGuard(awaited raft.MemberSet) {
	w, a := s.Cluster, &s.OldCopyCheck
	timeout := raft.Duration(w.Options.ElectionTimeout)
	a.guard = oldcopy.NewGuard(oldcopy.Settings{
		MaxBoots: bootsKept, ElectionTimeout: timeout,
		GenerationInterval: generationEvery * timeout, ReportInterval: timeout,
	}, &a.stored)
	var peers []raft.ID
	for _, peer := range w.Servers[:w.Count] {
		if awaited>>peer.Slot&1 != 0 {
			peers = append(peers, peer.ID)
		}
	}
	if a.guard.Start(raft.Instant(w.Now), w.Decisions.Between(1, 1<<40), s.guardedLog(), peers).Advance {
		a.saveNextGeneration()
	}
	a.started, a.report = true, a.guard.Report(s.guardedLog())
}

func (c *oldCopyCheck) saveNextGeneration() {
	c.stored = c.guard.NextGeneration()
	if c.guard.Advanced().Save {
		c.stored = c.guard.State()
	}
}

// guardedLog returns the log of the node, or before its start that of the disk from which it would start.
func (s *Server) guardedLog() oldcopy.Log {
	if s.Up {
		return oldcopy.LogOf(s.Driver.Node())
	}
	log := &s.Disk.DurableLog
	if restored := s.OldCopyCheck.restored; restored != nil {
		log = &restored.durable
	}
	return oldcopy.Log{LogEnd: oldcopy.LogEnd{Term: log.Hard.Term, Last: log.Last}, Durable: log.Last}
}

// updateGuard shows the guard the node, and carries out the effects.
func (s *Server) updateGuard() {
	w, a, log := s.Cluster, &s.OldCopyCheck, s.guardedLog()
	a.guard.RecordAcknowledged(s.Driver.Node())
	do := a.guard.Update(raft.Instant(w.Now), log)
	if do.Report {
		a.report = a.guard.Report(log)
	}
	switch {
	case do.Advance && s.Disk.HungUntil > w.Now:
		a.guard.AdvanceFailed()
	case do.Advance:
		a.saveNextGeneration()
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
	peers := a.members &^ (1 << s.Slot)
	s.startGuard(peers)
	if a.guard.Admitted() {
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
			asker.OldCopyCheck.answers = append(asker.OldCopyCheck.answers, a.guard.RecordOf(asker.Member))
			s.sendOldCopyCheck(asker, answerArrives|uint64(s.Slot)<<8|uint64(len(asker.OldCopyCheck.answers)-1)<<16)
		}
	case answerArrives:
		if s.Up || s.inOldCopyCheck() {
			s.handleAnswer(w.Servers[rest&0xff], &a.answers[rest>>8])
		}
	case peerRecordsSaved:
		a.stored = a.guard.State()
	case askAgain: // as on a new connection
		if peer := w.AnyServer(); peer != s {
			s.sendOldCopyCheck(peer, questionArrives|uint64(s.Slot)<<8)
		}
		s.maybeCopyDisk()
		s.oldCopyCheckEvent(w.Now+generationEvery*w.Options.ElectionTimeout, askAgain)
	}
}

// ask asks the peers again and again, until the guard admits the server.
func (s *Server) ask() {
	w, a := s.Cluster, &s.OldCopyCheck
	a.guard.Wait(raft.Instant(w.Now))
	if a.guard.Admitted() {
		s.finishOldCopyCheck()
		return
	}
	for _, peer := range w.Servers[:w.Count] {
		if a.guard.Awaits(peer.ID) {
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

// handleAnswer gives the guard what a peer remembers of the server's store.
func (s *Server) handleAnswer(peer *Server, remembered *oldcopy.PeerRecord) {
	a, answer := &s.OldCopyCheck, oldcopy.Answer{From: peer.ID, Remembered: *remembered}
	if s.Up {
		answer.EntryTerm, _, _, _ = s.Disk.Header(remembered.Index)
	}
	switch finding, _ := a.guard.Answered(answer, s.guardedLog()); {
	case finding.Reason == oldcopy.NotOlder:
		if !s.Up && a.guard.Admitted() {
			s.finishOldCopyCheck()
		}
	case a.restored == nil:
		s.Cluster.Fail("store", "server %d takes its store for an old one: server %d remembers %+v, and it finds %+v",
			s.ID, peer.ID, *remembered, finding)
	default:
		s.Cluster.CountRare(coverage.OldDiskRefused)
		s.replaceDisk()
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

// acceptsReport gives the guard the report in a packet, and returns whether the packet's sender is still heard.
func (s *Server) acceptsReport(k *network.Packet) bool {
	a := &s.OldCopyCheck
	do, accepted := a.guard.PeerReported(k.Message.From, k.Report)
	if do.Save {
		a.savedBy = s.fileSyncTime()
		s.oldCopyCheckEvent(a.savedBy, peerRecordsSaved)
	}
	return accepted
}

// awaitsGeneration has a message wait until the boot that it comes from is on the receiver's disk.
func (s *Server) awaitsGeneration(k *network.Packet, e *events.Event) bool {
	w, a := s.Cluster, &s.OldCopyCheck
	if a.stored.RecordOf(k.Message.From).Generation.BootID == k.Report.Generation.BootID {
		return false
	}
	e.At, e.Value = max(a.savedBy, w.Now)+1, e.Value&(1<<network.TicketShift-1)
	w.Queue.Push(*e)
	return true
}
