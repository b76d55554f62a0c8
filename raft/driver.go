package raft

// Observer is called after every step of a driver's node, before the effects are carried
// out. Journals and invariant checkers implement it. It must not change its arguments or
// the node, nor call a method of the driver but Node: the storage lacks the step's writes.
type Observer interface {
	Stepped(now Instant, in *Input, out *Effects)
}

// Driver connects a node to its clock, storage and transport. It is the one place that
// enforces persist-before-send (§3.8, §10.2.1): the node names the write that each
// message depends on, and the driver holds the message until that write is durable.
// Storage may be synchronous or asynchronous.
//
// Every method that can change the node also runs all work that is due. Between calls the
// application only waits: for Deadline, a message or the storage.
type Driver struct {
	// The small fields come first: a board reaches them with shorter instructions.
	releasing     bool // a call of releaseHeld is in progress
	failure       Code // from Storage.Durable
	wantsSnapshot bool
	checkOwed     bool   // a received snapshot waits to be checked
	jitterDraws   uint32 // since a leader was last known
	jitter        Duration
	durable       uint64 // the last durable write, from Storage.Durable
	applied       Index
	heldCount     int32
	sentCount     int32
	sending       *Message // of the call of Transport.Send that is in progress
	clock         Clock
	storage       Storage
	transport     Transport
	observer      Observer
	payload       Payload

	node    Node
	input   Input
	effects Effects
	write   Write
	stored  Stored
	held    [maxHeld]Message        // waiting for their writes, oldest first
	sent    [MaxMembers - 1]Message // Unmeasured Appends to report to the node as EntriesSent
	scratch [MaxBatch]Entry
	change  Configuration
}

// Bootstrap initializes an empty store as an initial member of a new cluster. It is the
// only way to create a cluster. Call it before Start, exactly once for every member, with the
// same configuration and random cluster number: after a lost disk, call Join. It takes effect
// when the write is durable; a node started earlier sends nothing until then. It refuses with
// NotEmpty or BadConfiguration.
func (d *Driver) Bootstrap(storage Storage, identity *Identity, configuration *Configuration) Refusal {
	if !configuration.wellFormed() || configuration.Outgoing != 0 || configuration.Find(identity.Self) == 0 {
		return Refusal{Code: BadConfiguration, Node: identity.Self.ID}
	}
	return d.writeIdentity(storage, identity, configuration)
}

// Join initializes an empty store for a member that an existing cluster will add. Call it
// before Start. Until it is added the node neither campaigns nor is asked to vote. A
// server that lost its disk rejoins this way, with a new incarnation. Join refuses with
// NotEmpty.
func (d *Driver) Join(storage Storage, identity *Identity) Refusal {
	return d.writeIdentity(storage, identity, &Configuration{})
}

func (d *Driver) writeIdentity(storage Storage, identity *Identity, configuration *Configuration) Refusal {
	storage.Stored(&d.stored)
	switch {
	case d.stored.Identity != Identity{}:
		return Refusal{Code: NotEmpty, Node: d.stored.Identity.Self.ID}
	case identity.Self.ID == 0:
		return Refusal{Code: BadConfiguration}
	}
	d.node.snapshot = Snapshot{Configuration: *configuration} // only now: a refusal must leave a running node as it was
	d.write = Write{Number: d.stored.Written + 1, Kind: WriteIdentity, Identity: *identity, Snapshot: &d.node.snapshot}
	storage.Write(&d.write)
	return Refusal{}
}

