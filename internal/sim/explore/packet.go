package explore

import (
	"fmt"
	"strings"

	"github.com/driftless-raft/driftless/raft"
)

// A packet is a message and its payload.
type packet struct {
	message  raft.Message
	count    uint32 // the number of entries
	_        uint32
	entries  [logMax]storedEntry
	snapshot storedSnapshot
	chunk    [snapshotBytes]byte
	_        uint32
}

// packets interns all packets seen so far.
type packets struct {
	known      interner
	route      slab[packetSummary]
	scratch    packet
	keepStamps bool // set by tests, to leave Message.Stamp unnormalized
}

// A packetSummary caches the frequently used properties of a packet.
type packetSummary struct {
	from, to uint8 // the sender and the receiver, counted from 0
	sticky   bool  // the packet is a vote or pre-vote request that a server may refuse to protect its leader
}

// pack interns a message and its payload, and returns the packet's ID. It clears Message.After, which matters only to
// the sender.
func (p *packets) pack(m *raft.Message, payload *raft.Payload) uint32 {
	s := &p.scratch
	*s = packet{message: *m}
	s.message.After = 0
	if !p.keepStamps {
		normalizeStamp(&s.message)
	}
	if payload != nil {
		s.count = uint32(len(payload.Entries))
		for i := range payload.Entries {
			s.entries[i] = storedEntryOf(&payload.Entries[i])
		}
		if payload.Snapshot != nil {
			s.snapshot = storedSnapshotOf(payload.Snapshot)
			copy(s.chunk[:], payload.Chunk)
		}
	}
	return p.add()
}

// normalizeStamp replaces Message.Stamp, the start time of a heartbeat round, by the round's number, so that messages
// do not differ only in absolute times. A later round never starts earlier, so stamps keep their order.
func normalizeStamp(m *raft.Message) {
	if m.Stamp != 0 {
		m.Stamp = raft.Instant(m.Round)
	}
}

// add interns the packet in p.scratch, and returns its ID.
func (p *packets) add() uint32 {
	m := &p.scratch.message
	words := wordsOf(&p.scratch)
	for len(words) > 0 && words[len(words)-1] == 0 {
		words = words[:len(words)-1]
	}
	id, fresh := p.known.intern(bytesOf(words))
	if fresh {
		p.route.push(packetSummary{
			from: uint8(m.From.ID - 1), to: uint8(m.To.ID - 1),
			sticky: m.Kind == raft.PreVote || (m.Kind == raft.Vote && !m.Force),
		})
	}
	return id
}

// load returns the packet with the given ID. The result is overwritten by the next call of load or pack.
func (p *packets) load(id uint32) *packet {
	p.scratch = packet{}
	copy(bytesOf(wordsOf(&p.scratch)), p.known.of(id))
	return &p.scratch
}

func (p *packets) routeOf(id uint32) *packetSummary { return p.route.at(int(id - 1)) }

func (p *packets) bytes() uint64 { return p.known.bytes() + p.route.bytes() }

var messageNames = [...]string{
	raft.PreVote: "PreVote", raft.PreVoteReply: "PreVoteReply", raft.Vote: "Vote", raft.VoteReply: "VoteReply",
	raft.Append: "Append", raft.AppendReply: "AppendReply", raft.Heartbeat: "Heartbeat",
	raft.HeartbeatReply: "HeartbeatReply", raft.SnapshotChunk: "SnapshotChunk", raft.SnapshotReply: "SnapshotReply",
	raft.TimeoutNow: "TimeoutNow", raft.ReadIndex: "ReadIndex", raft.ReadIndexReply: "ReadIndexReply",
	raft.FetchEntry: "Fetch", raft.FetchEntryReply: "FetchReply",
}

// describe formats a packet.
func (p *packet) describe() string {
	m := &p.message
	text := fmt.Sprintf("%s of term %d", messageNames[m.Kind], m.Term)
	switch m.Kind {
	case raft.PreVote, raft.Vote:
		text += fmt.Sprintf(", last entry %d of term %d", m.Index, m.LogTerm)
	case raft.PreVoteReply, raft.VoteReply:
		text += map[bool]string{true: ": no", false: ": yes"}[m.Reject]
	case raft.Append:
		text += fmt.Sprintf(", entries %s after %d of term %d, commit %d",
			describeEntries(p.entries[:p.count]), m.Index, m.LogTerm, m.Commit)
	case raft.AppendReply:
		if m.Reject {
			text += fmt.Sprintf(": no at %d, try %d", m.Index, m.Last)
		} else {
			text += fmt.Sprintf(": yes up to %d", m.Index)
		}
	case raft.Heartbeat, raft.HeartbeatReply:
		text += fmt.Sprintf(", round %d, commit %d", m.Round, m.Commit)
	case raft.SnapshotChunk, raft.SnapshotReply:
		text += fmt.Sprintf(", snapshot at %d, offset %d", m.Index, m.Offset)
	}
	return text
}

// describeEntries formats each entry as its term and its contents, for example "[1:no-op 1:a]".
func describeEntries(records []storedEntry) string {
	var text strings.Builder
	text.WriteString("[")
	for i := range records {
		r := &records[i]
		if i > 0 {
			text.WriteString(" ")
		}
		switch r.kind {
		case raft.Command:
			fmt.Fprintf(&text, "%d:%c", r.term, 'a'+rune(r.value)-1)
		case raft.NoOp:
			fmt.Fprintf(&text, "%d:no-op", r.term)
		case raft.ConfigurationChange:
			fmt.Fprintf(&text, "%d:%v", r.term, r.configuration)
		}
	}
	return text.String() + "]"
}

// String lists the voters, the outgoing voters and the learners.
func (m membership) String() string {
	text := "voters" + names(m.voters)
	if m.outgoing != 0 {
		text += " outgoing" + names(m.outgoing)
	}
	if m.learners != 0 {
		text += " learners" + names(m.learners)
	}
	return text
}

// names formats the server IDs in a set, each after a space.
func names(set raft.MemberSet) string {
	var text strings.Builder
	for slot := range nodesMax {
		if set>>slot&1 != 0 {
			fmt.Fprintf(&text, " %d", slot+1)
		}
	}
	return text.String()
}
