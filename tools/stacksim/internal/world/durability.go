package world

import (
	"slices"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// promises records what a server has reported as durable to operators or peers. Its disk must hold all of it after a power cut.
type promises struct {
	committed, snapshot raft.Index
	// term is the latest term in which the server granted a vote or acknowledged entries. vote and acknowledged refer to that term.
	term         raft.Term
	vote         raft.Member
	acknowledged raft.Index
}

// note records the vote or the acknowledgement in a message that the server is about to send.
func (p *promises) note(m *raft.Message) {
	if m.Reject || m.Kind != raft.VoteReply && m.Kind != raft.AppendReply || m.Term < p.term {
		return
	}
	if m.Term > p.term {
		p.term, p.vote, p.acknowledged = m.Term, raft.Member{}, 0
	}
	if m.Kind == raft.VoteReply {
		p.vote = m.To
	} else {
		p.acknowledged = max(p.acknowledged, m.Index)
	}
}

// areKeptBy reports whether the stored state contains everything that was promised. A later term voids the vote and the
// acknowledgements, because a new leader may overwrite uncommitted entries.
func (p *promises) areKeptBy(s *raft.Stored) bool {
	inTerm := s.HardState.Term == p.term && s.Last >= p.acknowledged && (p.vote.ID == 0 || s.HardState.Vote == p.vote)
	return s.Snapshot.Index >= p.snapshot && s.Last >= p.committed && (inTerm || s.HardState.Term > p.term)
}

// HasVotedOrAcked reports whether the server has voted or acknowledged an entry since its disk was wiped.
func (m *Machine) HasVotedOrAcked() bool { return m.promised.term != 0 }

// Files returns a copy of the machine's disk. The copy is not subject to injected faults.
func (m *Machine) Files() environment.FileSystem {
	copied := memfs.New(0)
	copied.RollBack(m.Disk.Copy())
	return copied.Mount()
}

// ReadLog opens the Raft log on a disk, and returns its stored state and the entries after its snapshot.
func (w *World) ReadLog(disk environment.FileSystem) (stored raft.Stored, entries []raft.Entry, err error) {
	files, err := datadir.ReadLog(environment.Environment{FileSystem: disk}, Directory)
	if err != nil {
		return stored, nil, err
	}
	defer files.Close() //nolint:errcheck // The log is only read, so a failed Close loses nothing.
	log, _, err := wal.Open(wal.Options{SegmentBytes: SegmentBytes, Entries: w.Plan.Cluster.LogEntries}, files, files)
	if err != nil {
		return stored, nil, err
	}
	log.Stored(&stored)
	var buffer [1]raft.Entry
	for index := stored.Snapshot.Index + 1; index <= stored.Last && log.Entries(index, index, 1, buffer[:]) == 1; index++ {
		buffer[0].Data = slices.Clone(buffer[0].Data)
		entries = append(entries, buffer[0])
	}
	return stored, entries, nil
}

// checkPromises checks that, after a power cut, the disk still holds everything that the server reported as durable. The check is
// skipped if a fault has deliberately made the data invalid.
func (m *Machine) checkPromises() {
	w, p := m.world, m.promised
	if m.BadData || p == (promises{}) {
		return
	}
	w.Evaluate(result.Durable)
	s, entries, err := w.ReadLog(m.Files())
	if err != nil || !p.areKeptBy(&s) || !w.Model.ContainsApplied(uint64(s.Snapshot.Index), entries, uint64(p.committed)) {
		w.Fail(result.Durable, "%s has promised %+v, and a power cut has left %+v, snapshot %d and %d entries (%v)",
			m.Name, p, s.HardState, s.Snapshot.Index, len(entries), err)
	}
}