// Start rebuilds the node from its storage (§3.8). Next then begins anew, so the state machine must be in its
// initial state. If the storage is inconsistent, or was never bootstrapped or joined, the refusal's code says so.
// After a refusal the node may be half rebuilt: give it no message or request, and don't wake it.
func (d *Driver) Start(settings *Settings, clock Clock, storage Storage, transport Transport) Refusal {
	if code := settings.check(); code != OK {
		return Refusal{Code: code}
	}
	if settings.LeaseReads && !clock.CountsSuspendedTime() {
		return Refusal{Code: ClockUnfit}
	}
	d.clock, d.storage, d.transport = clock, storage, transport
	d.applied, d.heldCount, d.sentCount, d.checkOwed, d.wantsSnapshot = 0, 0, 0, false, false
	storage.Stored(&d.stored)
	durable, code := storage.Durable()
	if code != OK {
		return Refusal{Code: code}
	}
	d.durable, d.failure = durable, OK
	refusal := d.node.restoreState(settings, &d.stored, durable)
	for index := d.stored.Base + 1; refusal.Code == OK && index <= d.stored.Last; index++ {
		refusal = d.restoreEntry(index)
	}
	if refusal.Code != OK {
		return refusal
	}
	d.jitterDraws = 0
	d.drawJitter()
	refusal = d.node.start(clock.Now(), d.jitter, d.stored.HardState.Commit)
	d.drawJitter()
	return refusal
}

// drawJitter gets the next jitter from the clock. Servers whose clocks all return the
// same jitter would split every vote (§3.4), so after many draws without a leader each
// adds an offset that depends on its slot.
func (d *Driver) drawJitter() {
	const many = 32
	limit := d.node.settings.ElectionTimeout
	d.jitter = d.clock.Jitter(limit)
	if d.jitterDraws++; d.node.leader != (Member{}) {
		d.jitterDraws = 0
	} else if d.jitterDraws > many && d.node.selfSlot != 0 {
		d.jitter = (d.jitter + limit/MaxMembers*Duration(d.node.selfSlot.lowest())) % limit
	}
}

// restoreEntry passes one stored entry to the node.
func (d *Driver) restoreEntry(index Index) Refusal {
	term, kind, bytes, ok := d.storage.Header(index)
	if !ok {
		return Refusal{Code: LogGap, Index: index}
	}
	if kind == ConfigurationChange && !d.storage.Configuration(index, &d.change) {
		return Refusal{Code: LogGap, Index: index, Term: term}
	}
	return d.node.restoreEntry(index, term, kind, bytes, &d.change)
}

// Observe sets the observer of all later steps; nil removes it.
func (d *Driver) Observe(o Observer) { d.observer = o }

// Node returns the node, for reading and copying. Only the driver may change it.
func (d *Driver) Node() *Node { return &d.node }

// Deadline is the latest time to call Wake. It is the largest Instant if no timer is
// running.
func (d *Driver) Deadline() Instant { return d.node.Deadline() }

// Wake runs the work that is due. Call it at Deadline, and whenever the result of
// [Storage.Durable] has changed.
func (d *Driver) Wake() { d.stepUntilIdle(d.clock.Now()) }

// Receive handles a message from a peer. The payload may be nil if the message has none.
// WrongCluster, WrongMember and TooLarge (the peer was built with a larger MaxBatch)
// refuse this message only. Diverged and HasStopped mean that the node has stopped.
func (d *Driver) Receive(m *Message, payload *Payload) Refusal {
	if reentrant && d.sending != nil {
		return d.receiveReentrant(m, payload)
	}
	assert(d.sending == nil, "on a board, Transport.Send must not call Receive") // Propose would report another step's result
	d.input.Kind, d.input.Message = Receive, *m
	if m.Kind == Append && m.Last > m.Index && m.Last-m.Index > MaxBatch {
		return Refusal{Code: TooLarge, Node: m.From.ID, Index: m.Last, Term: m.Term}
	}
	if !d.acceptPayload(payload) {
		d.input.Message.Kind = 0 // an invalid kind: the node treats the message as malformed
	}
	refusal, _, _ := d.step(payload)
	return refusal
}

// receiveReentrant handles a Receive from inside Transport.Send. It restores the outer step's effects, or the same peers would
// always miss their messages, and the arguments of Send, which the transport may read afterwards.
func (d *Driver) receiveReentrant(m *Message, payload *Payload) Refusal {
	input, effects, outer, saved, term := d.input, d.effects, d.sending, *d.sending, d.node.term
	d.sending = nil
	refusal := d.Receive(m, payload)
	d.input, d.effects, d.sending, *outer = input, effects, outer, saved
	if d.node.term != term || d.failure != OK || !d.loadPayload(outer) { // the payload may be gone, so the message becomes one without effect
		*outer, d.payload = Message{Kind: PreVoteReply, Reject: true, Cluster: saved.Cluster, From: saved.From, To: saved.To, Term: term}, Payload{}
	}
	return refusal
}

