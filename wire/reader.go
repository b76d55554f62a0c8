package wire

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// Damage says why bytes were refused as a frame. Intact is no damage.
type Damage uint8

// The kinds of damage.
const (
	Intact Damage = iota
	// Truncated: there are fewer bytes than the frame says.
	Truncated
	// WrongMagic: the magic byte is wrong.
	WrongMagic
	// UnknownVersion: the frame is of a later version than this program.
	UnknownVersion
	// WrongChecksum: the bytes are not those that were sent.
	WrongChecksum
	// Malformed: the checksum is right, but the contents are not a valid message.
	Malformed
	// TooLarge: the peer was built for more entries in a message, or for more
	// members, than fit here.
	TooLarge
	// OldCopyCheckFrame: the frame is an [OldCopyCheck] or an [OldCopyCheckReply], which the core does not handle.
	OldCopyCheckFrame
)

// String returns a sentence about the damage.
func (d Damage) String() string {
	switch d {
	case Intact:
		return "the frame is intact"
	case Truncated:
		return "the frame is shorter than it says"
	case WrongMagic:
		return "the bytes are no frame"
	case UnknownVersion:
		return "the frame's format is newer than this program"
	case WrongChecksum:
		return "the frame's checksum is wrong"
	case Malformed:
		return "the frame holds no message"
	case TooLarge:
		return "the frame has more entries or members than fit here"
	case OldCopyCheckFrame:
		return "the frame is about stores, and no message for a core"
	}
	return "unknown damage"
}

// A Frame is a message that was received, with the memory its payload needs beside
// the frame's own bytes.
type Frame struct {
	Message raft.Message
	Payload raft.Payload

	entries       [raft.MaxBatch]raft.Entry
	configuration raft.Configuration
	snapshot      raft.Snapshot
}

// Decode parses a frame. The payload refers to the given bytes and to f, without a copy: reuse neither until
// [raft.Driver.Receive] has returned, or other bytes are stored as the commands. Trailing bytes, such as Ethernet's
// padding, are ignored. After invalid input the Frame's contents are undefined.
func (f *Frame) Decode(from []byte) Damage {
	body, damage := unwrap(from)
	if damage != Intact {
		return damage
	}
	m := &f.Message
	*m = raft.Message{
		Kind: raft.MessageKind(body[5]), Cluster: binary.LittleEndian.Uint64(body[8:]),
		From: member(body[16:]), To: member(body[24:]),
	}
	used := binary.LittleEndian.Uint16(body[6:])
	m.Reject, m.Full, m.Force, m.Probe, m.Configured = used&reject != 0, used&full != 0, used&force != 0, used&probe != 0, used&configured != 0
	r := reader{from: body, at: headBytes}
	for i := range numbers {
		if used>>i&1 == 0 {
			continue
		}
		value := r.number()
		r.require(value != 0 && setNumber(m, i, value))
	}
	r.require(m.Kind >= raft.PreVote && m.Kind <= OldCopyCheckReply && used < flagsEnd)
	f.payload(&r)
	r.require(r.at == len(body))
	if m.Kind > raft.FetchEntryReply {
		r.fail(OldCopyCheckFrame)
	}
	return r.damage
}

// unwrap checks a frame's header and checksum, and returns the frame without the checksum.
func unwrap(from []byte) ([]byte, Damage) {
	switch {
	case len(from) < headBytes+checksumBytes:
		return nil, Truncated
	case from[0] != magic:
		return nil, WrongMagic
	case from[1] < oldestVersion || from[1] > newestVersion:
		return nil, UnknownVersion
	}
	length := lengthOf(from)
	switch {
	case length < headBytes+checksumBytes:
		return nil, Malformed
	case length > len(from):
		return nil, Truncated
	}
	body := from[:length-checksumBytes]
	if statemachine.Checksum(0, body) != binary.LittleEndian.Uint32(from[len(body):]) {
		return nil, WrongChecksum
	}
	return body, Intact
}

// payload reads the message's entries or snapshot chunk.
func (f *Frame) payload(r *reader) {
	m := &f.Message
	f.Payload = raft.Payload{}
	switch m.Kind {
	case raft.Append:
		if m.Last > m.Index {
			f.batch(r, m.Index+1, m.EntryTerm, uint64(m.Last-m.Index))
		}
	case raft.FetchEntryReply:
		f.batch(r, m.Index, m.LogTerm, 1)
	case raft.SnapshotChunk:
		s := &f.snapshot
		s.Index, s.Term = raft.Index(r.number()), raft.Term(r.number())
		s.Digest, s.Size = r.number(), r.number()
		s.ConfigurationIndex = raft.Index(r.number())
		r.configuration(&s.Configuration)
		f.Payload.Snapshot, f.Payload.Chunk = s, r.bytes(uint64(m.Bytes))
	default:
	}
}

// batch reads entries, from an index on, all of one term.
func (f *Frame) batch(r *reader, first raft.Index, term raft.Term, count uint64) {
	if count > raft.MaxBatch {
		r.fail(TooLarge)
		return
	}
	for i := range int(count) {
		head := r.number()
		e := &f.entries[i]
		*e = raft.Entry{Index: first + raft.Index(i), Term: term, Kind: raft.EntryKind(head & (1<<kindBits - 1))}
		size := head >> kindBits
		switch e.Kind {
		case raft.Command:
			e.Data = r.bytes(size)
		case raft.NoOp:
			r.require(size == 0)
		case raft.ConfigurationChange:
			r.require(size == 0 && i == int(count)-1)
			r.configuration(&f.configuration)
			e.Configuration = &f.configuration
		default:
			r.fail(Malformed)
		}
	}
	f.Payload.Entries = f.entries[:count]
}

// A reader decodes a frame's body, and keeps the first error.
type reader struct {
	from   []byte
	at     int
	damage Damage
}

func (r *reader) fail(d Damage) {
	if r.damage == Intact {
		r.damage = d
	}
}

func (r *reader) require(holds bool) {
	if !holds {
		r.fail(Malformed)
	}
}

// bytes returns the next size bytes, or nil.
func (r *reader) bytes(size uint64) []byte {
	if r.damage != Intact || size > uint64(len(r.from)-r.at) {
		r.fail(Malformed)
		return nil
	}
	from := r.at
	r.at += int(size)
	return r.from[from:r.at:r.at]
}

// number reads a varint, which must be in its shortest form.
func (r *reader) number() uint64 {
	value := uint64(0)
	for shift := 0; shift < 64 && r.at < len(r.from); shift += 7 {
		next := r.from[r.at]
		r.at++
		value |= uint64(next&0x7f) << shift
		if next < 0x80 {
			r.require((next != 0 || shift == 0) && (shift < 63 || next == 1))
			return value
		}
	}
	r.fail(Malformed)
	return 0
}

func (r *reader) slots() raft.MemberSet {
	if from := r.bytes(2); from != nil {
		return raft.MemberSet(binary.LittleEndian.Uint16(from))
	}
	return 0
}

func (r *reader) configuration(c *raft.Configuration) {
	*c = raft.Configuration{Voters: r.slots(), Outgoing: r.slots(), Learners: r.slots()}
	taken := r.slots()
	for i := range 16 {
		if taken>>i&1 == 0 {
			continue
		}
		from := r.bytes(memberBytes)
		switch {
		case from == nil:
			return
		case i >= raft.MaxMembers:
			r.fail(TooLarge)
			return
		}
		c.Members[i] = member(from)
		r.require(c.Members[i] != raft.Member{})
	}
}
