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
	c := s.Cluster
	check := &s.OldCopyCheck
	timeout := raft.Duration(c.Options.ElectionTimeout)
	check.guard = oldcopy.NewGuard(oldcopy.Settings{
		MaxBoots: bootsKept, ElectionTimeout: timeout,
		GenerationInterval: generationEvery * timeout, ReportInterval: timeout,
	}, &check.stored)
	var peers []raft.ID
	for _, peer := range c.Servers[:c.Count] {
		if awaited>>peer.Slot&1 != 0 {
			peers = append(peers, peer.ID)
		}
	}
	if check.guard.Start(raft.Instant(c.Now), c.Decisions.Between(1, 1<<40), s.guardedLog(), peers).Advance {
		check.saveNextGeneration()
	}
	check.started = true
	check.report = check.guard.Report(s.guardedLog())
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
	c := s.Cluster
	check := &s.OldCopyCheck
	log := s.guardedLog()
	check.guard.RecordAcknowledged(s.Driver.Node())
	effects := check.guard.Update(raft.Instant(c.Now), log)
	if effects.Report {
		check.report = check.guard.Report(log)
	}
	switch {
	case effects.Advance && s.Disk.HungUntil > c.Now:
		check.guard.AdvanceFailed()
	case effects.Advance:
		check.saveNextGeneration()
	}
}

// StartWithOldCopyCheck starts the server, after it has asked its peers whether its store is an old
// one.
func (s *Server) StartWithOldCopyCheck() {
	c := s.Cluster
	check := &s.OldCopyCheck
	if !c.detectsOldDisks() {
		s.Start()
		return
	}
	peers := check.members &^ (1 << s.Slot)
	s.startGuard(peers)
	if check.guard.Admitted() {
		s.finishOldCopyCheck()
		return
	}
	s.Boot++
	check.askingBoot = s.Boot
	check.witnesses = peers
	check.answers = check.answers[:0]
	s.oldCopyCheckEvent(s.fileSyncTime(), askPeers)
}

// Halt ends the server's process, if there is one, and has another begin some time later.
func (s *Server) Halt() {
	c := s.Cluster
	switch {
	case s.Up:
		s.EndProcess()
	case s.inOldCopyCheck():
		s.Boot++
	default:
		return
	}
	c.Queue.Push(events.Event{At: c.Now + c.FaultLength(), Kind: events.Restart, Server: s.Slot, Boot: s.Boot})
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
	c := s.Cluster
	return max(c.Now, s.Disk.HungUntil) + c.Decisions.Between(c.Options.DiskDelayMin, c.Options.DiskDelayMax)
}

// HandleOldCopyCheckEvent handles an event of the admission protocol.
func (s *Server) HandleOldCopyCheckEvent(value uint64) {
	c := s.Cluster
	check := &s.OldCopyCheck
	switch rest := value >> 8; value & 0xff {
	case askPeers:
		s.ask()
	case questionArrives:
		if s.Up || s.inOldCopyCheck() {
			asker := c.Servers[rest]
			asker.OldCopyCheck.answers = append(asker.OldCopyCheck.answers, check.guard.RecordOf(asker.Member))
			s.sendOldCopyCheck(asker, answerArrives|uint64(s.Slot)<<8|uint64(len(asker.OldCopyCheck.answers)-1)<<16)
		}
	case answerArrives:
		if s.Up || s.inOldCopyCheck() {
			s.handleAnswer(c.Servers[rest&0xff], &check.answers[rest>>8])
		}
	case peerRecordsSaved:
		check.stored = check.guard.State()
	case askAgain: // as on a new connection
		if peer := c.AnyServer(); peer != s {
			s.sendOldCopyCheck(peer, questionArrives|uint64(s.Slot)<<8)
		}
		s.maybeCopyDisk()
		s.oldCopyCheckEvent(c.Now+generationEvery*c.Options.ElectionTimeout, askAgain)
	}
}