// acceptPayload checks that the payload matches the message, and copies its configuration
// or snapshot metadata into the input.
func (d *Driver) acceptPayload(payload *Payload) bool {
	m := &d.input.Message
	switch m.Kind {
	case Append:
		count := m.Last - m.Index
		if count == 0 {
			return true
		}
		if payload == nil || count > MaxBatch || uint64(len(payload.Entries)) != uint64(count) {
			return false
		}
		return d.acceptEntries(payload.Entries)
	case SnapshotChunk:
		if payload == nil || payload.Snapshot == nil || uint64(len(payload.Chunk)) != uint64(m.Bytes) {
			return false
		}
		d.input.Snapshot = *payload.Snapshot
	case FetchEntryReply:
		return payload != nil && len(payload.Entries) == 1 && payload.Entries[0].Index == m.Index && payload.Entries[0].Term == m.LogTerm
	}
	return true
}

func (d *Driver) acceptEntries(entries []Entry) bool {
	m := &d.input.Message
	bytes := uint32(0)
	for i := range entries {
		e := &entries[i]
		last := i == len(entries)-1
		configured := e.Kind == ConfigurationChange
		if e.Index != m.Index+1+Index(i) || e.Term != m.EntryTerm ||
			configured != (last && m.Configured) || configured && e.Configuration == nil {
			return false
		}
		if configured {
			d.input.Configuration = *e.Configuration
		}
		bytes += uint32(len(e.Data))
	}
	return bytes == m.Bytes
}

// Propose appends commands to the leader's log. It returns the index of the first and their term;
// the others follow consecutively. Ask [Node.Fate] about each: the first may commit and the rest
// not. Propose fills in Index, Term and Kind of the entries. It refuses with NotLeader, Transferring,
// TooLarge, TooMuchUncommitted or NoRoom; then index and term mean nothing.
func (d *Driver) Propose(entries []Entry) (Index, Term, Refusal) {
	bytes := uint64(0)
	for i := range entries {
		bytes += uint64(len(entries[i].Data))
	}
	d.input.Kind, d.payload = Propose, Payload{Entries: entries}
	d.input.Count = uint32(min(len(entries), MaxBatch+1))
	d.input.Bytes = uint32(min(bytes, 1<<32-1))
	term := d.node.term // a reply that is received inside Send may raise it
	refusal, first, _ := d.step(&d.payload)
	return first, term, refusal
}

// Change starts a membership change to the Voters and Learners of c. The node assigns the
// slots itself. It returns the index of the change's first entry, whose term is the node's
// before the call. It refuses with NotLeader, Transferring, TermNotCommitted, ChangePending,
// BadConfiguration, NotCaughtUp, NoSlot, NoQuorum, TooMuchUncommitted or NoRoom.
func (d *Driver) Change(c *Configuration) (Index, Refusal) {
	d.input.Kind, d.input.Configuration = Change, *c
	refusal, first, _ := d.step(nil)
	return first, refusal
}

// Transfer transfers leadership to a voter (§3.10). The zero Member aborts a transfer in
// progress. It refuses with NotLeader, Transferring or NotVoter.
func (d *Driver) Transfer(to Member) Refusal {
	d.input.Kind, d.input.Peer = Transfer, to
	refusal, _, _ := d.step(nil)
	return refusal
}

// Read starts a read and returns the point it must wait for: see [Driver.Resolve]. It
// refuses with NotLeader, NoLeader or NoLease. An undefined mode may give a stale read.
func (d *Driver) Read(mode ReadMode) (ReadPoint, Refusal) {
	d.input.Kind, d.input.Mode = Read, mode
	refusal, _, point := d.step(nil)
	return point, refusal
}

