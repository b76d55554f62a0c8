package server

import (
	"cmp"
	"math"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// logLimits say how much a server's log may hold, according to [Config.Storage].
//
// The server enforces these limits itself, and opens its log without any, because a limit must never block an election.
// No log can be compacted before a leader has committed an entry of its own term. If full logs kept that entry out, the
// cluster would stay down even after its snapshots had been repaired. So there are two exceptions:
//
//   - One more entry without data always fits, which is all that a new leader needs for itself.
//   - A follower may store a second log's worth until the first entry of its leader's term is committed. The leader may
//     need this follower for its quorum, and the follower may have no way to make room: its snapshots may fail, and a
//     restarted database can't take a snapshot until it knows that all it has applied is committed.
//
// A leader gets no extra room for commands, so a log that stays full grows by only one entry for each election.
type logLimits struct {
	usual   logSize
	relaxed logSize // These limits apply to a follower whose leader has committed nothing yet.
}

// A logSize is a number of entries, and the total size of their data.
type logSize struct{ entries, bytes uint64 }

// defaultLogSize has the defaults that [wal.Options] documents.
var defaultLogSize = logSize{entries: 1 << 20, bytes: 1 << 30}

// newLogLimits returns the limits of a log that held so much when it was opened. A log may already be beyond its usual
// limits then, so the relaxed limits count from what it holds.
func newLogLimits(options *wal.Options, held logSize) logLimits {
	usual := logSize{
		entries: cmp.Or(uint64(options.Entries), defaultLogSize.entries),
		bytes:   cmp.Or(uint64(options.Bytes), defaultLogSize.bytes),
	}
	relaxed := logSize{
		entries: max(held.entries, usual.entries) + usual.entries,
		bytes:   max(held.bytes, usual.bytes) + usual.bytes,
	}
	return logLimits{usual: usual, relaxed: relaxed}
}

// withoutLimits returns options with which only the disk limits the size of a log.
func withoutLimits(options wal.Options) wal.Options {
	options.Entries = math.MaxUint32
	options.Bytes = math.MaxUint32
	return options
}

// logSize returns what the log holds now.
func (r *replica) logSize() logSize {
	var stored raft.Stored
	r.log.Stored(&stored)
	bytes, _ := r.log.Bytes()
	return logSize{entries: uint64(stored.Last - stored.Base), bytes: bytes}
}

// roomWithin returns the room that both the disk and the given limits leave.
func (r *replica) roomWithin(limit logSize) raft.Room {
	room, held := r.log.Room(), r.logSize()
	freeEntries := limit.entries - min(limit.entries, held.entries)
	freeBytes := limit.bytes - min(limit.bytes, held.bytes)
	room.Entries = uint32(min(uint64(room.Entries), max(freeEntries, 1)))
	room.Bytes = uint32(min(uint64(room.Bytes), freeBytes))
	return room
}

// room returns the room within the usual limits. All of the server's own decisions are based on that room.
func (r *replica) room() raft.Room { return r.roomWithin(r.limits.usual) }

// roomForCore returns the room that the core may use now.
func (r *replica) roomForCore() raft.Room {
	if n := r.driver.Node(); n.Role() == raft.Follower && !r.hasCommittedInTerm() {
		return r.roomWithin(r.limits.relaxed)
	}
	return r.room()
}

// isLogFull reports whether the log has no free byte, or no free entry besides the entry that always fits. A log that
// is not full may still have too little room for a command: see [replica.logTakes].
func (r *replica) isLogFull() bool {
	room := r.room()
	return room.Entries <= 1 || room.Bytes == 0
}

// logTakes reports whether the log has room for a number of commands with the given total size. The last
// reservedEntries entries don't count, because the core does not use them for commands.
func (r *replica) logTakes(commands, bytes int) bool {
	room := r.room()
	return int(room.Entries) >= reservedEntries+commands && int(room.Bytes) >= bytes
}
