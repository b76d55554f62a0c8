package compaction

import "github.com/driftless-raft/driftless/raft"

// A Cut says how far a log is compacted. Base is the last entry that was deleted from the log, and Snapshot is the last
// entry that the log's snapshot covers.
type Cut struct{ Base, Snapshot raft.Index }

// A Progress distinguishes a cut that is durable from a cut that the log has only accepted, and that a crash could
// still undo. The zero value is ready to use.
type Progress struct {
	durable, written Cut
	// write is the number of a write to the log. Once that write is durable, so is the cut in written.
	write uint64
}

// Update returns the latest cut that is known to be durable. Its arguments are the log's present cut, the number of the
// log's last write, and the number of its last durable write.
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
