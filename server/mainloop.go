package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/ratelog"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/history"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// A mainLoop is the server's main goroutine and what it owns: the driver with its log, the state machine, and the
// requests that wait for them. Only identity, initialMembers, history, cloneDetector and refusedPeers are shared
// with the goroutines of connections.
type mainLoop struct {
	config     *Config
	directory  *datadir.Directory
	disk       disk
	log        *wal.Log
	driver     raft.Driver
	state      *replicatedState
	background backgroundTasks
	warnings   *ratelog.Logger

	identity       atomic.Pointer[raft.Identity] // nil: the server belongs to no cluster
	initialMembers initialMembers
	history        *history.Keeper
	cloneDetector  cloneDetector
	refusedPeers   refusedPeers

	running bool      // it belongs to a cluster and takes part
	now     time.Time // when the loop last woke up
	stored  raft.Stored
	entries [raft.MaxBatch]raft.Entry

	// Requests.
	proposals     proposals
	reads         reads
	answeredCalls []*Calls

	// Peers.
	transport            transport
	addresses            addressBook
	loggedClusterVersion loggedClusterVersion
	metadata             proposedMetadata
	divergence           divergenceCheck
	fullPeers            fullPeers
	lastContact          map[raft.ID]time.Time

	// The log.
	snapshot         snapshotTask
	compaction       compactionProgress
	fullLog          fullLog
	diskSpace        diskSpace
	damageReadAt     time.Time // zero: no entry is damaged
	endMarkerPending bool
	endUnmarkedSince time.Time

	// What is reported about the server.
	lastRole     role
	lastRoleAt   time.Time
	election     election
	leaderships  []Leadership
	transferTerm raft.Term // the newest term that a leader has started by a transfer
	clockDrift   clockDrift
	traced       tracedCommands
	counters     Tally
	sent         lastSentMessages
	recorder     *flightRecorder // or nil
}

// backgroundTasks runs what would block the main loop. The server waits for it when it ends.
type backgroundTasks struct {
	context context.Context // ends with the server
	tasks   *sync.WaitGroup
	events  *eventQueue // takes the results
}

// open reads the log.
func (m *mainLoop) open() error {
	options := m.config.Storage
	options.SnapshotLater = true // start loads it
	options.Salt = rand.Uint64()
	log, report, err := wal.Open(options, m.directory.Log(), m.disk)
	if err != nil {
		return err
	}
	m.log = log
	m.log.Stored(&m.stored)
	if err := m.history.CheckLog(&m.stored); err != nil || m.stored.Identity == (raft.Identity{}) {
		return err
	}
	m.config.Logger.Info("opened the log", "entries", uint64(m.stored.Last-m.stored.Base), "last", uint64(m.stored.Last),
		"snapshot", uint64(m.stored.Snapshot.Index), "torn", report.TornBytes, "damaged", len(report.Damaged))
	if report.TornBytes > 0 {
		m.config.Logger.Warn("the end of the log was dropped", "bytes", report.TornBytes)
	}
	if err := m.checkDirectory(); err != nil || len(report.Damaged) == 0 {
		return err
	}
	return m.confirmLastBatch()
}

// start starts the core, if the log has an identity. isNew: it was written just now.
func (m *mainLoop) start(isNew bool) error {
	settings := m.config.settings()
	refusal := m.driver.Start(&settings, m.config.host.clock, m.log, m)
	if refusal.Code == raft.EmptyStore {
		m.clearLeftoverMismatch()
		return nil
	}
	if refusal.Code != raft.OK {
		return fmt.Errorf("server: the core does not start: %w", &Error{Code: refusal.Code})
	}
	m.running = true
	m.now = time.Now()
	m.lastRoleAt = m.now
	m.log.Stored(&m.stored)
	m.updateCompaction()
	if err := m.history.Start(m.config.host.clock.Now(), m.stored.Identity, m.driver.Node(), isNew); err != nil {
		return err
	}
	if machine, is := m.state.program.(importer); is {
		m.snapshot.imported = isNew && machine.StartsFromImport()
	}
	m.setIdentity(&m.stored.Identity)
	m.readLoggedMetadata()
	m.loadMismatch()
	if m.config.JournalBytes > 0 {
		m.recorder = &flightRecorder{directory: m.directory, maxBytes: m.config.JournalBytes, version: m.config.Version, logger: m.config.Logger}
		m.recorder.start(m.driver.Node())
		m.driver.Observe(m.recorder)
	}
	// The log may not be cut yet. Replaying it could give another state than an earlier version of the program had.
	if stored := m.stored.Snapshot; stored.Index > 0 && m.stored.Base == 0 {
		m.snapshot.unreadable = m.loadSnapshot(&stored)
	}
	m.processPending()
	if !isNew {
		m.warnOfUnknownAddresses()
	}
	last, self := m.stored.Last, m.stored.Identity.Self.ID
	m.state.onAddress = func(index raft.Index, id raft.ID, to addresses) {
		if index > last && id != self { // earlier entries may be older than the settings
			m.setAddresses(id, to)
		}
	}
	return nil
}

