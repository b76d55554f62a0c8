package cluster

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/network"
)

// deliverCorrupted corrupts a message, as if a checksum had missed the damage, and delivers it to a copy of a node. The
// copy is then discarded, because the only requirement is that no message makes a node panic.
func (c *Cluster) deliverCorrupted(s *Server, packet *network.Packet) {
	c.Coverage[coverage.GarbledMessages]++
	c.copied = *s.Driver.Node()
	in := &c.input
	*in = raft.Input{Kind: raft.Receive, Message: packet.Message, Room: s.Disk.Room()}
	if m := &packet.Message; m.Kind == raft.Append && m.Configured {
		in.Configuration = packet.Configuration
	}
	if packet.Payload.Snapshot != nil {
		in.Snapshot = *packet.Payload.Snapshot
	}
	for range 1 + c.Decisions.Draw(3) {
		corruptField(&c.Decisions, &in.Message)
	}
	c.copied.Step(s.Clock.Now(), in, &c.effects)
}

// corruptField corrupts a randomly chosen field, or pair of flags, of a message.
func corruptField(source *decisions.Source, m *raft.Message) {
	switch source.Draw(13) {
	case 0:
		m.Kind ^= 1 << source.Draw(4)
	case 1:
		m.Term = raft.Term(flip(source, uint64(m.Term)))
	case 2:
		m.Index = raft.Index(flip(source, uint64(m.Index)))
	case 3:
		m.LogTerm = raft.Term(flip(source, uint64(m.LogTerm)))
	case 4:
		m.Last = raft.Index(flip(source, uint64(m.Last)))
	case 5:
		m.EntryTerm = raft.Term(flip(source, uint64(m.EntryTerm)))
	case 6:
		m.Commit = raft.Index(flip(source, uint64(m.Commit)))
	case 7:
		m.Round = flip(source, m.Round)
	case 8:
		m.Stamp = raft.Instant(flip(source, uint64(m.Stamp)))
	case 9:
		m.Offset = flip(source, m.Offset)
	case 10:
		m.From.ID ^= 1 << source.Draw(4)
	case 11:
		m.Reject = !m.Reject
		m.Full = source.Draw(2) == 1
	case 12:
		m.Force = !m.Force
		m.Probe = source.Draw(2) == 1
	}
}

// flip inverts one random bit of a number. It prefers low bits, which give plausible values.
func flip(source *decisions.Source, number uint64) uint64 {
	return number ^ 1<<source.Draw(1<<(2*source.Draw(4)))
}
