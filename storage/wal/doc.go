// Package wal keeps a Raft store in files: a log in segments, snapshots, and a
// file with the identity of its member. docs/internals/wal.md in the repository describes the
// assumptions about disks, and the results of crashes, corruption and a full disk.
//
// A [Log] is a state machine. It has no goroutines, no clock and no randomness, and
// writes no file itself: it submits numbered operations to an [Executor], which
// reports their results by [Log.Complete]. The server's I/O thread, the
// simulated disk of sim/disk and tests are executors of the same operations, so the
// engine that is tested in simulation is the one that runs on a disk. It reads
// through [Files].
//
//	log, report, err := wal.Open(wal.Options{}, files, executor)
//	…
//	refusal := driver.Start(&settings, clock, log, transport)
//	…
//	driver.Propose(entries)
//	log.Flush() // after each call of the driver
//	…
//	log.Complete(number, err) // for each operation that the executor has completed
//	driver.Wake()
//
// Writes that are given while a sync is under way share the next one. When nothing
// was written for a while, [Log.WriteEndMarker] marks the end of the log, so that damage in
// its last batch is not taken for a batch that a crash has torn.
//
// A Log is not safe for concurrent use. A call that a correct driver cannot make,
// such as a write that leaves a gap, panics; nothing that a disk does or holds can.
//
// # Format
//
// Numbers are little-endian, checksums are CRC-32C, and sizes are in bytes. The identity file stands twice in its file, at 0
// and at 8,192:
//
//	0  "DWAM"                 12  cluster 8
//	4  checksum of the rest   20  member
//	8  version 4              28  zero 4
//
// A segment has a fixed size and holds batches from offset 0, followed by zeros. A batch is a header with its records,
// the entries' data (bodies), and the header again, each padded to whole blocks. The header is:
//
//	 0  "DWAL"                            24  number of the segment 4
//	 4  checksum from 8, with records     28  offset of the batch in it 4
//	 8  version 2                         32  size of the batch 4
//	10  log2 of the block size, 9 to 13   36  size of the bodies 4
//	11  zero                              40  checksum of the header before, or 0
//	12  size of header and records 4      44  number of records 4
//	16  salt: the store's random number   48  number of the first write, or of the next 8
//	                                      56  records
//
// Salt, place and the previous checksum keep a misdirected, stale or foreign block from being taken for a header. They
// can't reveal the header of a torn batch, which has all three, or a foreign first header, which sets the salt. So a
// store in which either hides another batch is refused.
//
// A record is one byte for its kind, and then:
//
//	  1  identity    cluster 8, member, snapshot
//	  2  hard state  term 8, vote (a member), commit 8
//	  3  truncate    index 8
//	  4  entries     index of the first 8, count 4, entries
//	  5  snapshot    snapshot
//	  6  compact     index 8, term 8
//	  7  chunk       nothing: its bytes are in a temporary file
//	  8  install     snapshot
//	  9  adopt       snapshot
//	 10  repair      index 8, an entry
//	128  checkpoint  cluster 8, member, hard state 24, snapshot, base 8, base's term 8,
//	                 last index 8, number of the last write 8, end of the segment before 8
//
//	entry          term 8, kind 1, size 4, checksum of the body 4, a configuration if it is one
//	snapshot       index 8, term 8, digest 8, size 8, index of its configuration 8,
//	               configuration, number of its file 8 (0 without bytes)
//	configuration  count 1, that many members, voters 4, outgoing 4, learners 4
//	member         id 4, incarnation 4
//
// Records are numbered consecutively from the header's first write. The first record of each segment is a checkpoint,
// without a number: the store's state before the segment, so that earlier segments can be removed.
//
// A new version must keep the first 16 bytes of a header, and the first 12 bytes and the size of the identity file, so that
// earlier programs recognize and refuse it. One log may hold batches of several versions.
//
// # Design
//
//   - All writes are records of one sequence, so a crash always leaves a prefix.
//   - Segments are preallocated, so [Log.Room] promises only space that exists, and a sync changes no file size.
//   - Headers have their own blocks, so one lost block never takes both copies, or a header and a body. Blocks smaller
//     than the disk's sectors would let a torn batch damage the one before it.
//   - Only one batch is in flight. A second would wait for the same device, and would not prove the first durable.
//   - Nothing durable is overwritten, except a lost copy of a header. Repaired bodies go to the end of the log.
//   - A torn batch is kept if the batch before it is damaged, because it is the only evidence that the latter was
//     durable. The log then continues in the next segment; if it can't, the store is refused.
//   - Files are removed only after a later batch is durable, so losing the last batch never needs a removed file.
//   - A snapshot is verified whenever all of it is read. Otherwise a leader would send a corrupt one for ever.
//   - Received chunks are not durable: that would take a sync for each, and a restart just asks again.
//   - Large files are written back and freed in steps, since the log's syncs would otherwise wait for seconds.
//
// # Compatibility
//
// Stable: programs that use this package keep working in every later release.
package wal
