package lockstep

import (
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep/packet"
	"github.com/driftless-raft/driftless/internal/trace/record"
	"github.com/driftless-raft/driftless/raft"
)

// handleEffect decodes and applies one effect that the board reported.
func (b *Board) handleEffect(e packet.Effect, r *packet.Reader) {
	switch e {
	case packet.Refused:
		b.refused = raft.Code(r.Number())
	case packet.Frame:
		to := raft.ID(r.Number())
		b.cluster.Send(b.number, to, r.Bytes())
	case packet.Answer:
		b.cluster.Answer(b.number, &embedded.Answer{
			Tag: uint32(r.Number()), Outcome: embedded.Outcome(r.Number()), Reason: embedded.Reason(r.Number()),
			Leader: raft.ID(r.Number()), Body: r.Bytes(),
		})
	case packet.Applied:
		index := r.Number()
		b.padApplied(index - 1)
		b.applied = append(b.applied, contract.Applied{Index: index, Command: slices.Clone(r.Bytes()), Response: slices.Clone(r.Bytes())})
	case packet.Loaded:
		b.applied, b.from = nil, r.Number()
	case packet.Recorded:
		kind := record.Kind(r.Number())
		b.journal.Record(kind, r.Bytes())
	case packet.Measured:
		b.options.Measured(raft.InputKind(r.Number()), raft.MessageKind(r.Number()), r.Number())
	case packet.Misfits:
		b.badFrames += r.Number()
	case packet.Status:
		b.readStatus(r)
	case packet.Stored:
		for range packet.StoredNumbers {
			b.stored = append(b.stored, r.Number())
		}
	case packet.Kept:
		b.kept = append(b.kept, slices.Clone(r.Bytes()))
	case packet.Deadline:
		b.deadline, b.gotDeadline = raft.Instant(r.Number()), true
	}
}

func (b *Board) readStatus(r *packet.Reader) {
	s := &b.status
	s.Identity.Self = r.Member()
	s.Role, s.Term, s.Leader.ID = raft.Role(r.Number()), raft.Term(r.Number()), raft.ID(r.Number())
	s.First, s.Last = raft.Index(r.Number()), raft.Index(r.Number())
	s.Commit, s.Applied = raft.Index(r.Number()), raft.Index(r.Number())
	s.Settled = r.Number() != 0
	r.Configuration(&b.configuration)
	s.Configuration = &b.configuration
}

// Status implements [Server].
func (b *Board) Status(into *embedded.Status) { *into = b.status }

// Applied implements [Server]. Entries that the board did not report were not
// commands.
func (b *Board) Applied(after uint64) []contract.Applied {
	b.padApplied(uint64(b.status.Applied))
	return b.applied[min(max(after, b.from)-b.from, uint64(len(b.applied))):]
}

// padApplied adds empty applied entries up to an index.
func (b *Board) padApplied(index uint64) {
	for next := b.from + uint64(len(b.applied)) + 1; next <= index; next++ {
		b.applied = append(b.applied, contract.Applied{Index: next})
	}
}
