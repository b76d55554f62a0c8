package script

import "github.com/driftless-raft/driftless/raft"

const (
	flightMax        = 24 // messages in flight
	packetEntriesMax = 8  // entries in a message
	idMax            = 31
)

// A packet is a message in flight, with a copy of its payload.
type packet struct {
	raft.Message
	entries [packetEntriesMax]packetEntry
	// snapshot describes the snapshot of a chunk. In a packet with entries, its Configuration holds the last entry's
	// configuration instead.
	snapshot raft.Snapshot
	chunk    [chunkBytes]byte
}

// A packetEntry is an entry without index and term, which are in the message.
type packetEntry struct {
	kind raft.EntryKind
	size uint8
	data [commandBytesMax]byte
}

// A network holds the messages in flight.
type network struct {
	packets [flightMax]packet
	used    [flightMax]bool
	flight  packetList
	taken   packetList // taken is the result of the last call of take.
}

// A packetList is a sequence of packets.
type packetList struct {
	slots [flightMax]uint8
	count int
}

func (o *packetList) add(slot uint8) {
	o.slots[o.count] = slot
	o.count++
}

func (o *packetList) list() []uint8 { return o.slots[:o.count] }

// ids is a set of servers, a bit for each id.
type ids uint32

const anyServer ids = 1<<32 - 1

func only(id raft.ID) ids             { return 1 << id }
func (s ids) contains(i raft.ID) bool { return s>>i&1 != 0 }

// A filter selects messages by sender, receiver and kind.
type filter struct {
	from, to ids
	kinds    kinds
}

// kinds is a set of kinds of messages, a bit for each.
type kinds uint32

const (
	anyKind  kinds = 1<<32 - 1
	requests kinds = 1<<raft.PreVote | 1<<raft.Vote
	replies  kinds = 1<<raft.PreVoteReply | 1<<raft.VoteReply
)

func (r filter) matches(m *raft.Message) bool {
	return r.from.contains(m.From.ID) && r.to.contains(m.To.ID) && r.kinds>>m.Kind&1 != 0
}

// Send implements [raft.Transport]: it puts a message in flight.
func (s *server) Send(m *raft.Message, payload *raft.Payload) {
	if len(payload.Entries) > packetEntriesMax || len(payload.Chunk) > chunkBytes {
		s.cluster.fail("a message carries too much", "")
		return
	}
	to := s.cluster.newPacket()
	if to == nil {
		return
	}
	to.Message = *m
	for i := range payload.Entries {
		e, c := &payload.Entries[i], &to.entries[i]
		c.kind, c.size = e.Kind, uint8(copy(c.data[:], e.Data))
		if e.Configuration != nil {
			to.snapshot.Configuration = *e.Configuration
		}
	}
	if payload.Snapshot != nil {
		to.snapshot = *payload.Snapshot
		copy(to.chunk[:], payload.Chunk)
	}
}

// newPacket puts one more packet in flight, last, for the caller to fill; nil if
// there are too many.
func (mc *manualCluster) newPacket() *packet {
	for slot := range mc.used {
		if !mc.used[slot] {
			mc.used[slot] = true
			mc.flight.add(uint8(slot))
			return &mc.packets[slot]
		}
	}
	mc.fail("too many messages are in flight", "")
	return nil
}

// unpack makes the payload that travels with a packet, valid until the next call.
func (mc *manualCluster) unpack(p *packet) *raft.Payload {
	mc.payload = raft.Payload{}
	switch p.Kind {
	case raft.Append:
		mc.payload.Entries = mc.unpackEntries(p, int(p.Last-p.Index), p.Index+1, p.EntryTerm)
	case raft.FetchEntryReply:
		mc.payload.Entries = mc.unpackEntries(p, 1, p.Index, p.LogTerm)
	case raft.SnapshotChunk:
		mc.payload.Snapshot, mc.payload.Chunk = &p.snapshot, p.chunk[:p.Bytes]
	}
	return &mc.payload
}

// unpackEntries makes the entries of a packet, from an index on.
func (mc *manualCluster) unpackEntries(p *packet, count int, first raft.Index, term raft.Term) []raft.Entry {
	for i := range count {
		e, c := &mc.unpacked[i], &p.entries[i]
		*e = raft.Entry{Index: first + raft.Index(i), Term: term, Kind: c.kind, Data: c.data[:c.size]}
		if c.kind == raft.ConfigurationChange {
			e.Configuration = &p.snapshot.Configuration
		}
	}
	return mc.unpacked[:count]
}

// deliverPacket delivers a message, whether or not it is in flight.
func (mc *manualCluster) deliverPacket(p *packet) raft.Refusal {
	s := mc.find(p.To.ID)
	if s == nil || s.down {
		return raft.Refusal{}
	}
	refusal := s.driver.Receive(&p.Message, mc.unpack(p))
	s.applyCommitted()
	return refusal
}

// takeOldest removes the oldest message in flight. The caller must free its slot.
func (mc *manualCluster) takeOldest() uint8 {
	slot := mc.flight.slots[0]
	copy(mc.flight.slots[:], mc.flight.list()[1:])
	mc.flight.count--
	return slot
}

// take removes the matching messages in flight, or only the number-th of them. The caller
// must free their slots. The result is valid until the next call.
func (mc *manualCluster) take(wanted filter, number uint64) []uint8 {
	mc.taken.count = 0
	rest, seen := 0, uint64(0)
	for _, slot := range mc.flight.list() {
		if wanted.matches(&mc.packets[slot].Message) {
			seen++
			if number == 0 || seen == number {
				mc.taken.add(slot)
				continue
			}
		}
		mc.flight.slots[rest] = slot
		rest++
	}
	mc.flight.count = rest
	return mc.taken.list()
}

// free releases a packet's slot.
func (mc *manualCluster) free(slot uint8) { mc.used[slot] = false }

func (mc *manualCluster) freeAll(slots []uint8) {
	for _, slot := range slots {
		mc.free(slot)
	}
}

// deliver delivers matching messages until none is in flight. The rest are lost.
func (mc *manualCluster) deliver(open filter) {
	const roundsMax = 100_000
	for rounds := 0; mc.flight.count > 0 && mc.problem == ""; rounds++ {
		if rounds == roundsMax {
			mc.fail("messages do not come to an end", "")
		}
		slot := mc.takeOldest()
		if p := &mc.packets[slot]; open.matches(&p.Message) {
			mc.deliverPacket(p)
		}
		mc.free(slot)
	}
}
