// Package trace reads and writes recordings of simulator runs and of individual nodes. See internal/trace/README.md
// for how to use them. There are three formats:
//
//   - A [Tape] records the choices made in a whole simulation. A tape can be shrunk to a shorter run.
//   - A [Journal] records the inputs of one node, in segments that each begin with a copy of the node's state.
//   - A trace file is a stream of [Event] values for a viewer to display. It is derived from a tape or a journal,
//     and is unrelated to OpenTelemetry traces.
//
// # Blocks
//
// A tape begins with "DRFTTAPE" and a journal with "DRFTJRNL". The rest of the file is a sequence of blocks:
//
//	4 bytes  length of the contents, little-endian, at most 1 MiB
//	1 byte   kind, an ASCII letter
//	contents
//	4 bytes  CRC-32C of all of the above, little-endian
//
// A number is encoded as an unsigned LEB128 varint. A text is encoded as its length, followed by that many bytes.
//
// The first block, H, is the header. Each of its lines consists of a name, a space and a value, and the first line
// gives the format version. A reader rejects a newer version or an unknown name.
//
// The last block, E, holds the number of choices, actions or inputs. A tape without an E block is considered
// truncated, whereas a journal without an E block is replayed as far as it goes.
//
// # Tapes
//
// The header of a tape has the lines "core", "tool", "seed", "hash", "rule" and "what", and a line "option
// NAME=VALUE" for every option that is not zero. These kinds of block follow:
//
//	C  choices: numbers
//	A  actions: the texts kind and message; the numbers server, from, at, value, term, index and last;
//	   the number of choices, and the choices
//
// A shrunk tape has one [Action] per event, which holds the choices made during that event. Removing an event
// therefore does not change the meaning of later choices.
//
// # Journals
//
// The header of a journal has the lines "core", "tool" and "members". The value of "members" is the number of member
// slots, which distinguishes a server from a board. These kinds of block follow:
//
//	S  a segment: 1 if the node continues from the segment before, 0 if it has just started;
//	   then its state, as pairs of a field and a value
//	I  inputs, each: nanoseconds since the one before (the first of a segment: since 0, modulo 2⁶⁴),
//	   the input, and 8 bytes of CRC-64 (ISO) of the effects
//
// A field is identified by its number in raft.Node.Fields, plus 256 times the index of the element. Field numbers
// never change their meaning, so journals stay readable when a field is renamed or moved. Unknown fields are
// ignored, and missing fields are zero. Package record defines the encoding of inputs and effects.
//
// Format version 1, which release 0.6.0 wrote, contains copies of a node's memory instead of fields. The code in
// oldlayout.go translates those copies.
package trace