// Resolve returns the state of a read. It is ReadReady once the read may be served from
// the current state machine.
func (d *Driver) Resolve(point *ReadPoint) ReadOutcome {
	index, outcome := d.node.Resolve(point)
	if outcome == ReadReady && d.applied < index {
		return ReadPending
	}
	return outcome
}

// Compact reports a snapshot that the application has taken and given to its storage.
// Only its Index, Digest and Size are used. Index must be that of the last entry applied to the saved
// state, which the driver can't check. Once the snapshot is durable, the log is discarded up to
// through. It refuses with SnapshotOutOfRange, SnapshotPinned or SnapshotPending, so the storage
// must keep its current snapshot until [WriteSnapshot].
func (d *Driver) Compact(s *Snapshot, through Index) Refusal {
	d.input.Kind, d.input.Index = Compact, through
	d.input.Snapshot = *s
	refusal, _, _ := d.step(nil)
	d.wantsSnapshot = d.wantsSnapshot && refusal.Code != OK
	return refusal
}

// WantsSnapshot reports whether the log is filling up and a snapshot should be taken
// soon. It is false until the second newest configuration is applied: the node has
// forgotten older ones, so Compact would refuse.
func (d *Driver) WantsSnapshot() bool {
	return d.wantsSnapshot && d.applied >= d.node.previousConfig.index
}

// Next fills in the next committed entries for the state machine and returns how many. If they were compacted, it
// returns the snapshot that the state machine must load instead. Either way, call Applied before calling Next again.
// It returns nothing once the storage has failed.
// Don't change the entries' data, and apply or copy it first: any other call of the driver or storage may overwrite it.
//
// After Start it begins with entry 1 if the log still has it, even if there is a snapshot. A state machine that has changed
// since may apply those entries differently: then load the stored snapshot, and call Applied with its index, before Next.
func (d *Driver) Next(into []Entry) (int, *Snapshot) {
	if d.applied >= d.node.commit || d.failure != OK { // a failed write may have left a superseded entry in place
		return 0, nil
	}
	if _, _, _, ok := d.storage.Header(d.applied + 1); ok {
		return d.storage.Entries(d.applied+1, d.node.commit, d.node.settings.MaxMessageBytes, into), nil
	}
	if d.applied >= d.node.snapshot.Index { // not compacted, so the read has failed
		return 0, nil
	}
	return 0, &d.node.snapshot
}

// Applied reports the state machine's last applied index, so that reads can be served.
func (d *Driver) Applied(index Index) { d.applied = index }

// step runs the step prepared in d.input, then all work that is due. It returns the
// prepared step's refusal, first appended index and read point.
func (d *Driver) step(payload *Payload) (Refusal, Index, ReadPoint) {
	now := d.clock.Now()
	d.stepOnce(now, payload)
	refusal, first, point := d.effects.Refusal, d.effects.AppendFirst, d.effects.Point
	d.stepUntilIdle(now)
	return refusal, first, point
}

// stepUntilIdle steps the node until nothing is due any more.
func (d *Driver) stepUntilIdle(now Instant) {
	for d.node.role != Stopped {
		d.input.Kind = Tick
		if d.failure == OK { // a sync that is tried again may succeed, although the first has lost the data
			d.durable, d.failure = d.storage.Durable()
		}
		if d.heldCount > 0 && (!reentrant || !d.releasing) { // during its Send, a message is still in the queue
			d.releasing = reentrant
			d.releaseHeld()
			d.releasing = false
		}
		switch {
		case d.failure != OK:
			d.input.Kind, d.input.Code = Failed, d.failure
		case d.sentCount > 0:
			d.sentCount--
			m := &d.sent[d.sentCount]
			d.input.Kind, d.input.Peer, d.input.Index, d.input.Bytes = EntriesSent, m.To, m.Last, m.Bytes
		case d.checkOwed:
			d.checkOwed = false
			d.input.Snapshot = d.node.incoming.snapshot
			d.input.Kind, d.input.Intact = SnapshotChecked, d.storage.Intact(&d.input.Snapshot)
		case d.durable > d.node.writes.persisted:
			d.input.Kind, d.input.Number = Persisted, d.durable
		case d.node.Deadline() > now:
			return
		}
		d.stepOnce(now, nil)
	}
	d.heldCount, d.sentCount, d.checkOwed = 0, 0, false
}

