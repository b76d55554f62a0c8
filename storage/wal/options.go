package wal

// Options configure a [Log] when it is opened. A field that is zero selects the default.
type Options struct {
	// Entries is the maximum number of entries in the log. The default is 1,048,576.
	//
	// If the log already holds more entries when it is opened, it accepts this many in addition until it is opened
	// again, because it can't be compacted before a leader has written to it.
	Entries uint32
	// Bytes is the maximum total size of the entries' data. The default is 1 GiB. If the log already holds more data
	// when it is opened, the limit is raised in the same way as for Entries.
	Bytes uint32
	// SegmentBytes is the size of a segment file, whose disk space is reserved before the segment is used. It must be a
	// multiple of 64 KiB, and at most 1 GiB. The default is 64 MiB. An entry must fit into one segment together with
	// two batch headers, which [Log.Room] takes into account.
	SegmentBytes uint32
	// BatchBytes is the approximate limit on the entry data that one sync makes durable. The default is 1 MiB.
	BatchBytes uint32
	// CacheBytes is the approximate size of the in-memory cache of recent entry data. Data that is not yet durable
	// stays in memory regardless of this limit. The default is 16 MiB.
	CacheBytes uint32
	// BlockBytes is the size of the unit that the disk may corrupt at once, for example in a torn write. It must be a
	// power of two from 512 to 8,192. The default is 4,096. An existing log keeps the block size that it was created
	// with.
	BlockBytes uint32
	// Salt distinguishes the blocks of this log from stale or misdirected blocks of other logs. Set it to a random
	// number, because the package has no source of randomness. An existing log keeps the salt that it was created with.
	Salt uint64
	// SnapshotLater makes [Open] skip reading the snapshot to verify its digest. The digest is then verified only when
	// [Log.Chunk] has read the snapshot from start to end. By default, Open reads the whole snapshot.
	SnapshotLater bool
}

const segmentUnit = 64 << 10

// check fills in the defaults.
func (o *Options) check() error {
	for _, d := range []struct {
		option *uint32
		value  uint32
	}{
		{&o.Entries, 1 << 20},
		{&o.Bytes, 1 << 30},
		{&o.SegmentBytes, 64 << 20},
		{&o.BatchBytes, 1 << 20},
		{&o.CacheBytes, 16 << 20},
		{&o.BlockBytes, 4096},
	} {
		if *d.option == 0 {
			*d.option = d.value
		}
	}
	switch {
	case o.SegmentBytes%segmentUnit != 0 || o.SegmentBytes > 1<<30:
		return &OptionsError{"SegmentBytes", uint64(o.SegmentBytes), "a multiple of 65,536 up to 1 GiB"}
	case o.BlockBytes&(o.BlockBytes-1) != 0 || o.BlockBytes < blockBytesMin || o.BlockBytes > blockBytesMax:
		return &OptionsError{"BlockBytes", uint64(o.BlockBytes), "a power of two from 512 to 8,192"}
	}
	return nil
}
