package cluster

import (
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/network"
)

// An oldCopyCheck detects that a server was started on an old copy of its disk, such as a restored backup. A starting
// server asks its peers which version (generation) of its store they remember, and an [oldcopy.Guard] compares their
// responses with the store. Package server uses the same guard. The check runs only with Options.OldDisks.
//
// Real servers exchange this information when they connect, but the simulated network has no connections. A query and
// its response therefore replace the handshake, and each packet carries its sender's latest [oldcopy.Report].
type oldCopyCheck struct {
	guard   oldcopy.Guard
	started bool          // the guard was started for the current process
	stored  oldcopy.State // the guard's state on disk; it is replaced as a whole, never modified
	savedBy uint64        // the time at which the guard's latest records of its peers become durable
	report  oldcopy.Report
	members raft.MemberSet       // the servers in this server's configuration, with one bit for each Server.Slot
	answers []oldcopy.PeerRecord // the peers' responses to this server, which events refer to by position

	askingBoot uint32         // the value of Server.Boot while the starting server waits for its peers' responses
	witnesses  raft.MemberSet // the peers that remember a newer store and were reachable during the whole check

	DiskCopy *DiskCopy // an earlier copy of the disk, which a fault may restore; or nil
	restored *DiskCopy // the copy that a fault has restored, until the check has ended; or nil
}

// These are the kinds of an [events.OldCopyCheck] event, which are stored in the lowest byte of its value. For a query
// or a response, the second byte is the sender's slot. For a response, the remaining bytes are its position in
// oldCopyCheck.answers.
const (
	askPeers = iota
	questionArrives
	answerArrives
	peerRecordsSaved
	askAgain
)

const (
	// bootsKept is the number of the server's past starts that the guard remembers.
	bootsKept = 16
	// questionsMax is the number of times per election timeout that a starting server queries its peers. The number is
	// high so that a query and its response are likely to get through even when many messages are lost.
	questionsMax = 40
	// generationEvery is the interval, in election timeouts, at which the guard increases the version number
	// (generation) of a store that is being written.
	generationEvery = 4
)

// detectsOldDisks reports whether the servers of this run check for old copies of their disks.
func (c *Cluster) detectsOldDisks() bool { return c.Options.OldDisks > 0 }

// reset puts the check into the state of an empty disk.
func (c *oldCopyCheck) reset() { *c = oldCopyCheck{answers: c.answers} }

// startGuard creates the server's guard from the state that was saved on disk. The guard then waits for responses from
// the servers in awaited.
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

// guardedLog describes the server's log to the guard. If the server is down, it describes the durable log on which the
// server would start.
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

// updateGuard passes the node's current state to the guard. If the guard asks for it, updateGuard also renews the
// report for the peers, and saves the store's next generation.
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

// StartWithOldCopyCheck starts the server. In runs with Options.OldDisks, the server first asks its peers whether its
// disk is an old copy.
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

// Halt ends the server's process and schedules a restart, even if the process is still checking whether its disk is an
// old copy. It does nothing if the server has no process.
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

// inOldCopyCheck reports whether the server's process has started, but is still checking whether its disk is an old
// copy, and therefore has not started its node.
func (s *Server) inOldCopyCheck() bool {
	return !s.Up && s.Boot == s.OldCopyCheck.askingBoot && s.Boot != 0
}

func (s *Server) oldCopyCheckEvent(at, value uint64) {
	s.Cluster.Queue.Push(events.Event{At: at, Kind: events.OldCopyCheck, Server: s.Slot, Boot: s.Boot, Value: value})
}

// fileSyncTime draws the time at which a small file that is written now becomes durable.
func (s *Server) fileSyncTime() uint64 {
	c := s.Cluster
	return max(c.Now, s.Disk.HungUntil) + c.Decisions.Between(c.Options.DiskDelayMin, c.Options.DiskDelayMax)
}

// HandleOldCopyCheckEvent handles an [events.OldCopyCheck] event with the given value.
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
	case askAgain:
		// A real server repeats the query on every new connection. To imitate that, a running server periodically
		// queries a random peer.
		if peer := c.AnyServer(); peer != s {
			s.sendOldCopyCheck(peer, questionArrives|uint64(s.Slot)<<8)
		}
		s.maybeCopyDisk()
		s.oldCopyCheckEvent(c.Now+generationEvery*c.Options.ElectionTimeout, askAgain)
	}
}

// ask queries the peers that have not responded yet, and schedules the next round of queries. Once all peers have
// responded or the guard's timeout has passed, ask finishes the check instead.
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

// sendOldCopyCheck sends a query or a response over the simulated link, which may lose it.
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

// canExchangeWith reports whether a starting server and a peer can currently exchange messages without added delay.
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

// handleAnswer tells the guard what a peer remembers about this server's store. If the guard concludes that the store
// is an old copy, the disk is wiped. The run fails if the guard reaches that conclusion although no copy was restored.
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
		s.Cluster.Fail("store", "server %d mistakes its store for an old copy: server %d remembers %+v, and the finding is %+v",
			s.ID, peer.ID, *remembered, finding)
	default:
		s.Cluster.CountRare(coverage.OldDiskRefused)
		s.replaceDisk()
	}
}

// finishOldCopyCheck starts a server whose guard has found no sign of an old copy.
//
// If the disk is in fact an old copy, the guard has missed it. The miss is a bug if a peer that remembers a newer store
// was reachable during the whole check. The server then starts on the old copy, so that the invariants can report the
// consequences. Without such a peer, the guard could not be expected to detect the copy, so the disk is wiped.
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

// acceptsReport passes the [oldcopy.Report] in a packet to the receiver's guard, and reports whether the packet may be
// delivered. The guard rejects the packet if it has already heard from a later start of the sender.
func (s *Server) acceptsReport(packet *network.Packet) bool {
	check := &s.OldCopyCheck
	effects, accepted := check.guard.PeerReported(packet.Message.From, packet.Report)
	if effects.Save {
		check.savedBy = s.fileSyncTime()
		s.oldCopyCheckEvent(check.savedBy, peerRecordsSaved)
	}
	return accepted
}

// awaitsGeneration postpones a message until the receiver has durably recorded that the sender has started again, which
// the sender's boot ID shows. It reports whether the message was postponed.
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
