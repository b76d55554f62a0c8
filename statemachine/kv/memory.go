package kv

const (
	// nodeBytesPerRecord is a record's share of the nodes of its tree, which are about two thirds full.
	nodeBytesPerRecord = 9
	// Leaves have spare bytes, and allocations are rounded up. That adds one byte for so many of the records.
	bytesPerSpare = 8
)

// MemoryBytes estimates how much of the heap the items take, without garbage, events and earlier views. It depends only
// on the items. For small ones that expire, it is about twice [Store.SnapshotBytes].
func (s *Store) MemoryBytes() uint64 {
	v := &s.view
	// A key that expires has two more records of equal length, of which a snapshot holds one.
	records := uint64(v.items) + 2*uint64(v.expiry.count)
	bytes := itemBytes*uint64(v.items) + v.bytes + 2*v.expiry.bytes
	return bytes + bytes/bytesPerSpare + records*nodeBytesPerRecord
}