// run handles events until the context ends, or the server can't continue: then it returns the reason.
func (m *mainLoop) run(ctx context.Context, queue *eventQueue) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var events []event
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-queue.wake:
		case done := <-m.disk.Done():
			m.completeOperation(&done)
		case <-timer.C:
		}
		if m.now = time.Now(); !m.running {
			m.refusedPeers.skipStall(m.config.ElectionTimeout / 2)
		}
		events = queue.drain(events, m.proposals.count()+len(m.reads.waiting))
		for i := range events {
			m.handle(&events[i])
		}
		clear(events)
		m.completeOperations()
		m.processPending()
		if err := m.failure(); err != nil {
			return err
		}
		timer.Reset(m.sleepTime())
	}
}

// handle takes in an event. Messages go to the core at once; commands and reads are only queued, and processPending handles all
// that have arrived together.
func (m *mainLoop) handle(e *event) {
	switch {
	case e.message != nil:
		if m.running {
			m.receive(e.message)
		}
		inboundMessages.Put(e.message)
	case e.handshake != nil:
		m.addresses.number(e.handshake)
		m.addHandshake(e.handshake)
		m.dialBack(e.handshake)
	case e.traced != nil:
		m.traced.addFromLeader(e.traced)
	case e.digest != nil:
		m.receiveDigest(e.digest)
	case e.action != nil:
		m.submitProposals()
		if e.action.claim() {
			e.action.run(m)
		}
		close(e.action.done)
	case e.request != nil:
		m.enqueue(e.request)
	default:
		for _, r := range e.requests {
			m.enqueue(r)
		}
	}
}

func (m *mainLoop) enqueue(r *request) {
	switch {
	case r.command == nil:
		m.reads.arrived = append(m.reads.arrived, r)
	case !m.running:
		m.proposals.answer(r, nil, m.refusal(raft.EmptyStore))
	case r.requiredTerm != 0 && r.requiredTerm != m.driver.Node().Term():
		m.proposals.answer(r, nil, m.refusal(raft.NotLeader))
	default:
		m.proposals.queue = append(m.proposals.queue, r)
	}
}

// processPending does everything that follows from the events since it was last called. The order of its phases matters:
//
//  1. submit proposes all queued commands together, so that one write and one message to each peer carry many. Then the
//     disk is busy while the next phase uses the processor.
//  2. apply comes before answer, since answers depend on what is applied.
//  3. answer is skipped if this server's data is known to be wrong, or a snapshot was loaded only in part.
//  4. maintain does what no caller waits for.
//  5. finish notifies callers last: it is the only phase that runs code of theirs.
func (m *mainLoop) processPending() {
	if m.running && !m.history.Admitted() {
		if m.awaitOldCopyCheck(); !m.history.Admitted() {
			return // requests wait until it is known that this directory is no old copy
		}
	}
	m.submit()
	if m.running {
		m.apply()
		if m.compareDigests(); m.divergence.mismatch != nil || m.snapshot.unreadable != nil {
			return
		}
		m.answer()
		m.maintain()
	}
	m.finish()
}

// submit gives the core everything that callers have asked for.
func (m *mainLoop) submit() {
	m.startReads()
	if m.running {
		m.driver.Wake()
		m.submitProposals()
		m.log.Flush()
		m.traced.update(m.driver.Node(), m.log, m.state.applied)
	}
}

