package refinement

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/spec"
)

// The checker has no clock. It lets each lease expire as late as the votes allow, which is just before a server that
// has promised to support the lease votes. If a leader still relies on that lease afterwards, no order of events keeps
// the specification's assumption about time.

// A promise is the highest round of a term whose lease a server supports.
type promise struct {
	term  spec.Term
	round uint64
}

// explainPromise explains a reply to a heartbeat that counts for the leader's lease.
func (x *stepMapping) explainPromise(reply *raft.Message) {
	if !x.ChecksLeases || reply.Reject {
		return
	}
	term, made := spec.Term(reply.Term), x.promises[x.i]
	x.Require(x.s, x.State.Promise(x.i, term, reply.Round))
	if n := len(made) - 1; n >= 0 && made[n].term == term {
		made[n].round = max(made[n].round, reply.Round)
	} else {
		x.promises[x.i] = append(made, promise{term, reply.Round})
	}
}

// requireVote fails unless an action that casts a vote in a term is enabled once the leases that forbid it expire.
func (x *stepMapping) requireVote(term spec.Term, vote func() *spec.Refusal) {
	refusal := vote()
	if refusal != nil {
		x.promises[x.i] = slices.DeleteFunc(x.promises[x.i], func(p promise) bool {
			if p.term < term {
				x.State.Expire(p.term, p.round)
			}
			return p.term < term
		})
		refusal = vote()
	}
	x.requireAction(refusal)
}

// explainHandOver explains that a leader tells a server to campaign.
func (x *stepMapping) explainHandOver(out *raft.Effects) {
	for n := range out.Messages[:out.Count] {
		if x.ChecksLeases && out.Messages[n].Kind == raft.TimeoutNow {
			x.Require(x.s, x.State.HandOver(x.i))
		}
	}
}

// explainLeaseRead explains a read that the core allows by its lease. The core waits for no message, so the promises
// that it has received by now must confirm the read.
func (x *stepMapping) explainLeaseRead(point raft.ReadPoint) {
	read := x.awaitRead(point)
	x.Require(x.s, x.State.AcceptLeaseRead(x.i, read))
	x.Require(x.s, x.State.ConfirmRead(x.i, read))
}
