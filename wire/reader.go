package wire

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// Damage is the result of [Frame.Decode]. It says why the bytes are not a message for the Raft core, or is [Intact] if
// they are.
type Damage uint8

// These are the results of [Frame.Decode].
const (
	// Intact means that the frame holds a valid message.
	Intact Damage = iota
	// Truncated means that there are fewer bytes than the frame's header declares, or than any frame has.
	Truncated
	// WrongMagic means that the first byte is not the magic byte with which every frame starts.
	WrongMagic
	// UnknownVersion means that the frame has a format version that this release can't read.
	UnknownVersion
	// WrongChecksum means that the frame was corrupted in transit.
	WrongChecksum
	// Malformed means that the frame declares an impossible length, or that its checksum is right but its contents are
	// not a valid message.
	Malformed
	// TooLarge means that the message has more entries than [raft.MaxBatch] or more members than [raft.MaxMembers],
	// because the sender was built with larger limits.
	TooLarge
	// OldCopyCheckFrame means that the frame is a valid [OldCopyCheck] or [OldCopyCheckReply]. [Frame.Message] holds
	// the message, which must not be passed to the Raft core.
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

// A Frame holds a decoded message, together with the memory that its payload needs in addition to the received bytes.
// The zero value is ready for [Frame.Decode], and one Frame can be reused for every message. A Frame is not safe for
// concurrent use.
type Frame struct {
	// Message is the message that was decoded last.
	Message raft.Message
	// Payload holds the message's entries or snapshot chunk, if it has any.
	Payload raft.Payload

	entries       [raft.MaxBatch]raft.Entry
	configuration raft.Configuration
	snapshot      raft.Snapshot
}

// Decode parses the frame at the start of from into f, and returns [Intact] on success. It ignores trailing bytes, such
// as Ethernet padding. After any result other than Intact or [OldCopyCheckFrame], the contents of f are undefined.
//
// Decode does not copy the payload, which refers both to from and to f. Reuse neither until [raft.Driver.Receive] has
// returned, or the wrong bytes will be stored as commands.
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
