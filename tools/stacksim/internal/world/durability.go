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

// promises are what a server has told operators or peers that its disk holds.
type promises struct {
	committed, snapshot raft.Index
	// In the latest term, it has given this vote and acknowledged these entries.
	term         raft.Term
	vote         raft.Member
	acknowledged raft.Index
}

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

func (p *promises) areKeptBy(s *raft.Stored) bool {
	inTerm := s.HardState.Term == p.term && s.Last >= p.acknowledged && (p.vote.ID == 0 || s.HardState.Vote == p.vote)
	return s.Snapshot.Index >= p.snapshot && s.Last >= p.committed && (inTerm || s.HardState.Term > p.term)
}

// HasTakenPart reports whether the server has voted or acknowledged an entry since its disk was wiped.
func (m *Machine) HasTakenPart() bool { return m.promised.term != 0 }

// Files returns a copy of the machine's disk, which no fault hits.
func (m *Machine) Files() environment.FileSystem {
	copied := memfs.New(0)
	copied.RollBack(m.Disk.Copy())
	return copied.Mount()
}

// ReadLog returns the log on a disk, with the entries after its snapshot.
func (w *World) ReadLog(disk environment.FileSystem) (stored raft.Stored, entries []raft.Entry, err error) {
	files, err := datadir.ReadLog(environment.Environment{FileSystem: disk}, Directory)
	if err != nil {
		return stored, nil, err
	}
	defer files.Close() //nolint:errcheck // It is only read.
	log, _, err := wal.Open(wal.Options{SegmentBytes: SegmentBytes, Entries: w.Plan.Cluster.LogEntries}, files, files)
	if err != nil {
		return stored, nil, err
	}
	log.Stored(&stored)
	var one [1]raft.Entry
	for index := stored.Snapshot.Index + 1; index <= stored.Last && log.Entries(index, index, 1, one[:]) == 1; index++ {
		one[0].Data = slices.Clone(one[0].Data)
		entries = append(entries, one[0])
	}
	return stored, entries, nil
}

// checkPromises checks a disk that has just lost its power.
func (m *Machine) checkPromises() {
	w, p := m.world, m.promised
	if m.BadData || p == (promises{}) {
		return
	}
	w.Evaluate(result.Durable)
	s, entries, err := w.ReadLog(m.Files())
	if err != nil || !p.areKeptBy(&s) || !w.Model.Holds(uint64(s.Snapshot.Index), entries, uint64(p.committed)) {
		w.Fail(result.Durable, "%s has promised %+v, and a power cut has left %+v, snapshot %d and %d entries (%v)",
			m.Name, p, s.HardState, s.Snapshot.Index, len(entries), err)
	}
}
