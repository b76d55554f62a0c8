package server

import (
	"errors"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

const (
	// damagePauseMax is the longest wait before a damaged snapshot is replaced. It is also the wait before that
	// snapshot is read again, because a read error may pass, and the disk may have no space for a new snapshot.
	damagePauseMax = 5 * time.Minute
	// damageMemory is the time within which further damage counts as the same fault of the disk.
	damageMemory = time.Hour
)

var errSnapshotDamaged = errors.New("the snapshot is damaged, and a new one must cover a later entry: write something, and try again")

// A snapshotDamage decides when a running server replaces a snapshot that is corrupt, unreadable or lost.
//
// The server does not stop, because its state machine still has all that the snapshot had, and may be the last copy.
// It saves a new snapshot at once. If that is damaged too, each further attempt waits twice as long, so that a bad
// disk does not keep the server saving and sending snapshots.
type snapshotDamage struct {
	index    raft.Index // This is the index of the damaged snapshot, or 0 once a newer snapshot is durable.
	foundAt  time.Time
	pause    time.Duration // The replacement begins this long after foundAt.
	rereadAt time.Time     // The damaged snapshot is not sent before this time.

	isReplacing bool // The core is being given the replacement: see [replica.roomForCore].
}

// note records that the snapshot at an index is damaged. The same damage may be noted any number of times.
func (d *snapshotDamage) note(index raft.Index, now time.Time) {
	if index == d.index {
		return
	}
	pause := time.Duration(0)
	if now.Sub(d.foundAt) < damageMemory {
		pause = min(max(2*d.pause, time.Second), damagePauseMax)
	}
	*d = snapshotDamage{index: index, foundAt: now, pause: pause}
}

func (d *snapshotDamage) isReplacementDue(now time.Time) bool {
	return d.index != 0 && now.Sub(d.foundAt) >= d.pause
}

// snapshotIndex returns the index of the log's present snapshot, or 0.
func (r *replica) snapshotIndex() raft.Index {
	var stored raft.Stored
	r.log.Stored(&stored)
	return stored.Snapshot.Index
}

// reportDamagedSnapshot lists the present snapshot as a problem, and has it replaced.
func (r *replica) reportDamagedSnapshot(file, reason string) {
	r.damage.note(r.snapshotIndex(), r.now)
	r.config.problems.Set(problems.DamagedSnapshot, "", file, reason)
}

// Chunk implements [raft.Storage]. Damage yields no bytes, so the core sends nothing, and asks again later.
func (l logOfCore) Chunk(offset uint64, length uint32) []byte {
	r := l.replica
	if r.now.Before(r.damage.rereadAt) && r.damage.index == r.snapshotIndex() {
		return nil
	}
	chunk, damage := l.TryChunk(offset, length)
	if damage != nil {
		r.reportDamagedSnapshot(damage.File.String(), "found "+damage.Found)
		r.damage.rereadAt = r.now.Add(damagePauseMax)
	}
	return chunk
}

// followDamage ends the problem of a damaged snapshot once a newer snapshot is durable. The core accepts only a
// snapshot with a higher index, so until then a leader whose log ends at the damaged snapshot appends an empty command.
func (s *snapshotTask) followDamage() {
	switch {
	case s.damage.index == 0:
	case s.updateCompaction().Snapshot > s.damage.index:
		s.damage.index = 0
		s.config.problems.Clear(problems.DamagedSnapshot, "")
	case s.stored.Last == s.damage.index && s.driver.Node().Role() == raft.Leader:
		s.entries[0] = raft.Entry{}
		s.driver.Propose(s.entries[:1]) // After a refusal, the next turn tries again.
	}
}
