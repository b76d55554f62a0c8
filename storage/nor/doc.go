// Package nor keeps a Raft store in NOR flash, for microcontrollers: without a heap, in
// memory that the program declares, over any flash of the shape of TinyGo's block devices.
// docs/internals/nor.md in the repository says what is assumed of a flash, and what power failures,
// corruption and wear lead to.
//
//	var (
//		log     nor.Log
//		sectors [16]nor.Sector
//		entries [256]nor.Address
//		…
//	)
//
//	refusal := log.Open(device, &nor.Memory{Sectors: sectors[:], Entries: entries[:], …})
//	…
//	refusal := node.Start() // of package embedded, with the log as its store
//
// Every write is durable when Write returns. A Log is not safe for concurrent
// use. A call that a correct driver cannot make, such as a write that leaves a
// gap, panics. Flash errors and corrupt contents never do.
//
// # Format
//
// Numbers are little-endian, checksums are CRC-32C, and sizes are in bytes. A sector is:
//
//	0        32                                       size-64  size-32
//	| header | state | relocated records | records … | mark   | header again |
//
// A new sector gets the store's state and, if the log would otherwise take too many sectors, what is still needed of the
// oldest one. Its header is programmed last, and makes it the newest sector. The second header shows that the first is
// complete, and replaces it if it is corrupt. Only then may the oldest sector be erased. The previous sector gets its
// mark, so that the loss of the newest one is noticed. A half-programmed second header may read differently each time,
// so its place counts as blank only if it reads so 16 times, and a sector takes writes only if that header and the mark
// have read back. Of two sectors with one predecessor, that with two valid headers or with writes is the newest.
//
// A record is a header, a body and a commit mark, each in its own blocks. The body is programmed and read back first.
// The header is:
//
//	0  ordinal 4, without gaps     12  index 8
//	4  size of the body 3          20  term 8
//	7  kind 1                      28  checksum of the header and its address (4)
//	8  checksum of the body 4
//
// The kind has 128 added if the record completes a numbered write, and 64 if it was relocated:
//
//	kind                    index                                 term                              body
//	1 sector header         previous sequence 4, its end 4        sequence 4, oldest one needed 4   state
//	2 any other write                                                                               state
//	3 hard state            commit                                term                              vote (a member)
//	4 piece of a snapshot   offset 4, number of the piece 4       number of the image               bytes
//	5 write without effect
//	5 user data, without 128                                                                        bytes
//	6 command               index                                 term                              data
//	7 no-op                 index                                 term
//	8 configuration         index                                 term                              configuration
//
//	state          version 1, member slots 1, sectors 2, cluster 8, member, term 8, vote, commit 8,
//	               snapshot, base 8, base's term 8, last index 8, number of the last write 8
//	snapshot       index 8, term 8, digest 8, size 8, index of its configuration 8, configuration, image 4
//	configuration  a member for each slot, voters 2, outgoing 2, learners 2
//	member         id 4, incarnation 4
//
// An entry that appears again, relocated or repaired, replaces the earlier copy. The pieces of an image become the
// snapshot with the state record that names it. User data belongs to no numbered write, so 0.6.0 skips it.
//
// A commit mark is a block whose first byte is zero. A write counts only once its mark follows it, so no acknowledged
// record can be half programmed. Restarts may disagree about a half-programmed mark. That is harmless: the write was not
// acknowledged, and each restart first begins a new sector, which records where the previous one ends.
//
// # Design
//
//   - All writes are records of one sequence, so a power failure leaves a prefix, and all sectors wear alike.
//   - Each start begins a new sector, because reading can't tell whether the bits after the last record are erased.
//   - The oldest sector is relocated as a whole before the new one counts, so repeated failures need no more sectors.
//   - Truncations, compactions and snapshots are rare, so they write the whole state and share one reader.
//   - RAM holds only the positions of entries. Their terms, kinds and sizes are read from the flash.
//
// # Compatibility
//
// Stable: programs that use this package keep working in every later release.
package nor
