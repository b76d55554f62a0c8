package raft

// A vote, a term or an entry is durable before a message reveals it (§3.8). This file numbers
// the writes. Node.send and Node.acknowledge mark each message with the write that it waits
// for, and Driver.sendWhenDurable holds it until then.

// writeProgress tracks the node's numbered storage writes and how far they make the log durable.
// Completions are matched by write number, never by log index: an entry's write may
// complete after an entry from another term has replaced it.
type writeProgress struct {
	issued       uint64  // the last write
	persisted    uint64  // the last write known to be durable
	hardState    uint64  // the last write of the term and the vote: every message waits for it
	pendingSince Instant // since when the node has waited for the next completion
	durable      Index   // the log is durable up to here

	// A queue of the pending log writes: the number and the last index of each.
	count  uint32
	number [maxWrites]uint64
	last   [maxWrites]Index
}

// record notes that a write makes the log durable up to last. If the queue is full it
// replaces the newest record, whose entries then count as durable a little later.
func (w *writeProgress) record(number uint64, last Index) {
	if w.count < maxWrites {
		w.count++
	}
	newest := w.count - 1
	w.number[newest] = number
	w.last[newest] = last
}

// persist notes that all writes up to a number are durable.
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

// truncateAfter notes that the entries above an index have been removed or replaced.
func (w *writeProgress) truncateAfter(index Index) {
	w.durable = min(w.durable, index)
	for i := range w.last {
		w.last[i] = min(w.last[i], index)
	}
}

// writeNumberFor returns the write that makes the log durable up to an index, or 0 if it
// already is.
func (w *writeProgress) writeNumberFor(index Index) uint64 {
	for i := uint32(0); i < w.count && index > w.durable; i++ {
		if w.last[i] >= index {
			return w.number[i]
		}
	}
	return 0
}

// nextWrite assigns a number to a write of this step. Inlining would cost 200 bytes of a
// board's flash.
//
//go:noinline
func (n *Node) nextWrite() uint64 {
	if n.writes.issued == n.writes.persisted {
		n.writes.pendingSince = n.now
	}
	n.writes.issued++
	return n.writes.issued
}

// saveHardState requests a write of the term and the vote. All later messages wait for
// it.
func (n *Node) saveHardState(out *Effects) {
	if out.SaveHardState {
		return // one write is enough: it stores the state at the end of the step
	}
	assert(out.Truncate == 0 && out.AppendFirst == 0, "the hard state must be the first write of a step")
	out.SaveHardState = true
	n.writes.hardState = n.nextWrite()
}

// canAppendTerm reports whether the table of term runs can take entries from a term. A
// full table drops its first run, which must be committed and durable because a restart
// has to drop it too.
func (n *Node) canAppendTerm(term Term) bool {
	return n.log.canAppendTerm(term, min(n.commit, n.writes.durable))
}

// saveCommit requests a write of the commit index before a term run is dropped, so that a
// restart knows it may drop the run too. No message waits for this write.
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

// append extends the log by entries from one term and requests their write.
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

// handlePersisted records that all writes up to a number are durable. Only then does a
// leader count its own entries, and a candidate its own vote.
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
