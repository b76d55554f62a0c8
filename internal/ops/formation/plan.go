package formation

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/driftless-raft/driftless/api"
)

// A Plan describes a new cluster: its random ID, and its initial members with their random incarnations. `driftless up`
// stores its plan.
type Plan struct {
	Cluster uint64          `json:"cluster"`
	Members []InitialMember `json:"members"`
}

// An InitialMember is the identity that a plan has for a server.
type InitialMember struct {
	ID          uint32 `json:"id"`
	Incarnation uint32 `json:"incarnation"`
}

// NewPlan returns a random plan for the members with the given IDs.
func NewPlan(ids ...uint32) *Plan {
	return drawPlan(rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), ids)
}

// NamedPlan returns the plan of [CreateOnce] for a cluster. The incarnations follow from the name and the cluster's
// number, so that a later run recognizes the plan.
func NamedPlan(name string, ids []uint32, cluster uint64) *Plan {
	plan := seededPlan(ids, name, ids, cluster)
	plan.Cluster = cluster
	return plan
}

func seededPlan(ids []uint32, seed ...any) *Plan {
	return drawPlan(rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, seed...)))), ids)
}

func drawPlan(from *rand.Rand, ids []uint32) *Plan {
	plan := &Plan{Cluster: 1 + from.Uint64N(1<<64-1)}
	for _, id := range ids {
		plan.Members = append(plan.Members, InitialMember{ID: id, Incarnation: 1 + from.Uint32N(1<<32-1)})
	}
	return plan
}

// isHeldBy reports whether a server is one of the initial members, in its first incarnation.
func (p *Plan) isHeldBy(s Observed) bool {
	return slices.Contains(p.Members, InitialMember{ID: s.Status.GetId(), Incarnation: s.Status.GetIncarnation()})
}

// isJoining reports whether a server has got a new incarnation, and its join has ended before the leader added it.
func (p *Plan) isJoining(s Observed) bool {
	return s.hasCluster() && !p.isHeldBy(s) && s.Status.GetLast() == 0
}

// handTo returns the request that gives an empty server its identity, with the peer addresses of the given members.
func (p *Plan) handTo(empty Observed, members []Observed) Request {
	request := &api.BootstrapRequest{Cluster: p.Cluster, Id: empty.ID, Process: empty.Status.GetProcess()}
	for _, m := range p.Members {
		member := &api.Member{Id: m.ID, Incarnation: m.Incarnation}
		if at := slices.IndexFunc(members, func(s Observed) bool { return s.ID == m.ID }); at >= 0 {
			member.Address = members[at].Status.GetAddress()
		}
		request.Members = append(request.Members, member)
	}
	return Request{To: empty.Server, Bootstrap: request}
}

// handAgain returns at most one request for a server that may have received the plan before. It keeps invariant 2,
// provided that two rounds of observations of all members agree: before the first election no server has voted, so the
// plan is safe to repeat, and afterwards any server may have voted, so it must join anew.
func (p *Plan) handAgain(to Observed, seen Observations) []Request {
	switch witness := seen.first(Observed.hasSeenElection); {
	case witness == nil && to.isEmpty():
		return []Request{p.handTo(to, seen.Servers)}
	case witness != nil && (to.isEmpty() || p.isJoining(to)):
		return []Request{joinRequest(to.Server, witness.Address, p.Cluster)}
	}
	return nil
}
