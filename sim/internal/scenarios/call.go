package scenarios

import (
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/workload"
)

// A call is a scenario's request to a server's process.
type call struct {
	cluster  *scenarioCluster
	server   *cluster.Server
	boot     uint32
	request  contract.Request
	proposal workload.Proposal
	query    workload.Query
	reply    contract.Reply
}

// Reply implements [contract.Call].
func (c *call) Reply() contract.Reply { return c.reply }

// Ask implements [contract.Cluster].
func (c *scenarioCluster) Ask(number int, request contract.Request) contract.Call {
	s := c.server(number)
	k := &call{cluster: c, server: s, boot: s.Boot, request: request}
	switch {
	case !s.Up:
		k.refuse(contract.Unreachable, "the server is down")
	case s.PausedUntil > c.simulation.Now:
		k.reply = contract.Reply{Outcome: contract.Unknown, Text: "the server does not answer"}
	default:
		c.attempt(func() {
			k.start()
			s.AfterDriverCall()
		})
	}
	k.poll()
	if k.reply.Outcome == contract.Pending {
		c.open = append(c.open, k)
	}
	return k
}

// start passes the request to the driver.
func (c *call) start() {
	s := c.server
	switch c.request.Kind {
	case contract.Propose:
		c.propose()
	case contract.Read:
		c.read()
	case contract.Change:
		configuration := c.configuration()
		_, refusal := s.Driver.Change(&configuration)
		c.replyWith(refusal)
	case contract.Transfer:
		c.replyWith(s.Driver.Transfer(c.member(c.request.Target)))
	case contract.Compact:
		c.compact()
	}
}

func (c *call) refuse(reason contract.Reason, text string) {
	c.reply = contract.Reply{Outcome: contract.Refused, Reason: reason, Text: text}
}

// replyWith answers a request that is done once it has begun.
func (c *call) replyWith(refusal raft.Refusal) {
	if refusal.Code == raft.OK {
		c.reply = contract.Reply{Outcome: contract.Done}
		return
	}
	c.refuse(reasons[refusal.Code], refusal.Code.String())
	c.reply.Leader = int(c.server.Driver.Node().Leader().ID)
}

// reasons are the codes' meanings to a scenario; the rest are contract.Other.
var reasons = map[raft.Code]contract.Reason{
	raft.NotLeader: contract.NotLeader, raft.NoLeader: contract.NotLeader, raft.NoRoom: contract.Busy,
	raft.TooMuchUncommitted: contract.Busy, raft.Transferring: contract.Busy, raft.ChangePending: contract.ChangePending,
	raft.TermNotCommitted: contract.Busy, raft.NotCaughtUp: contract.NotCaughtUp, raft.NotVoter: contract.NotMember,
	raft.SnapshotPinned: contract.Busy, raft.SnapshotPending: contract.Busy, raft.SnapshotOutOfRange: contract.Busy,
	raft.NoLease: contract.NoLease, raft.NoQuorum: contract.Busy,
}

func (c *call) propose() {
	w := &c.cluster.simulation
	w.Workload.Batch[0] = raft.Entry{Data: c.request.Body}
	index, term, refusal := c.server.Driver.Propose(w.Workload.Batch[:1])
	if refusal.Code != raft.OK {
		c.replyWith(refusal)
		return
	}
	c.proposal = workload.Proposal{Index: index, Term: term, At: w.Now}
}

func (c *call) read() {
	w := &c.cluster.simulation
	mode := [...]raft.ReadMode{raft.Linearizable, raft.Lease, raft.Stale}[c.request.Mode]
	point, refusal := c.server.Driver.Read(mode)
	if refusal.Code != raft.OK {
		c.replyWith(refusal)
		return
	}
	c.query = workload.Query{Point: point, At: w.Now}
	switch mode {
	case raft.Lease:
		w.Invariants.CheckLease(c.server)
		fallthrough
	case raft.Linearizable:
		c.query.Floor = w.Invariants.Acked
	case raft.Stale:
	}
}

// compact takes a snapshot and cuts the log at it.
func (c *call) compact() {
	s := c.server
	w := &c.cluster.simulation
	var stored raft.Stored
	s.Disk.Stored(&stored)
	if stored.Snapshot.Index == s.Machine.Index {
		c.refuse(contract.NothingToDo, "nothing new to compact")
		return
	}
	var taken raft.Snapshot
	w.SnapshotBuffer = s.Save(w.SnapshotBuffer[:0])
	if !s.Disk.TakeSnapshot(s.Machine.Index, w.SnapshotBuffer, &taken) {
		w.Fail("store", "server %d: a snapshot of %d bytes does not fit", s.ID, len(w.SnapshotBuffer))
		return
	}
	if s.Disk.Wal != nil {
		s.Disk.Drain() // a server waits for it
	}
	c.replyWith(s.Driver.Compact(&taken, taken.Index))
}

// member is a member as the core names it; the zero member, if it is none.
func (c *call) member(m contract.Member) raft.Member {
	if m.Server == 0 {
		return raft.Member{}
	}
	return c.cluster.incarnations[m.Server-1][m.Life]
}

// configuration is the one asked for.
func (c *call) configuration() raft.Configuration {
	var r membership.MemberList
	for _, m := range c.request.Voters {
		r.AddVoter(c.member(m))
	}
	for _, m := range c.request.Learners {
		r.AddLearner(c.member(m))
	}
	return r.Configuration()
}

// poll sees what has become of the calls that wait.
func (c *scenarioCluster) poll() {
	for _, k := range c.open {
		k.poll()
	}
	c.open = slices.DeleteFunc(c.open, func(k *call) bool { return k.reply.Outcome != contract.Pending })
}

func (c *call) poll() {
	s := c.server
	switch {
	case c.reply.Outcome != contract.Pending:
	case !s.Up || s.Boot != c.boot:
		c.reply = contract.Reply{Outcome: contract.Unknown, Text: "the server went down"}
	case s.PausedUntil > c.cluster.simulation.Now:
	case c.request.Kind == contract.Propose:
		c.pollProposal()
	case c.request.Kind == contract.Read:
		c.pollRead()
	}
}

func (c *call) pollProposal() {
	s := c.server
	p := &c.proposal
	fate := s.Driver.Node().Fate(p.Index, p.Term)
	if fate == raft.Pending || fate == raft.Committed && s.Machine.Index < p.Index {
		return
	}
	c.cluster.simulation.Invariants.CheckFate(s, p.Index, p.Term, fate)
	applied := s.Custom.At(p.Index)
	switch {
	case fate == raft.Superseded:
		c.refuse(contract.Superseded, "another entry was committed in its place")
	case fate == raft.Committed && applied != nil:
		c.reply = contract.Reply{Outcome: contract.Done, Body: applied.Response}
	default:
		c.reply = contract.Reply{Outcome: contract.Unknown, Text: "the log no longer tells"}
	}
}

func (c *call) pollRead() {
	s := c.server
	switch s.Driver.Resolve(&c.query.Point) {
	case raft.ReadPending:
	case raft.ReadLost:
		c.refuse(contract.NotLeader, "the server does not lead any more, or another does")
	case raft.ReadReady:
		c.cluster.simulation.Invariants.CheckRead(s, &c.query.Point, c.query.Floor)
		c.reply = contract.Reply{Outcome: contract.Done, Body: slices.Clone(s.Custom.Machine.Query(c.request.Body))}
	}
}
