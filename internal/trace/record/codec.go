package record

import "github.com/driftless-raft/driftless/raft"

// A codec encodes or decodes the fields of a value, so one list of fields serves both directions.
type codec struct {
	into    []byte // being written, within its capacity
	from    []byte // being read
	reading bool
	bad     bool // the output overflowed, or the input was invalid
	members int  // raft.MaxMembers of the build that recorded
	bits    uint32
}

func number[T ~uint8 | ~uint16 | ~uint32 | ~uint64](c *codec, field *T) {
	if !c.reading {
		c.put(uint64(*field))
		return
	}
	n := c.next()
	*field = T(n)
	if uint64(*field) != n {
		c.bad = true
	}
}

// put writes a number, seven bits a byte, the lowest first.
func (c *codec) put(n uint64) {
	for ; n > 0x7f; n >>= 7 {
		c.putByte(byte(n) | 0x80)
	}
	c.putByte(byte(n))
}

func (c *codec) putByte(b byte) {
	if len(c.into) == cap(c.into) {
		c.bad = true
		return
	}
	c.into = c.into[:len(c.into)+1]
	c.into[len(c.into)-1] = b
}

// next reads a number, 0 if there is none.
func (c *codec) next() uint64 {
	n := uint64(0)
	for shift := 0; shift < 64 && len(c.from) > 0; shift += 7 {
		b := c.from[0]
		c.from = c.from[1:]
		n |= uint64(b&0x7f) << shift
		if b < 0x80 {
			c.bad = c.bad || shift == 63 && b > 1
			return n
		}
	}
	c.bad, c.from = true, nil
	return 0
}

// flags codes booleans as one number.
func (c *codec) flags(flags [8]*bool) {
	c.bits = 0
	if c.reading {
		number(c, &c.bits)
	}
	for i, f := range flags {
		switch {
		case f == nil:
		case c.reading:
			*f = c.bits>>i&1 != 0
		case *f:
			c.bits |= 1 << i
		}
	}
	if !c.reading {
		number(c, &c.bits)
	}
}

func (c *codec) member(m *raft.Member) {
	number(c, &m.ID)
	number(c, &m.Incarnation)
}

func (c *codec) configuration(k *raft.Configuration) {
	number(c, &k.Voters)
	number(c, &k.Outgoing)
	number(c, &k.Learners)
	if !c.reading {
		c.members = len(k.Members)
	}
	for i := range c.members {
		if i < len(k.Members) {
			c.member(&k.Members[i])
			continue
		}
		var beyond raft.Member
		c.member(&beyond)
		c.bad = c.bad || beyond != raft.Member{}
	}
}

func (c *codec) snapshot(s *raft.Snapshot) {
	number(c, &s.Index)
	number(c, &s.ConfigurationIndex)
	number(c, &s.Term)
	number(c, &s.Digest)
	number(c, &s.Size)
	c.configuration(&s.Configuration)
}

func (c *codec) message(m *raft.Message) {
	number(c, &m.Kind)
	c.flags([8]*bool{&m.Reject, &m.Full, &m.Force, &m.Probe, &m.Configured, &m.Unmeasured})
	number(c, &m.Bytes)
	number(c, &m.Cluster)
	number(c, &m.Round)
	number(c, &m.Offset)
	number(c, &m.After)
	c.member(&m.From)
	c.member(&m.To)
	number(c, &m.Term)
	number(c, &m.LogTerm)
	number(c, &m.EntryTerm)
	number(c, &m.Index)
	number(c, &m.Last)
	number(c, &m.Commit)
	number(c, &m.Stamp)
}

// input codes the fields that an input of its kind uses.
func (c *codec) input(in *raft.Input) {
	number(c, &in.Kind)
	number(c, &in.Room.Entries)
	number(c, &in.Room.Bytes)
	number(c, &in.Room.Damaged)
	number(c, &in.Jitter)
	switch in.Kind {
	case raft.Receive:
		c.message(&in.Message)
		if in.Message.Kind == raft.Append && in.Message.Configured {
			c.configuration(&in.Configuration)
		}
		if in.Message.Kind == raft.SnapshotChunk {
			c.snapshot(&in.Snapshot)
		}
	case raft.Propose:
		number(c, &in.Count)
		number(c, &in.Bytes)
	case raft.Change:
		c.configuration(&in.Configuration)
	case raft.Transfer, raft.PeerLost:
		c.member(&in.Peer)
	case raft.PeersUnfit:
		number(c, &in.Unfit)
	case raft.Read:
		number(c, &in.Mode)
	case raft.Failed:
		number(c, &in.Code)
	case raft.Persisted:
		number(c, &in.Number)
	case raft.EntriesSent:
		c.member(&in.Peer)
		number(c, &in.Index)
		number(c, &in.Bytes)
	case raft.Compact:
		number(c, &in.Index)
		c.snapshot(&in.Snapshot)
	case raft.SnapshotChecked:
		c.flags([8]*bool{&in.Intact})
		c.snapshot(&in.Snapshot)
	case raft.Tick:
	}
}

// effects codes all effects of a step. Recordings hold hashes of this encoding, so a new field
// must be omitted when it is zero.
func (c *codec) effects(out *raft.Effects) {
	number(c, &out.Refusal.Code)
	number(c, &out.Refusal.Node)
	number(c, &out.Refusal.Index)
	number(c, &out.Truncate)
	number(c, &out.AppendFirst)
	number(c, &out.AppendLast)
	number(c, &out.CompactIndex)
	number(c, &out.Point.Index)
	number(c, &out.Refusal.Term)
	number(c, &out.CompactTerm)
	number(c, &out.Point.Term)
	number(c, &out.FirstWrite)
	number(c, &out.Point.Round)
	c.flags([8]*bool{&out.SaveHardState, &out.StoreChunk, &out.Check, &out.Repair, &out.WantSnapshot, &out.JitterUsed, &out.Point.Asked})
	number(c, &out.AppendKind)
	number(c, &out.SaveSnapshot)
	number(c, &out.Point.Mode)
	for i := range out.Messages[:out.Count] {
		c.message(&out.Messages[i])
	}
}
