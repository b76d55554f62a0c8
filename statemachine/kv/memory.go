package kv

const (
	// nodeBytesPerRecord is a record's share of the nodes of its tree, which are about two thirds full.
	nodeBytesPerRecord = 9
	// bytesPerSpare is the number of record bytes for which one extra byte is counted, because leaves have spare
	// capacity and allocations are rounded up.
	bytesPerSpare = 8
)

// MemoryBytes estimates how many bytes of heap the items take, not counting garbage, retained events and earlier views.
// The estimate depends only on the items, so it is the same on all servers. For small items with a TTL, it is about
// twice [Store.SnapshotBytes].
func (s *Store) MemoryBytes() uint64 {
	v := &s.view
	// A key with a TTL has two more records of equal length, one in each tree of the expiry. A snapshot holds only one
	// of them.
	records := uint64(v.items) + 2*uint64(v.expiry.count)
	bytes := itemBytes*uint64(v.items) + v.bytes + 2*v.expiry.bytes
	return bytes + bytes/bytesPerSpare + records*nodeBytesPerRecord
}
