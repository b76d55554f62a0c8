// Package trace reads and writes the formats of recorded runs: see docs/internals/trace.md.
//
// A [Tape] is the choices of a whole simulation, and can be shrunk. A [Journal] is
// one node's inputs, in segments that each begin with a copy of the node's state. A
// trace is a stream of [Event] values, derived from either: what a viewer reads.
//
// # Blocks
//
// Tapes and journals begin with "DRFTTAPE" or "DRFTJRNL", followed by blocks:
//
//	4 bytes  length of the contents, little-endian, at most 1 MiB
//	1 byte   kind, an ASCII letter
//	contents
//	4 bytes  CRC-32C of all of the above, little-endian
//
// A number is an unsigned LEB128 varint, and a text is a number and that many bytes. The first block, H, has lines of a
// name, a blank and a value. Its first line is the version of the format; a newer version or an unknown name is refused.
// The last block, E, counts the choices, actions or inputs. A tape without it is truncated. A journal without it is
// replayed as far as it goes.
//
// # Tapes
//
// The header has core, tool, seed, hash, rule, what, and "option NAME=VALUE" for every option that is not zero.
//
//	C  choices: numbers
//	A  actions: the texts kind and message; the numbers server, from, at, value, term, index and last;
//	   the number of choices, and the choices
//
// A shrunk tape has an [Action] for each event, with the choices drawn in it. So removing an event does not change the
// meaning of later choices.
//
// # Journals
//
// The header has core, tool, and members: the number of member slots, which tells a server from a board.
//
//	S  a segment: 1 if the node continues from the segment before, 0 if it has just started;
//	   then its state, as pairs of a field and a value
//	I  inputs, each: nanoseconds since the one before (the first of a segment: since 0, modulo 2⁶⁴),
//	   the input, and 8 bytes of CRC-64 (ISO) of the effects
//
// A field is its number in raft.Node.Fields, plus 256 times the element. Numbers never change their meaning, so journals
// survive a renamed or moved field. Unknown fields are ignored, and missing ones are zero. Package record has the
// encoding of inputs and effects. Version 1, of release 0.6.0, has copies of a node's memory instead of fields, which
// oldlayout.go translates.
//
// # Compatibility
//
// The project's own: programs that use this package keep working, but build nothing new on it.
package trace
