package lockstep

import (
	"errors"
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
)

// A call is a scenario's request to a server.
type call struct{ reply contract.Reply }

// Reply implements [contract.Call].
func (k *call) Reply() contract.Reply { return k.reply }

// lose marks a pending call as unknown after its server has crashed.
func (k *call) lose() {
	if k.reply.Outcome == contract.Pending {
		k.reply = contract.Reply{Outcome: contract.Unknown, Text: "the server went down"}
	}
}

// Ask implements [contract.Cluster].
func (c *Cluster) Ask(number int, request contract.Request) contract.Call {
	p, k := c.servers[number-1], &call{}
	switch {
	case !p.up:
		k.reply = contract.Reply{Outcome: contract.Refused, Reason: contract.Unreachable, Text: "the server is down"}
	case p.paused:
		k.reply = contract.Reply{Outcome: contract.Unknown, Text: "the server does not answer"}
	default:
		p.calls = append(p.calls, k)
		p.ask(uint32(len(p.calls)-1), &request)
		if err := p.Wake(); err != nil {
			k.reply = contract.Reply{Outcome: contract.Unknown, Text: err.Error()}
		}
	}
	return k
}

func (p *serverSlot) ask(tag uint32, r *contract.Request) {
	switch r.Kind {
	case contract.Propose:
		p.Propose(tag, r.Body)
	case contract.Read:
		p.Read(tag, [...]raft.ReadMode{raft.Linearizable, raft.Lease, raft.Stale}[r.Mode], r.Body)
	case contract.Change:
		p.Change(tag, configuration(r.Voters, r.Learners))
	case contract.Transfer:
		p.Transfer(tag, member(r.Target))
	case contract.Compact:
		p.Compact(tag)
	}
}

// Answer takes a server's answer to a request.
func (c *Cluster) Answer(number int, a *embedded.Answer) {
	p := c.servers[number-1]
	if int(a.Tag) >= len(p.calls) {
		return
	}
	k := p.calls[a.Tag]
	switch a.Outcome {
	case embedded.Done:
		k.reply = contract.Reply{Outcome: contract.Done, Body: slices.Clone(a.Body)}
	case embedded.Refused:
		k.reply = contract.Reply{Outcome: contract.Refused, Reason: reasons[a.Reason], Text: a.Reason.String(), Leader: int(a.Leader)}
	case embedded.Unknown:
		k.reply = contract.Reply{Outcome: contract.Unknown, Text: "the server can't tell"}
	}
}

// reasons maps a node's reasons to the contract's; the rest are
// contract.Other.
var reasons = map[embedded.Reason]contract.Reason{
	embedded.Reason(raft.NotLeader):          contract.NotLeader,
	embedded.Reason(raft.NoLeader):           contract.NotLeader,
	embedded.Reason(raft.NoRoom):             contract.Busy,
	embedded.Reason(raft.TooMuchUncommitted): contract.Busy,
	embedded.Reason(raft.Transferring):       contract.Busy,
	embedded.Reason(raft.ChangePending):      contract.ChangePending,
	embedded.Reason(raft.TermNotCommitted):   contract.Busy,
	embedded.Reason(raft.NotCaughtUp):        contract.NotCaughtUp,
	embedded.Reason(raft.NotVoter):           contract.NotMember,
	embedded.Reason(raft.SnapshotPinned):     contract.Busy,
	embedded.Reason(raft.SnapshotPending):    contract.Busy,
	embedded.Reason(raft.SnapshotOutOfRange): contract.Busy,
	embedded.Reason(raft.NoLease):            contract.NoLease,
	embedded.Reason(raft.NoQuorum):           contract.Busy,
	embedded.Superseded:                      contract.Superseded,
	embedded.NothingToCompact:                contract.NothingToDo,
	embedded.TooManyRequests:                 contract.Busy,
}

// member converts a contract member to the core's type. Server 0 becomes the
// zero Member.
func member(m contract.Member) raft.Member {
	if m.Server == 0 {
		return raft.Member{}
	}
	return raft.Member{ID: raft.ID(m.Server), Incarnation: uint32(m.Life + 1)}
}

// contractMember is its inverse.
func contractMember(m raft.Member) contract.Member {
	return contract.Member{Server: int(m.ID), Life: int(m.Incarnation) - 1}
}

// configuration assigns voters and learners to slots.
func configuration(voters, learners []contract.Member) *raft.Configuration {
	c := new(raft.Configuration)
	for i, m := range slices.Concat(voters, learners) {
		c.Members[i] = member(m)
		if i < len(voters) {
			c.Voters |= 1 << i
		} else {
			c.Learners |= 1 << i
		}
	}
	return c
}

// members are those in a set of slots.
func members(c *raft.Configuration, set raft.MemberSet) []contract.Member {
	var list []contract.Member
	for i, m := range c.Members {
		if set>>i&1 != 0 {
			list = append(list, contractMember(m))
		}
	}
	slices.SortFunc(list, func(a, b contract.Member) int { return a.Server - b.Server })
	return list
}

var errUnreachable = errors.New("down or paused")

// reachable returns the server with a number, or errUnreachable if that server is down or paused, or the number is 0.
func (c *Cluster) reachable(number int) (*serverSlot, error) {
	if number < 1 || !c.servers[number-1].up || c.servers[number-1].paused {
		return nil, errUnreachable
	}
	return c.servers[number-1], nil
}

// Status implements [contract.Cluster].
func (c *Cluster) Status(number int) (contract.Status, error) {
	p, err := c.reachable(number)
	if err != nil {
		return contract.Status{}, err
	}
	var s embedded.Status
	p.Server.Status(&s)
	return contract.Status{
		Member: contractMember(s.Identity.Self), Role: roles[s.Role], Term: uint64(s.Term), Leader: int(s.Leader.ID),
		First: uint64(s.First), Last: uint64(s.Last), Commit: uint64(s.Commit), Applied: uint64(s.Applied),
		Voters:   members(s.Configuration, s.Configuration.Voters),
		Outgoing: members(s.Configuration, s.Configuration.Outgoing),
		Learners: members(s.Configuration, s.Configuration.Learners),
		Settled:  s.Settled,
	}, nil
}

var roles = [...]contract.Role{
	raft.Follower: contract.Follower, raft.PreCandidate: contract.Candidate, raft.Candidate: contract.Candidate,
	raft.Leader: contract.Leader, raft.Stopped: contract.Stopped,
}

// Applied implements [contract.Cluster].
func (c *Cluster) Applied(number int, after uint64) ([]contract.Applied, error) {
	p, err := c.reachable(number)
	if err != nil {
		return nil, err
	}
	return p.Server.Applied(after), nil
}