// answer answers reads, and the commands that will not be applied soon. apply has answered the others.
func (m *mainLoop) answer() {
	m.traced.update(m.driver.Node(), m.log, m.state.applied)
	m.expireProposals()
	m.answerReads()
}

// maintain keeps the log short, the peers informed, and the records of this server up to date.
func (m *mainLoop) maintain() {
	m.advanceSnapshot()
	m.updateCompaction()
	m.transferIfFull()
	m.handleDamage()
	m.transferIfUnverified()
	m.connectMembers()
	m.proposeMetadata()
	m.updateRole()
	m.allowReserve()
	m.updateHistory()
	if m.recorder != nil {
		m.recorder.flush()
	}
}

// finish notifies callers, and starts the writes that the other phases have left.
func (m *mainLoop) finish() {
	m.notifyCallers()
	m.markLogEnd()
	m.log.Flush()
}

// endMarkerAfter is how long the log must be idle before it gets an end marker. Damage before that marker is not mistaken for a
// torn write.
const endMarkerAfter = 100 * time.Millisecond

func (m *mainLoop) markLogEnd() {
	switch needed := m.log.NeedsEndMarker() || m.running && m.log.Room().Entries == 0; {
	case !needed:
		m.endMarkerPending = false
	case !m.endMarkerPending:
		m.endMarkerPending, m.endUnmarkedSince = true, time.Now()
	case time.Since(m.endUnmarkedSince) >= endMarkerAfter:
		m.log.WriteEndMarker()
		m.endUnmarkedSince = time.Now()
	}
}

// sleepTime returns how long the loop may sleep if there are no events.
func (m *mainLoop) sleepTime() time.Duration {
	sleep := time.Hour
	if m.running && !m.history.Admitted() {
		return max(0, time.Duration(m.history.Deadline()-m.config.host.clock.Now()))
	}
	if m.running {
		if deadline, now := min(m.driver.Deadline(), m.history.Deadline()), m.config.host.clock.Now(); deadline <= now {
			return 0
		} else if until := time.Duration(deadline - now); until > 0 && until < sleep {
			sleep = until
		}
	} else {
		sleep = m.config.ElectionTimeout / 2 // for skipStall
	}
	if m.endMarkerPending {
		sleep = min(sleep, max(0, endMarkerAfter-time.Since(m.endUnmarkedSince)))
	}
	sleep = min(sleep, m.divergence.timeUntilNextDigest(m.now))
	// The core of a server without a vote has no deadline by which these would be answered.
	if len(m.proposals.staleTerm) > 0 {
		sleep = min(sleep, max(0, m.config.ElectionTimeout-time.Since(m.proposals.staleSince)))
	}
	if len(m.reads.waiting) > 0 {
		sleep = min(sleep, m.config.ElectionTimeout)
	}
	return sleep
}

// failure returns why the server can't continue, or nil.
func (m *mainLoop) failure() error {
	if cause := m.log.Cause(); cause != nil {
		m.config.Logger.Error("the disk has failed: this server stops, and must be started again", "error", cause)
		return cause
	}
	if m.divergence.mismatch != nil {
		m.config.Logger.Error("this server refuses to go on", "error", m.divergence.mismatch)
		return m.divergence.mismatch
	}
	if oldCopy := m.history.Refused(); oldCopy != nil {
		m.config.Logger.Error("the data directory is an older copy", "error", oldCopy)
		return oldCopy
	}
	if removed := m.history.Removed(); removed != nil {
		m.config.Logger.Error("this server can store nothing any more, and stops", "error", removed)
		return removed
	}
	if m.needsNewerProgram() {
		return fmt.Errorf("server: the cluster requires release %d, and this program supports releases up to %d: install a newer one",
			m.state.clusterVersion, m.config.host.newestClusterVersion)
	}
	if m.running && m.driver.Node().Role() == raft.Stopped {
		err := &Error{Code: m.driver.Node().Stopped(), Err: m.snapshot.unreadable}
		m.config.Logger.Error("this server refuses to go on", "error", err)
		return err
	}
	return m.snapshot.unreadable
}

// needsNewerProgram reports whether the cluster version is newer than this program supports.
func (m *mainLoop) needsNewerProgram() bool {
	return m.state.clusterVersion > m.config.host.newestClusterVersion
}

