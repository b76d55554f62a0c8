package nor

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
)

const (
	// The log reads every released format version and writes the newest. Each
	// state record carries its version.
	oldestVersion = 1
	newestVersion = 1

	configurationBytes = 6 + 8*raft.MaxMembers
	stateBytes         = 120 + configurationBytes
)

// contents is the log's metadata: everything except entries and snapshot
// bytes.
type contents struct {
	stored raft.Stored
	image  uint32 // the number of the current snapshot's image
}

// A codec encodes or decodes, so that one field list serves both directions.
type codec struct {
	bytes   []byte
	reading bool
}

func (c *codec) u64(v *uint64) {
	if c.reading {
		*v = binary.LittleEndian.Uint64(c.bytes)
	} else {
		binary.LittleEndian.PutUint64(c.bytes, *v)
	}
	c.bytes = c.bytes[8:]
}

func (c *codec) u32(v *uint32) {
	if c.reading {
		*v = binary.LittleEndian.Uint32(c.bytes)
	} else {
		binary.LittleEndian.PutUint32(c.bytes, *v)
	}
	c.bytes = c.bytes[4:]
}

func (c *codec) slots(v *raft.MemberSet) {
	if c.reading {
		*v = raft.MemberSet(binary.LittleEndian.Uint16(c.bytes))
	} else {
		binary.LittleEndian.PutUint16(c.bytes, uint16(*v))
	}
	c.bytes = c.bytes[2:]
}

func (c *codec) member(m *raft.Member) {
	c.u32((*uint32)(&m.ID))
	c.u32(&m.Incarnation)
}

func (c *codec) configuration(v *raft.Configuration) {
	for i := range v.Members {
		c.member(&v.Members[i])
	}
	c.slots(&v.Voters)
	c.slots(&v.Outgoing)
	c.slots(&v.Learners)
}

func (c *codec) contents(v *contents) {
	c.u64(&v.stored.Identity.Cluster)
	c.member(&v.stored.Identity.Self)
	c.u64((*uint64)(&v.stored.HardState.Term))
	c.member(&v.stored.HardState.Vote)
	c.u64((*uint64)(&v.stored.HardState.Commit))
	s := &v.stored.Snapshot
	c.u64((*uint64)(&s.Index))
	c.u64((*uint64)(&s.Term))
	c.u64(&s.Digest)
	c.u64(&s.Size)
	c.u64((*uint64)(&s.ConfigurationIndex))
	c.configuration(&s.Configuration)
	c.u32(&v.image)
	c.u64((*uint64)(&v.stored.Base))
	c.u64((*uint64)(&v.stored.BaseTerm))
	c.u64((*uint64)(&v.stored.Last))
	c.u64(&v.stored.Written)
}

// format returns a state record's first word: the version, and the sizes that
// must not change while the flash holds a log.
func (l *Log) format() uint32 {
	return newestVersion | raft.MaxMembers<<8 | uint32(len(l.memory.Sectors))<<16
}

// supports reports whether this program can read a format.
func (l *Log) supports(format uint32) bool {
	version := format & 0xff
	return oldestVersion <= version && version <= newestVersion && format>>8 == l.format()>>8
}

// save writes the contents into l.state.
func (l *Log) save() {
	c := codec{bytes: l.state[:]}
	format := l.format()
	c.u32(&format)
	c.contents(&l.contents)
}

// restore reads the contents from a record's body, and reports why it can't.
func (l *Log) restore(at uint32, h *header) Reason {
	if h.size != stateBytes {
		return OtherFormat
	}
	if !l.readBody(at, h, 0, l.state[:]) {
		return RecordLost
	}
	c := codec{bytes: l.state[:], reading: true}
	format := uint32(0)
	c.u32(&format)
	if !l.supports(format) {
		return OtherFormat
	}
	before := l.image
	c.contents(&l.contents)
	if l.image != before {
		l.promote()
	}
	if l.stored.Last < l.stored.Base || l.stored.Last>>63 != 0 || uint64(l.stored.Last-l.stored.Base) > uint64(len(l.memory.Entries)) || l.stored.Snapshot.Size > uint64(l.memory.SnapshotBytes) {
		return TooLittleMemory
	}
	return Opened
}
