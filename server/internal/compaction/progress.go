package compaction

import "github.com/driftless-raft/driftless/raft"

// A Cut is the last entry that was cut from a log, and the last one in its snapshot.
type Cut struct{ Base, Snapshot raft.Index }

// A Progress tells a cut that is durable from one that the log has only accepted.
type Progress struct {
	durable, written Cut
	write            uint64 // the number of a write with which written is durable
}

// Update takes in the log's cut, and the numbers of its last write and its last durable one. It returns the durable
// cut.
func (p *Progress) Update(now Cut, written, durable uint64) Cut {
	if durable >= p.write {
		p.durable = p.written
	}
	if now != p.written {
		p.written, p.write = now, written
	}
	if durable >= p.write {
		p.durable = now
	}
	return p.durable
}
