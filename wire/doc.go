// Package wire encodes Raft's messages for boards and servers. Each message, with its entries or snapshot chunk, is one
// frame.
//
//	0  magic 0xd7          8  cluster                 32  numbers, each 1 to 10 bytes
//	1  version            16  from: id, incarnation       payload
//	2  length, 3 bytes    24  to: id, incarnation         CRC32C of all before, 4 bytes
//	5  kind
//	6  which of ten numbers follow, and five flags, a bit each
//
// Everything is little endian. Numbers that are zero are omitted, and the others are varints, so that a heartbeat takes
// about 45 bytes. The encoding is canonical: a decoded message is encoded as the same bytes.
//
// The entries of an Append or a FetchEntryReply take their index and term from the message. Each starts with one varint for
// its kind and length, followed by its data or configuration. A SnapshotChunk carries the snapshot's metadata and then
// the bytes.
//
// A frame has less than 16 MiB. [Fit] returns the message limits for a network's frame size, such as 256 bytes on a
// radio or a serial line, or 1,500 on Ethernet. Serial lines also need frame delimiters: see [SerialDecoder].
//
// Nothing here allocates, and the package links without a heap.
//
// Stable: programs that use this package keep working in every later release.
package wire
