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
	boot     uint32 // the server's Boot counter when the request was made, which changes if the server crashes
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
	pending := &call{cluster: c, server: s, boot: s.Boot, request: request}
	switch {
	case !s.Up:
		pending.refuse(contract.Unreachable, "the server is down")
	case s.PausedUntil > c.simulation.Now:
		pending.reply = contract.Reply{Outcome: contract.Unknown, Text: "the server does not answer"}
	default:
		c.attempt(func() {
			pending.start()
			s.AfterDriverCall()
		})
	}
	pending.poll()
	if pending.reply.Outcome == contract.Pending {
		c.open = append(c.open, pending)
	}
	return pending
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

// replyWith completes the call with the driver's immediate result, which is either success or a refusal.
func (c *call) replyWith(refusal raft.Refusal) {
	if refusal.Code == raft.OK {
		c.reply = contract.Reply{Outcome: contract.Done}
		return
	}
	c.refuse(reasons[refusal.Code], refusal.Code.String())
	c.reply.Leader = int(c.server.Driver.Node().Leader().ID)
}

// reasons translates the core's refusal codes for package contract. All other codes become contract.Other.
var reasons = map[raft.Code]contract.Reason{
	raft.NotLeader: contract.NotLeader, raft.NoLeader: contract.NotLeader, raft.NoRoom: contract.Busy,
	raft.TooMuchUncommitted: contract.Busy, raft.Transferring: contract.Busy, raft.ChangePending: contract.ChangePending,
	raft.TermNotCommitted: contract.Busy, raft.NotCaughtUp: contract.NotCaughtUp, raft.NotVoter: contract.NotMember,
	raft.SnapshotPinned: contract.Busy, raft.SnapshotPending: contract.Busy, raft.SnapshotOutOfRange: contract.Busy,
	raft.NoLease: contract.NoLease, raft.NoQuorum: contract.Busy,
}

func (c *call) propose() {
	sim := &c.cluster.simulation
	sim.Workload.Batch[0] = raft.Entry{Data: c.request.Body}
	index, term, refusal := c.server.Driver.Propose(sim.Workload.Batch[:1])
	if refusal.Code != raft.OK {
		c.replyWith(refusal)
		return
	}
	c.proposal = workload.Proposal{Index: index, Term: term, At: sim.Now}
}

func (c *call) read() {
	sim := &c.cluster.simulation
	mode := [...]raft.ReadMode{raft.Linearizable, raft.Lease, raft.Stale}[c.request.Mode]
	point, refusal := c.server.Driver.Read(mode)
	if refusal.Code != raft.OK {
		c.replyWith(refusal)
		return
	}
	c.query = workload.Query{Point: point, At: sim.Now}
	switch mode {
	case raft.Lease:
		sim.Invariants.CheckLease(c.server)
		fallthrough
	case raft.Linearizable:
		c.query.Floor = sim.Invariants.Acked
	case raft.Stale:
	}
}

// compact takes a snapshot, and compacts the log up to the snapshot's index.
func (c *call) compact() {
	s := c.server
	sim := &c.cluster.simulation
	var stored raft.Stored
	s.Disk.Stored(&stored)
	if stored.Snapshot.Index == s.Machine.Index {
		c.refuse(contract.NothingToDo, "nothing new to compact")
		return
	}
	var taken raft.Snapshot
	sim.SnapshotBuffer = s.Save(sim.SnapshotBuffer[:0])
	if !s.Disk.TakeSnapshot(s.Machine.Index, sim.SnapshotBuffer, &taken) {
		sim.Fail("store", "server %d: a snapshot of %d bytes does not fit", s.ID, len(sim.SnapshotBuffer))
		return
	}
	if s.Disk.Wal != nil {
		s.Disk.Drain() // A real server also waits until the snapshot is durable.
	}
	c.replyWith(s.Driver.Compact(&taken, taken.Index))
}

// member converts a member from the form of package contract to the form of the core. Server 0 becomes the zero member.
func (c *call) member(m contract.Member) raft.Member {
	if m.Server == 0 {
		return raft.Member{}
	}
	return c.cluster.incarnations[m.Server-1][m.Life]
}

// configuration returns the configuration that the request asks for.
func (c *call) configuration() raft.Configuration {
	var list membership.MemberList
	for _, m := range c.request.Voters {
		list.AddVoter(c.member(m))
	}
	for _, m := range c.request.Learners {
		list.AddLearner(c.member(m))
	}
	return list.Configuration()
}

// poll updates the replies of all open calls, and forgets the calls that are complete.
func (c *scenarioCluster) poll() {
	for _, pending := range c.open {
		pending.poll()
	}
	c.open = slices.DeleteFunc(c.open, func(pending *call) bool { return pending.reply.Outcome != contract.Pending })
}

// poll sets the call's reply if the outcome has become known.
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
	if fate == raft.Pending || (fate == raft.Committed && s.Machine.Index < p.Index) {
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
