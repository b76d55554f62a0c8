package raft

// A server must not promise anything that a crash could undo (§3.8), but the node never waits for its disk. Instead,
// the node numbers its writes, and Node.send and Node.acknowledge mark each message with the write that the message
// depends on. Driver.sendWhenDurable holds the message until that write is durable.

// writeProgress tracks the node's numbered writes, and up to which index they have made the log durable.
//
// Completions are matched by write number and never by log index, because an entry can be replaced while its write is
// still pending:
//
//	write 10   append entry 5, of term 2
//	write 11   save term 3, in which a new leader has a different entry 5
//	write 12   truncate the log from index 5 on
//	write 13   append entry 5, of term 3
//
// When write 10 completes, an entry 5 is on disk, but it is the wrong entry. A node that went by the index would
// acknowledge the entry of term 3, and could then lose that entry in a crash.
type writeProgress struct {
	issued       uint64  // the number of the last write that the node has requested
	persisted    uint64  // the number of the last write that is known to be durable
	hardState    uint64  // the number of the last write of the term and the vote, which every message waits for
	pendingSince Instant // when the node began to wait for its next write to complete
	durable      Index   // the log is durable up to this index

	// These fields are a queue of the pending writes that extend the log. For each write, they hold its number and the
	// index up to which the log is durable once the write completes.
	count  uint32
	number [maxWrites]uint64
	last   [maxWrites]Index
}

// record notes that the write with the given number will make the log durable up to the index last. If the queue is
// full, this write replaces the newest write in the queue. The entries of the replaced write then count as durable only
// when this write completes, which is safe.
func (w *writeProgress) record(number uint64, last Index) {
	if w.count < maxWrites {
		w.count++
	}
	newest := w.count - 1
	w.number[newest] = number
	w.last[newest] = last
}

// persist notes that all writes up to the given number are durable, and advances the durable index accordingly.
func (w *writeProgress) persist(number uint64) {
	done := uint32(0)
	for done < w.count && w.number[done] <= number {
		w.durable = w.last[done]
		done++
	}
	dropOldest(w.number[:w.count], done)
	dropOldest(w.last[:w.count], done)
	w.count -= done
}

// truncateAfter notes that the entries after the given index have been removed or replaced, so that no earlier write
// can make their replacements count as durable.
func (w *writeProgress) truncateAfter(index Index) {
	w.durable = min(w.durable, index)
	for i := range w.last {
		w.last[i] = min(w.last[i], index)
	}
}

// writeNumberFor returns the number of the write that makes the log durable up to the given index, or 0 if the log is
// already durable that far.
func (w *writeProgress) writeNumberFor(index Index) uint64 {
	for i := uint32(0); i < w.count && index > w.durable; i++ {
		if w.last[i] >= index {
			return w.number[i]
		}
	}
	return 0
}

// nextWrite returns the number for a new write of this step. Inlining would cost 200 bytes of a microcontroller's
// flash.
//
//go:noinline
func (n *Node) nextWrite() uint64 {
	if n.writes.issued == n.writes.persisted {
		n.writes.pendingSince = n.now
	}
	n.writes.issued++
	return n.writes.issued
}

// saveHardState requests a write of the term and the vote. All later messages wait for that write.
func (n *Node) saveHardState(out *Effects) {
	if out.SaveHardState {
		return // One write is enough, because the driver stores the state as it is at the end of the step.
	}
	assert(out.Truncate == 0 && out.AppendFirst == 0, "the hard state must be the first write of a step")
	out.SaveHardState = true
	n.writes.hardState = n.nextWrite()
}

// canAppendTerm reports whether the node's table of term runs (see [termRuns]) can take entries of the given term. A
// full table makes room by dropping its first run, while the storage keeps that run's entries. A restart rebuilds the
// table from the storage and has to drop the same run, which it can do only if it knows that the run is committed.
// saveCommit stores the commit index for that purpose, but the stored commit index never exceeds the durable log, so
// the run must be durable as well as committed.
func (n *Node) canAppendTerm(term Term) bool {
	return n.log.canAppendTerm(term, min(n.commit, n.writes.durable))
}

// saveCommit requests a write of the commit index if the table of term runs (see [termRuns]) is full. The first entry
// of the next term will push the oldest run out of the table, and a restart can drop that run too only if the stored
// commit index covers it. No message waits for this write.
func (n *Node) saveCommit(out *Effects) {
	if n.log.count == MaxTermRuns && !out.SaveHardState {
		out.SaveHardState = true
		n.nextWrite()
	}
}

// hardState returns the state to persist. Its commit index never exceeds the durable log.
func (n *Node) hardState() HardState {
	return HardState{Term: n.term, Vote: n.vote, Commit: min(n.commit, n.writes.durable)}
}

// append extends the log up to the index last, with entries of one term, and requests the write of those entries.
func (n *Node) append(last Index, term Term, kind EntryKind, bytes uint32, out *Effects) {
	assert(out.AppendFirst == 0, "a step appends once")
	if term != n.log.lastTerm() {
		n.saveCommit(out)
		out.WantSnapshot = out.WantSnapshot || n.log.count+n.settings.Reserve >= MaxTermRuns
	}
	out.AppendFirst = n.log.last + 1
	out.AppendLast = last
	out.AppendKind = kind
	n.log.extend(last, term)
	n.uncommitted.add(last, bytes)
	n.writes.record(n.nextWrite(), last)
}

// handlePersisted records that all writes up to in.Number are durable. A leader counts its own copy of an entry towards
// a commit only once that copy is durable, and a candidate counts its own vote only once that vote is durable.
func (n *Node) handlePersisted(in *Input, out *Effects) {
	assert(in.Number <= n.writes.issued, "a write is durable that was never made")
	if n.storingVote() && in.Number >= n.writes.hardState {
		n.allowForSlowVotes()
	}
	n.writes.persisted = max(n.writes.persisted, in.Number)
	n.writes.persist(in.Number)
	n.writes.pendingSince = n.now
	switch n.role {
	case Candidate:
		if n.writes.persisted >= n.writes.hardState {
			n.election.votes |= n.selfSlot
			n.countVotes(in, out)
		}
	case Leader:
		n.advanceCommit(in, out)
	}
	n.finishCompaction(out)
}