// ask asks the peers again and again, until the guard admits the server.
func (s *Server) ask() {
	c := s.Cluster
	check := &s.OldCopyCheck
	check.guard.Wait(raft.Instant(c.Now))
	if check.guard.Admitted() {
		s.finishOldCopyCheck()
		return
	}
	for _, peer := range c.Servers[:c.Count] {
		if check.guard.Awaits(peer.ID) {
			s.sendOldCopyCheck(peer, questionArrives|uint64(s.Slot)<<8)
		}
		if !s.canExchangeWith(peer) || check.restored == nil || !check.restored.outdatedBy(peer) {
			check.witnesses &^= 1 << peer.Slot
		}
	}
	s.oldCopyCheckEvent(c.Now+c.Options.ElectionTimeout/questionsMax, askPeers)
}

// sendOldCopyCheck sends a question or an answer.
func (s *Server) sendOldCopyCheck(to *Server, value uint64) {
	c := s.Cluster
	o := &s.Cluster.Options
	link := &c.Network.Links[s.Slot][to.Slot]
	if link.Cut || link.Flapping.Down(c.Now) || link.StalledUntil > c.Now || (!c.Healed && c.Decisions.Chance(o.Loss)) {
		return
	}
	c.Queue.Push(events.Event{
		At:     c.Now + c.Decisions.Between(o.DelayMin, o.DelayMax) + to.Lag,
		Kind:   events.OldCopyCheck,
		Server: to.Slot,
		Boot:   to.Boot,
		Value:  value,
	})
}

// canExchangeWith reports whether questions and answers get through between a server that starts and a peer, now.
func (s *Server) canExchangeWith(peer *Server) bool {
	c := s.Cluster
	if (!peer.Up && !peer.inOldCopyCheck()) || peer.PausedUntil > c.Now || peer.Lag > 0 || s.Lag > 0 {
		return false
	}
	for _, link := range [...]*network.Link{&c.Network.Links[s.Slot][peer.Slot], &c.Network.Links[peer.Slot][s.Slot]} {
		if link.Cut || link.Flapping.Down(c.Now) || link.StalledUntil > c.Now {
			return false
		}
	}
	return true
}

// handleAnswer gives the guard what a peer remembers of the server's store.
func (s *Server) handleAnswer(peer *Server, remembered *oldcopy.PeerRecord) {
	check := &s.OldCopyCheck
	answer := oldcopy.Answer{From: peer.ID, Remembered: *remembered}
	if s.Up {
		answer.EntryTerm, _, _, _ = s.Disk.Header(remembered.Index)
	}
	switch finding, _ := check.guard.Answered(answer, s.guardedLog()); {
	case finding.Reason == oldcopy.NotOlder:
		if !s.Up && check.guard.Admitted() {
			s.finishOldCopyCheck()
		}
	case check.restored == nil:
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
	check := &s.OldCopyCheck
	if check.restored != nil {
		if check.witnesses == 0 {
			s.Cluster.CountRare(coverage.OldDiskUnknown)
			s.replaceDisk()
			return
		}
		s.RestoreDiskCopy(check.restored)
	}
	s.Start()
}

// acceptsReport gives the guard the report in a packet, and returns whether the packet's sender is still heard.
func (s *Server) acceptsReport(packet *network.Packet) bool {
	check := &s.OldCopyCheck
	effects, accepted := check.guard.PeerReported(packet.Message.From, packet.Report)
	if effects.Save {
		check.savedBy = s.fileSyncTime()
		s.oldCopyCheckEvent(check.savedBy, peerRecordsSaved)
	}
	return accepted
}

// awaitsGeneration has a message wait until the boot that it comes from is on the receiver's disk.
func (s *Server) awaitsGeneration(packet *network.Packet, e *events.Event) bool {
	c := s.Cluster
	check := &s.OldCopyCheck
	if check.stored.RecordOf(packet.Message.From).Generation.BootID == packet.Report.Generation.BootID {
		return false
	}
	e.At = max(check.savedBy, c.Now) + 1
	e.Value = e.Value & (1<<network.TicketShift - 1)
	c.Queue.Push(*e)
	return true
}
