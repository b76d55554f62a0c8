package server

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A logOfCore is the log as the core sees it. It applies the [logLimits], and adjusts two of the log's reports for the
// sake of [sourceChoice].
type logOfCore struct {
	*wal.Log

	replica *replica
	first   *firstState
}

// Room implements [raft.Storage]. It reports [sourceChoice.damaged], so that the core stores the missing state.
func (l logOfCore) Room() raft.Room {
	room := l.replica.roomForCore()
	if l.first.choice.damaged != 0 {
		room.Damaged = l.first.choice.damaged
	}
	return room
}

// Stored implements [raft.Storage]. The core calls it when it starts. The log does not record every commit, so Stored
// raises the commit index as far as there is proof. A restarted leader can only save a snapshot of committed entries,
// and without that snapshot it may never commit again, because the rest of its quorum may lack the initial state.
//
//   - An offered choice proves that the entries before it are committed.
//   - A database without a snapshot proves the same for all that it has applied: see [mainLoop.lastApplicable].
func (l logOfCore) Stored(into *raft.Stored) {
	l.Log.Stored(into)
	c := l.first.storedChoice()
	if !c.IsOffered {
		return
	}
	proven := c.index - 1
	if term, kind, _, _ := l.Header(c.index + 1); term == c.term && kind == raft.Command {
		proven = c.index // The leader has held all other commands back until its choice was committed.
	}
	if into.Snapshot.Index == 0 {
		proven = max(proven, min(l.replica.applier.AppliedInDatabase(into.Identity), into.Last))
	}
	into.HardState.Commit = max(into.HardState.Commit, proven)
}