// apply applies the committed entries and answers their commands. It stops at an entry that raises the cluster version
// beyond what this program supports: it might apply later entries wrongly.
func (m *mainLoop) apply() {
	var begun time.Time
	for m.snapshot.unreadable == nil && !m.needsNewerProgram() {
		count, snapshot := m.driver.Next(m.entries[:])
		switch {
		case snapshot != nil:
			m.snapshot.unreadable = m.loadSnapshot(snapshot)
			continue
		case count == 0:
			if !begun.IsZero() {
				m.counters.ApplyTimes.add(time.Since(begun))
			}
			return
		case begun.IsZero():
			begun = time.Now()
		}
		for i := 0; i < count && !m.needsNewerProgram(); i++ {
			e := &m.entries[i]
			response := m.state.apply(e)
			if m.recordDigest(); m.divergence.mismatch != nil {
				return
			}
			m.proposals.applied(e, response, begun)
		}
		m.driver.Applied(m.state.applied)
	}
}

// loadSnapshot replaces the state by that of the present snapshot.
func (m *mainLoop) loadSnapshot(s *raft.Snapshot) error {
	begun := time.Now()
	image := &snapshotReader{log: m.log, bytesLeft: s.Size}
	switch damage := image.load(m.state.load); {
	case image.failed:
		return fmt.Errorf("server: the snapshot at index %d can't be read: %w", s.Index, m.log.Cause())
	case damage != statemachine.Intact:
		return fmt.Errorf("server: the snapshot at index %d, %d bytes: %v", s.Index, s.Size, damage)
	}
	m.state.applied = s.Index
	if !m.snapshot.arrivingSince.IsZero() && m.divergence.unverified.index != 0 {
		if m.flushAll(nil); m.log.Cause() == nil { // until then a crash brings the wrong data back
			m.clearMismatch() // this is the leader's data
		}
	}
	m.recordDigest()
	m.driver.Applied(m.state.applied)
	m.proposals.resolveBySnapshot(s.Index)
	m.config.Logger.Info("loaded a snapshot", "index", uint64(s.Index), "bytes", s.Size)
	m.reportInstalled(s, begun)
	return nil
}

// completeOperation takes in the result of a disk operation.
func (m *mainLoop) completeOperation(done *osfile.Completion) {
	m.log.Complete(done.Number, done.Err)
	if done.Synced > 0 {
		m.counters.FsyncTimes.add(done.Synced)
	}
	if done.Measured {
		m.updateDiskSpace(done)
	}
}

// completeOperations takes in all results that there are.
func (m *mainLoop) completeOperations() {
	for {
		select {
		case done := <-m.disk.Done():
			m.completeOperation(&done)
		default:
			return
		}
	}
}

// close writes what it can, ends the disk's goroutine, and releases the directory.
func (m *mainLoop) close() error {
	if m.log != nil {
		m.flushAll(time.After(10 * m.config.ElectionTimeout)) // more than a healthy disk needs
	}
	if m.running {
		m.submitEndMarker(time.After(m.config.ElectionTimeout))
		m.history.Save() // the last acknowledgements of peers
	}
	if m.recorder != nil {
		m.recorder.end()
		m.recorder.writers.Wait()
	}
	m.disk.Stop()
	for range m.disk.Done() {
	}
	return m.directory.Close()
}

// submitEndMarker gives the disk the end marker, without which damage during the downtime would pass for a torn write. The
// disk carries it out before it stops. Right after a start, the marker must wait for the log's repairs.
func (m *mainLoop) submitEndMarker(timeout <-chan time.Time) {
	for m.log.WriteEndMarker(); m.log.NeedsEndMarker() && m.log.Room().Entries > 0; {
		select {
		case done := <-m.disk.Done():
			m.log.Complete(done.Number, done.Err)
		case <-timeout:
			return
		}
	}
}

// flushAll returns when the whole log is durable, the disk has failed, or the timeout has expired. nil: no timeout.
func (m *mainLoop) flushAll(timeout <-chan time.Time) {
	for m.log.Flush(); m.log.Cause() == nil; m.log.Flush() {
		m.log.Stored(&m.stored)
		if durable, _ := m.log.Durable(); durable == m.stored.Written {
			return
		}
		select {
		case done := <-m.disk.Done():
			m.log.Complete(done.Number, done.Err)
		case <-timeout:
			return
		}
	}
}
