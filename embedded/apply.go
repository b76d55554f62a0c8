package embedded

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// apply applies all committed entries to the state machine.
func (n *Node) apply() {
	for n.running() {
		count, snapshot := n.driver.Next(n.batch[:])
		switch {
		case snapshot != nil:
			n.loadSnapshot(snapshot)
		case count == 0: // Nothing is left to apply, or the store has failed, which the driver will notice.
			return
		}
		for i := range n.batch[:count] {
			n.applyEntry(&n.batch[i])
		}
		n.driver.Applied(n.applied)
	}
}

// applyEntry applies one entry and answers its proposal, if one is pending
// here.
func (n *Node) applyEntry(e *raft.Entry) {
	n.applied = e.Index
	n.counts.Applied++
	if e.Kind != raft.Command {
		n.recordApplied(e, nil)
		return
	}
	response := n.deps.Machine.Apply(e.Index, e.Data)
	n.recordApplied(e, response)
	n.answerProposal(e, response)
}

// loadSnapshot restores the state machine from the current snapshot. If that
// fails, the node stops.
func (n *Node) loadSnapshot(s *raft.Snapshot) {
	size := n.deps.Store.LoadSnapshot(n.memory.State)
	if uint64(size) != s.Size || n.deps.Machine.Load(n.memory.State[:size]) != statemachine.Intact {
		n.stop(SnapshotUnreadable)
		return
	}
	n.counts.Loads++
	n.applied = s.Index
	n.clearApplied()
}

// compactIfNeeded takes a snapshot when the log is filling up. Even a refused
// snapshot can wear the flash, so the retry is delayed.
func (n *Node) compactIfNeeded() {
	now := n.deps.Clock.Now()
	if !n.running() || now < n.snapshotAt {
		return
	}
	through := n.applied
	if n.deps.Flash == nil || !n.deps.Flash.NeedsCompaction() {
		if !n.driver.WantsSnapshot() {
			return
		}
		through -= min(through, n.settings.Keep)
	}
	if n.compact(through) != OK {
		n.snapshotAt = now + raft.Instant(n.settings.ElectionTimeout/4)
	}
}

// compact snapshots the applied state and discards the log through an index.
func (n *Node) compact(through raft.Index) Reason {
	n.deps.Store.Stored(&n.stored)
	if n.stored.Snapshot.Index >= n.applied {
		return NothingToCompact
	}
	size := n.deps.Machine.Save(n.memory.State)
	if size == 0 || !n.deps.Store.TakeSnapshot(n.applied, n.memory.State[:size], &n.taken) {
		if _, failure := n.deps.Store.Durable(); failure != raft.OK {
			return Reason(failure)
		}
		n.oversized = true
		return SnapshotTooLarge
	}
	n.oversized = false
	refusal := n.driver.Compact(&n.taken, through)
	if refusal.Code == raft.OK {
		n.counts.Snapshots++
	}
	return Reason(refusal.Code)
}

// An AppliedSlot is the memory in which a node remembers one applied entry: see [Memory.Applied].
type AppliedSlot struct {
	index    raft.Index // 0: none
	kind     raft.EntryKind
	command  uint32 // length in bytes, like response; both share one cell
	response uint32
}

// Applied describes a recently applied log entry: see [Node.NextApplied]. The command and the response are truncated to
// fit together into one slot's share of [Memory.Bytes].
type Applied struct {
	// Index is the entry's index in the log.
	Index raft.Index
	// Kind is the kind of entry. Command and Response are empty unless it is [raft.Command].
	Kind raft.EntryKind
	// Command is the command that the state machine applied.
	Command []byte
	// Response is the state machine's response.
	Response []byte
}

// recordApplied adds an entry to the ring of recently applied entries.
func (n *Node) recordApplied(e *raft.Entry, response []byte) {
	at := int(uint64(e.Index) % uint64(len(n.memory.Applied)))
	cell := n.cellAt(at)
	command := copy(cell, e.Data)
	n.memory.Applied[at] = AppliedSlot{
		index: e.Index, kind: e.Kind,
		command: uint32(command), response: uint32(copy(cell[command:], response)),
	}
}

func (n *Node) cellAt(at int) []byte { return n.memory.Bytes[at*n.cell : (at+1)*n.cell] }

// clearApplied empties the ring after the machine's state was replaced.
func (n *Node) clearApplied() {
	for i := range n.memory.Applied {
		n.memory.Applied[i].index = 0
	}
}

// NextApplied fills in the first applied entry above the index after that the node still remembers, and returns false
// if there is none. The node remembers as many entries as [Memory.Applied] has slots, and forgets them when it starts
// or loads a snapshot. The bytes in the result are valid until the next call that changes the node.
func (n *Node) NextApplied(after raft.Index, into *Applied) bool {
	count := raft.Index(len(n.memory.Applied))
	for index := max(after, n.applied-min(n.applied, count)); index < n.applied; {
		index++
		at := int(uint64(index) % uint64(count))
		slot := &n.memory.Applied[at]
		if slot.index != index {
			continue
		}
		cell := n.cellAt(at)
		into.Index, into.Kind = index, slot.kind
		into.Command, into.Response = cell[:slot.command], cell[slot.command:slot.command+slot.response]
		return true
	}
	return false
}