// stepOnce runs a single step and carries out its effects.
func (d *Driver) stepOnce(now Instant, payload *Payload) {
	d.input.Room = d.storage.Room()
	d.input.Jitter = d.jitter
	d.node.Step(now, &d.input, &d.effects)
	if d.observer != nil {
		d.observer.Stepped(now, &d.input, &d.effects)
	}
	out := &d.effects
	if out.JitterUsed {
		d.drawJitter()
	}
	d.wantsSnapshot = d.wantsSnapshot || out.WantSnapshot
	d.checkOwed = d.checkOwed || out.Check
	if d.node.writes.issued >= out.FirstWrite {
		d.submitWrites(payload)
	}
	// If a message that is received inside Send raises the term, the log may no longer hold what the others describe.
	for i, term := int32(0), d.node.term; i < out.Count && (!reentrant || d.node.term == term); i++ {
		d.sendWhenDurable(&out.Messages[i])
	}
}

// submitWrites passes a step's writes to the storage, in the order that Effects gives.
func (d *Driver) submitWrites(payload *Payload) {
	out, node, w := &d.effects, &d.node, &d.write
	*w = Write{Number: out.FirstWrite}
	if out.SaveHardState {
		w.HardState = node.hardState()
		d.submit(WriteHardState)
	}
	if out.Truncate != 0 {
		w.Index = out.Truncate
		d.submit(WriteTruncate)
	}
	if out.AppendFirst != 0 {
		w.Entries = d.appendedEntries(payload)
		d.submit(WriteEntries)
	}
	if out.StoreChunk {
		w.Snapshot, w.Offset, w.Chunk = payload.Snapshot, d.input.Message.Offset, payload.Chunk
		d.submit(WriteChunk)
	}
	if out.SaveSnapshot != 0 {
		w.Snapshot = &node.snapshot
		d.submit(out.SaveSnapshot)
	}
	if out.Repair {
		w.Entries = payload.Entries
		d.submit(WriteRepair)
	}
	if out.CompactIndex != 0 {
		w.Index, w.Term = out.CompactIndex, out.CompactTerm
		d.submit(WriteCompact)
	}
	assert(w.Number == node.writes.issued+1, "a step numbered writes it did not ask for")
	d.durable, d.failure = d.storage.Durable()
}

// submit passes d.write to the storage and resets it for the next write.
func (d *Driver) submit(kind WriteKind) {
	d.write.Kind = kind
	d.storage.Write(&d.write)
	d.write = Write{Number: d.write.Number + 1}
}

// appendedEntries returns the entries that a step appends: a proposal's, the new ones of
// an Append, or one that the node created.
func (d *Driver) appendedEntries(payload *Payload) []Entry {
	out := &d.effects
	if out.AppendKind != Command {
		d.scratch[0] = Entry{Index: out.AppendFirst, Term: d.node.term, Kind: out.AppendKind}
		if out.AppendKind == ConfigurationChange {
			d.scratch[0].Configuration = &d.node.config.Configuration
		}
		return d.scratch[:1]
	}
	if d.input.Kind == Receive {
		return payload.Entries[out.AppendFirst-d.input.Message.Index-1:]
	}
	for i := range payload.Entries {
		e := &payload.Entries[i]
		e.Index, e.Term, e.Kind = out.AppendFirst+Index(i), d.node.term, Command
	}
	return payload.Entries
}

