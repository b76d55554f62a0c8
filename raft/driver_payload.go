package raft

// A payload is the data that travels with a message: entries or a snapshot chunk. The node never sees payloads. The
// driver checks the payload of each incoming message, and reads the payload of each outgoing message from the storage.

// acceptPayload reports whether the payload matches the received message in d.input. If the payload has a configuration
// or describes a snapshot, acceptPayload copies that information into d.input for the node.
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
		if payload == nil || len(payload.Entries) != 1 {
			return false
		}
		return payload.Entries[0].Index == m.Index && payload.Entries[0].Term == m.LogTerm
	}
	return true
}

// acceptEntries reports whether the entries of an Append match the message. They must have the indexes, the term and
// the total size that the message states. If [Message.Configured] is set, the last entry must be a configuration, and
// no other entry may ever be a configuration.
func (d *Driver) acceptEntries(entries []Entry) bool {
	m := &d.input.Message
	bytes := uint32(0)
	for i := range entries {
		e := &entries[i]
		last := i == len(entries)-1
		configured := e.Kind == ConfigurationChange
		if e.Index != m.Index+1+Index(i) || e.Term != m.EntryTerm ||
			configured != (last && m.Configured) || (configured && e.Configuration == nil) {
			return false
		}
		if configured {
			d.input.Configuration = *e.Configuration
		}
		bytes += uint32(len(e.Data))
	}
	return bytes == m.Bytes
}

// loadPayload reads a message's payload from the storage, and reports whether the message can be sent.
func (d *Driver) loadPayload(m *Message) bool {
	d.payload = Payload{}
	switch {
	case m.Kind == Append && m.Last > m.Index:
		if !d.loadEntries(m, m.Index+1, m.Last) {
			return false
		}
		d.fitAppendToLoaded(m)
	case m.Kind == FetchEntryReply && m.Reject:
		// Every FetchEntryReply must carry one entry, so a rejection gets a placeholder. No real entry has term 0.
		d.scratch[0] = Entry{Index: m.Index, Kind: NoOp}
		d.payload.Entries = d.scratch[:1]
	case m.Kind == FetchEntryReply:
		// The entry may have been replaced while the reply was waiting for a write, or may be damaged on this server
		// too.
		return d.loadEntries(m, m.Index, m.Index) && d.scratch[0].Term == m.LogTerm
	case m.Kind == FetchEntry && d.applied >= m.Index:
		// The state machine has already applied the damaged entry, so this server can take a snapshot that replaces the
		// entry. Probe tells the leader not to send its own snapshot.
		d.wantsSnapshot = true
		m.Probe = true
	case m.Kind == SnapshotChunk:
		d.payload.Snapshot = &d.node.snapshot
		d.payload.Chunk = d.storage.Chunk(m.Offset, m.Bytes)
		// A damaged snapshot may yield a short chunk. Such a chunk is not sent, because the peer would consider the
		// message malformed, and would stop.
		return uint64(len(d.payload.Chunk)) == uint64(m.Bytes)
	}
	return true
}

// loadEntries reads a message's entries from the storage, and reports whether it could read any. Reading stops before a
// damaged entry, so it yields nothing if the first entry is damaged.
func (d *Driver) loadEntries(m *Message, first, last Index) bool {
	count := d.storage.Entries(first, last, d.node.settings.MaxMessageBytes, d.scratch[:last+1-first])
	d.payload.Entries = d.scratch[:count]
	m.Bytes = 0
	for i := range d.payload.Entries {
		m.Bytes += uint32(len(d.payload.Entries[i].Data))
	}
	return count > 0
}

// fitAppendToLoaded makes an Append describe the entries that were really loaded. There may be fewer entries than the
// node asked for, for example because an entry is damaged, or because the node left it to the driver to choose how many
// entries fit (see [Message.Unmeasured]). In the latter case, the driver later reports the result to the node with an
// EntriesSent input.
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
