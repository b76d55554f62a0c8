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
func (k *call) Reply() contract.Reply { return k.reply }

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
func (k *call) start() {
	s := k.server
	switch k.request.Kind {
	case contract.Propose:
		k.propose()
	case contract.Read:
		k.read()
	case contract.Change:
		configuration := k.configuration()
		_, refusal := s.Driver.Change(&configuration)
		k.replyWith(refusal)
	case contract.Transfer:
		k.replyWith(s.Driver.Transfer(k.member(k.request.Target)))
	case contract.Compact:
		k.compact()
	}
}

func (k *call) refuse(reason contract.Reason, text string) {
	k.reply = contract.Reply{Outcome: contract.Refused, Reason: reason, Text: text}
}

// replyWith answers a request that is done once it has begun.
func (k *call) replyWith(refusal raft.Refusal) {
	if refusal.Code == raft.OK {
		k.reply = contract.Reply{Outcome: contract.Done}
		return
	}
	k.refuse(reasons[refusal.Code], refusal.Code.String())
	k.reply.Leader = int(k.server.Driver.Node().Leader().ID)
}

// reasons are the codes' meanings to a scenario; the rest are contract.Other.
var reasons = map[raft.Code]contract.Reason{
	raft.NotLeader: contract.NotLeader, raft.NoLeader: contract.NotLeader, raft.NoRoom: contract.Busy,
	raft.TooMuchUncommitted: contract.Busy, raft.Transferring: contract.Busy, raft.ChangePending: contract.ChangePending,
	raft.TermNotCommitted: contract.Busy, raft.NotCaughtUp: contract.NotCaughtUp, raft.NotVoter: contract.NotMember,
	raft.SnapshotPinned: contract.Busy, raft.SnapshotPending: contract.Busy, raft.SnapshotOutOfRange: contract.Busy,
	raft.NoLease: contract.NoLease, raft.NoQuorum: contract.Busy,
}

func (k *call) propose() {
	w := &k.cluster.simulation
	w.Workload.Batch[0] = raft.Entry{Data: k.request.Body}
	index, term, refusal := k.server.Driver.Propose(w.Workload.Batch[:1])
	if refusal.Code != raft.OK {
		k.replyWith(refusal)
		return
	}
	k.proposal = workload.Proposal{Index: index, Term: term, At: w.Now}
}

func (k *call) read() {
	w := &k.cluster.simulation
	mode := [...]raft.ReadMode{raft.Linearizable, raft.Lease, raft.Stale}[k.request.Mode]
	point, refusal := k.server.Driver.Read(mode)
	if refusal.Code != raft.OK {
		k.replyWith(refusal)
		return
	}
	k.query = workload.Query{Point: point, At: w.Now}
	switch mode {
	case raft.Lease:
		w.Invariants.CheckLease(k.server)
		fallthrough
	case raft.Linearizable:
		k.query.Floor = w.Invariants.Acked
	case raft.Stale:
	}
}

// compact takes a snapshot and cuts the log at it.
func (k *call) compact() {
	s, w := k.server, &k.cluster.simulation
	var stored raft.Stored
	s.Disk.Stored(&stored)
	if stored.Snapshot.Index == s.Machine.Index {
		k.refuse(contract.NothingToDo, "nothing new to compact")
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
	k.replyWith(s.Driver.Compact(&taken, taken.Index))
}

// member is a member as the core names it; the zero member, if it is none.
func (k *call) member(m contract.Member) raft.Member {
	if m.Server == 0 {
		return raft.Member{}
	}
	return k.cluster.incarnations[m.Server-1][m.Life]
}

// configuration is the one asked for.
func (k *call) configuration() raft.Configuration {
	var r membership.MemberList
	for _, m := range k.request.Voters {
		r.AddVoter(k.member(m))
	}
	for _, m := range k.request.Learners {
		r.AddLearner(k.member(m))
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

func (k *call) poll() {
	s := k.server
	switch {
	case k.reply.Outcome != contract.Pending:
	case !s.Up || s.Boot != k.boot:
		k.reply = contract.Reply{Outcome: contract.Unknown, Text: "the server went down"}
	case s.PausedUntil > k.cluster.simulation.Now:
	case k.request.Kind == contract.Propose:
		k.pollProposal()
	case k.request.Kind == contract.Read:
		k.pollRead()
	}
}

func (k *call) pollProposal() {
	s, p := k.server, &k.proposal
	fate := s.Driver.Node().Fate(p.Index, p.Term)
	if fate == raft.Pending || fate == raft.Committed && s.Machine.Index < p.Index {
		return
	}
	k.cluster.simulation.Invariants.CheckFate(s, p.Index, p.Term, fate)
	applied := s.Custom.At(p.Index)
	switch {
	case fate == raft.Superseded:
		k.refuse(contract.Superseded, "another entry was committed in its place")
	case fate == raft.Committed && applied != nil:
		k.reply = contract.Reply{Outcome: contract.Done, Body: applied.Response}
	default:
		k.reply = contract.Reply{Outcome: contract.Unknown, Text: "the log no longer tells"}
	}
}

func (k *call) pollRead() {
	s := k.server
	switch s.Driver.Resolve(&k.query.Point) {
	case raft.ReadPending:
	case raft.ReadLost:
		k.refuse(contract.NotLeader, "the server does not lead any more, or another does")
	case raft.ReadReady:
		k.cluster.simulation.Invariants.CheckRead(s, &k.query.Point, k.query.Floor)
		k.reply = contract.Reply{Outcome: contract.Done, Body: slices.Clone(s.Custom.Machine.Query(k.request.Body))}
	}
}