// sendWhenDurable sends a message, or holds it until the write it depends on is durable.
func (d *Driver) sendWhenDurable(m *Message) {
	if d.failure != OK {
		return // what is durable is unknown now; stepUntilIdle stops the node
	}
	if m.After <= d.durable {
		d.send(m)
		return
	}
	// A leader's term is already durable, so messages with entries are never held. If
	// they were, the log could change before their entries are read.
	assert(m.Kind != Append && m.Kind != SnapshotChunk, "entries were about to leave before their term was durable")
	if d.heldCount == maxHeld && !d.dropOlderReply(m) {
		return // dropping is safe: the network could lose it too
	}
	d.held[d.heldCount] = *m
	d.heldCount++
}

// dropOlderReply makes room to hold an acknowledgement by dropping an older one that it
// supersedes. It is rarely needed, and inlining would cost 216 bytes of a board's flash.
//
//go:noinline
func (d *Driver) dropOlderReply(m *Message) bool {
	for i := range d.held {
		old := &d.held[i]
		if m.Kind == AppendReply && old.Kind == AppendReply && old.To == m.To && old.Term == m.Term && !old.Reject && !m.Reject {
			copy(d.held[i:], d.held[i+1:])
			d.heldCount--
			return true
		}
	}
	return false
}

// releaseHeld sends, in order, the held messages whose writes are now durable. If the
// storage has failed it drops them all.
func (d *Driver) releaseHeld() {
	if d.failure != OK {
		d.heldCount = 0
	}
	kept := int32(0)
	for i := int32(0); i < d.heldCount; i++ {
		if d.held[i].After <= d.durable {
			d.send(&d.held[i])
			continue
		}
		d.held[kept] = d.held[i]
		kept++
	}
	d.heldCount = kept
}

// send passes a message and its payload to the transport.
func (d *Driver) send(m *Message) {
	if d.loadPayload(m) {
		d.sending = m
		d.transport.Send(m, &d.payload)
		d.sending = nil
	}
}

// loadPayload reads a message's payload from the storage, and reports whether it can be sent.
func (d *Driver) loadPayload(m *Message) bool {
	d.payload = Payload{}
	switch {
	case m.Kind == Append && m.Last > m.Index:
		if !d.loadEntries(m, m.Index+1, m.Last) {
			return false
		}
		d.fitAppendToLoaded(m)
	case m.Kind == FetchEntryReply && m.Reject: // a placeholder with term 0, which no real entry has
		d.scratch[0] = Entry{Index: m.Index, Kind: NoOp}
		d.payload.Entries = d.scratch[:1]
	case m.Kind == FetchEntryReply: // the entry may have been removed, or be damaged here too
		return d.loadEntries(m, m.Index, m.Index) && d.scratch[0].Term == m.LogTerm
	case m.Kind == FetchEntry && d.applied >= m.Index:
		d.wantsSnapshot, m.Probe = true, true // already applied: a local snapshot can replace the entry
	case m.Kind == SnapshotChunk:
		d.payload.Snapshot, d.payload.Chunk = &d.node.snapshot, d.storage.Chunk(m.Offset, m.Bytes)
		return uint64(len(d.payload.Chunk)) == uint64(m.Bytes) // a short chunk, of a damaged snapshot, would stop the peer
	}
	return true
}

// loadEntries reads a message's entries and reports whether there are any. Reading stops
// at a damaged entry, which may be the first.
func (d *Driver) loadEntries(m *Message, first, last Index) bool {
	count := d.storage.Entries(first, last, d.node.settings.MaxMessageBytes, d.scratch[:last+1-first])
	d.payload.Entries = d.scratch[:count]
	m.Bytes = 0
	for i := range d.payload.Entries {
		m.Bytes += uint32(len(d.payload.Entries[i].Data))
	}
	return count > 0
}

// fitAppendToLoaded corrects an Append to the entries that were loaded. There are fewer than the
// node asked for if one is damaged, or if the node did not know their sizes. In the
// second case the node gets an EntriesSent input.
func (d *Driver) fitAppendToLoaded(m *Message) {
	entries := d.payload.Entries
	m.Last = m.Index + Index(len(entries))
	m.Configured = entries[len(entries)-1].Kind == ConfigurationChange
	if m.Unmeasured {
		m.Unmeasured = false
		d.sent[d.sentCount] = *m
		d.sentCount++
	}
}
