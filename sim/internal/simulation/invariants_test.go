package simulation

import (
	"encoding/binary"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/invariants"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/workload"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// calmOptions returns the options for three nodes with leases and clients, and no faults.
func calmOptions() options.Options {
	return options.Options{
		Nodes:           3,
		ElectionTimeout: 500 * options.Millisecond,
		Heartbeat:       100 * options.Millisecond,
		FaultPhase:      5000 * options.Millisecond,
		MaxMessageBytes: 1024, MaxInflightBytes: 1024, MaxUncommitted: 1024, ChunkBytes: 256, LeaseReads: true,
		StoreEntries: 1024, StoreBytes: 65536, Reserve: 144, DelayMin: options.Millisecond, DelayMax: 2 * options.Millisecond,
		FaultEvery: 500 * options.Millisecond, FaultLength: 500 * options.Millisecond,
		Clients: 8, Sessions: 8, RequestTimeout: 500 * options.Millisecond, CheckHistories: true,
		ClientEvery: 50 * options.Millisecond, BatchMax: 2, CommandMax: 16, OperatorEvery: 500 * options.Millisecond,
	}
}

// steady returns a fault-free cluster of three nodes that has committed commands, with its leader and a follower.
func steady(t *testing.T) (*Simulation, *cluster.Server, *cluster.Server) {
	return steadyCluster(t, false)
}

// steadyWithSpec is like steady, and also checks the run against the specification.
func steadyWithSpec(t *testing.T) (*Simulation, *cluster.Server, *cluster.Server) {
	return steadyCluster(t, true)
}

func steadyCluster(t *testing.T, spec bool) (*Simulation, *cluster.Server, *cluster.Server) {
	t.Helper()
	options := calmOptions()
	options.Spec = spec
	sim := &Simulation{}
	sim.Reset(&options, decisions.Random(1))
	sim.begin()
	sim.Until(options.FaultPhase)
	leader := sim.EstablishedLeader()
	if sim.Failure != nil || leader == nil || sim.Invariants.CommitIndex() < 10 {
		t.Fatalf("the cluster is not steady: %v, %s", sim.Failure, sim.status())
	}
	return sim, leader, sim.Servers[(leader.Slot+1)%3]
}

// violations lists situations that can't occur in a correct cluster, each with the invariant that must detect it. Each
// function starts from a steady cluster, and fakes its situation by changing the recorded state or by calling a check
// with false arguments.
var violations = []struct {
	name, rule string
	violate    func(sim *Simulation, leader, follower *cluster.Server)
}{
	{"two leaders in a term", "election-safety", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.CheckElection(leader)
	}},
	{"a leader without votes", "vote-quorum", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.Leaders = sim.Invariants.Leaders[:0]
		sim.Invariants.Ballots.Reset()
		sim.Invariants.CheckElection(leader)
	}},
	{"a leader without a committed entry", "leader-completeness", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.Leaders = sim.Invariants.Leaders[:0]
		sim.Invariants.Committed = append(sim.Invariants.Committed[:1],
			invariants.CommittedEntry{Entry: referencelog.Entry{Term: 0, Hash: 1}, In: 0})
		leader.Disk.WrittenLog.Base = 0
		sim.Invariants.CheckElection(leader)
	}},
	{"two votes in a term, sent", "one-vote", func(sim *Simulation, leader, follower *cluster.Server) {
		sim.Invariants.Ballots.Add(follower.LastState.Term+1, leader.Member, follower.Incarnation)
		follower.Disk.DurableLog.Hard.Term = follower.LastState.Term + 2
		sim.Invariants.CheckVote(follower, follower.LastState.Term+1, follower.Member)
	}},
	{"two votes in a term, saved", "one-vote", func(sim *Simulation, leader, follower *cluster.Server) {
		follower.Disk.WrittenLog.Hard.Vote = leader.Member
		hard := follower.Disk.WrittenLog.Hard
		hard.Vote = follower.Member
		sim.Invariants.Wrote(&follower.Disk, &raft.Write{Kind: raft.WriteHardState, HardState: hard}, &referencelog.Write{})
	}},
	{"a term that falls", "term-monotonic", func(sim *Simulation, _, follower *cluster.Server) {
		hard := follower.Disk.WrittenLog.Hard
		hard.Term--
		sim.Invariants.Wrote(&follower.Disk, &raft.Write{Kind: raft.WriteHardState, HardState: hard}, &referencelog.Write{})
	}},
	{"a vote that is sent before it is saved", "persist-before-send", func(sim *Simulation, leader, follower *cluster.Server) {
		m := raft.Message{Kind: raft.VoteReply, From: follower.Member, To: leader.Member, Term: follower.LastState.Term}
		follower.Disk.DurableLog.Hard.Vote = raft.Member{}
		sim.Invariants.Sent(follower, &m)
	}},
	{"a term that is sent before it is saved", "persist-before-send", func(sim *Simulation, leader, follower *cluster.Server) {
		m := raft.Message{Kind: raft.HeartbeatReply, From: follower.Member, To: leader.Member, Term: follower.LastState.Term + 1}
		sim.Invariants.Sent(follower, &m)
	}},
	{"entries acknowledged before they are saved", "persist-before-send", func(sim *Simulation, leader, follower *cluster.Server) {
		m := raft.Message{
			Kind: raft.AppendReply, From: follower.Member, To: leader.Member,
			Term: follower.LastState.Term, Index: follower.Disk.DurableLog.Last + 1,
		}
		sim.Invariants.Sent(follower, &m)
	}},
	{"other entries acknowledged than the leader has", "match-index", func(sim *Simulation, leader, follower *cluster.Server) {
		follower.Disk.DurableLog.Entries[follower.Disk.DurableLog.Last].Hash++
		m := raft.Message{
			Kind: raft.AppendReply, From: follower.Member, To: leader.Member,
			Term: follower.LastState.Term, Index: follower.Disk.DurableLog.Last,
		}
		sim.Invariants.Sent(follower, &m)
	}},
	{"more acknowledged than was asked about", "match-index", func(sim *Simulation, _, follower *cluster.Server) {
		out := raft.Effects{Count: 1}
		out.Messages[0] = raft.Message{Kind: raft.AppendReply, Index: follower.LastState.Commit + 1}
		sim.Invariants.CheckReplyIndex(follower, &raft.Message{Kind: raft.Append, Last: follower.LastState.Commit}, &out)
	}},
	{"a match index beyond the follower's log", "match-index", func(sim *Simulation, leader, follower *cluster.Server) {
		follower.Disk.DurableLog.Last--
		sim.Invariants.CheckMatchIndex(leader, follower.Member)
	}},
	{"two entries of one index and term", "log-matching", func(sim *Simulation, leader, _ *cluster.Server) {
		d := &leader.Disk
		entry := d.WrittenLog.At(d.WrittenLog.Last)
		d.WrittenLog.Last--
		e := raft.Entry{Index: d.WrittenLog.Last + 1, Term: entry.Term, Data: []byte("another")}
		sim.Invariants.Wrote(d, &raft.Write{Kind: raft.WriteEntries, Entries: []raft.Entry{e}},
			&referencelog.Write{Kind: raft.WriteEntries})
	}},
	{"a leader that removes entries", "leader-append-only", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.Wrote(&leader.Disk, &raft.Write{Kind: raft.WriteTruncate, Index: leader.Disk.WrittenLog.Last},
			&referencelog.Write{})
	}},
	{"entries removed without a conflict", "truncate-on-conflict", func(sim *Simulation, _, follower *cluster.Server) {
		last := follower.Disk.WrittenLog.Put
		last(follower.Disk.WrittenLog.At(follower.Disk.WrittenLog.Last))
		index := follower.Disk.WrittenLog.Last
		in := raft.Input{Kind: raft.Receive, Message: raft.Message{
			Kind: raft.Append, Index: index - 1, Last: index, EntryTerm: follower.Disk.WrittenLog.At(index).Term,
		}}
		sim.Invariants.CheckConflict(follower, &in, index)
	}},
	{"committed entries removed", "commit-safety", func(sim *Simulation, _, follower *cluster.Server) {
		sim.Invariants.CheckConflict(follower, &raft.Input{Kind: raft.Receive}, follower.LastState.Commit)
	}},
	{"a commit that no leader made", "commit-safety", func(sim *Simulation, _, follower *cluster.Server) {
		follower.LastState.Commit = sim.Invariants.CommitIndex() + 1
		sim.Invariants.Settled(follower)
	}},
	{"a commit of a different entry", "commit-safety", func(sim *Simulation, _, follower *cluster.Server) {
		follower.LastState.Checked = 0
		follower.Disk.WrittenLog.Entries[follower.LastState.Commit].Hash++
		sim.Invariants.Settled(follower)
	}},
	{"a commit of an earlier term's entry", "own-term-commit", func(sim *Simulation, leader, _ *cluster.Server) {
		leader.Disk.WrittenLog.Entries[leader.LastState.Commit].Term--
		sim.Invariants.CheckCommit(leader, leader.Driver.Node())
	}},
	{"a commit without a quorum", "durable-quorum", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.Committed = sim.Invariants.Committed[:len(sim.Invariants.Committed)-1]
		for _, s := range sim.Servers {
			if s != leader {
				s.Disk.DurableLog.Last = 0
			}
		}
		sim.Invariants.CheckCommit(leader, leader.Driver.Node())
	}},
	{"a commit with a quorum of one half only", "durable-quorum", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.Committed = sim.Invariants.Committed[:len(sim.Invariants.Committed)-1]
		config := &leader.LastState.Configuration
		config.Members[5] = raft.Member{ID: 9}
		config.Members[6] = raft.Member{ID: 10}
		config.Outgoing = 1<<leader.Slot | 1<<5 | 1<<6
		sim.Invariants.CheckCommit(leader, leader.Driver.Node())
	}},
	{"a snapshot of what is not committed", "commit-safety", func(sim *Simulation, _, follower *cluster.Server) {
		s := raft.Snapshot{Index: sim.Invariants.CommitIndex() + 1, Term: 1}
		sim.Invariants.Wrote(&follower.Disk, &raft.Write{Kind: raft.WriteInstall, Snapshot: &s}, &referencelog.Write{})
	}},
	{"a state machine that diverges", "state-machine-safety", func(sim *Simulation, _, follower *cluster.Server) {
		follower.Machine.Hash++
		sim.Invariants.Applied(follower)
	}},
	{"different snapshots at one index", "state-machine-safety", func(sim *Simulation, leader, follower *cluster.Server) {
		sim.Invariants.SnapshotSaved(leader, 1)
		follower.Machine.Index = leader.Machine.Index
		sim.Invariants.SnapshotSaved(follower, 2)
	}},
	{"a command that runs twice", "exactly-once", func(sim *Simulation, leader, _ *cluster.Server) {
		c, response := busyClient(sim)
		run := func(index raft.Index) {
			e := raft.Entry{Index: index, Data: make([]byte, workload.CommandBytesMax)}
			e.Data[0] = byte(c.Put(e.Data[1:]))
			a := &leader.Machine.Recent[index%machine.RecentMax]
			a.Index = index
			a.Length = copy(a.Response[:], response)
			leader.Machine.Registers.Ran = true
			sim.Workload.Executed(leader, &e)
		}
		run(sim.Invariants.CommitIndex() + 1)
		run(sim.Invariants.CommitIndex() + 2)
	}},
	{"an answer to a command that never ran", "exactly-once", func(sim *Simulation, _, _ *cluster.Server) {
		c, response := busyClient(sim)
		c.Sequence++
		sim.Workload.Answered(c, c.Serial, response)
	}},
	{"an impossible response", "session", func(sim *Simulation, _, _ *cluster.Server) {
		c, _ := busyClient(sim)
		sim.Workload.Answered(c, c.Serial, []byte{byte(session.StaleSequence)})
	}},
	{"an acknowledged command that a machine does not hold", "durability", func(sim *Simulation, leader, follower *cluster.Server) {
		sim.Invariants.RecordAck(leader, leader.Machine.Index, leader.Machine.Result())
		// Forget the earlier results, or state-machine-safety would fail first.
		sim.Invariants.Results = sim.Invariants.Results[:1]
		follower.Machine.Index = leader.Machine.Index
		follower.Machine.Hash = leader.Machine.Hash + 1
		sim.Invariants.Applied(follower)
	}},
	{"different commands acknowledged at one index", "durability", func(sim *Simulation, leader, follower *cluster.Server) {
		sim.Invariants.RecordAck(leader, sim.Invariants.CommitIndex()+1, 1)
		sim.Invariants.RecordAck(follower, sim.Invariants.CommitIndex()+1, 2)
	}},
	{"an acknowledgement of a state that was not applied", "durability", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.RecordAck(leader, leader.Machine.Index, leader.Machine.Result()+1)
	}},
	{"machines that differ in the end", "durability", func(sim *Simulation, leader, follower *cluster.Server) {
		follower.Machine.Index = leader.Machine.Index
		follower.Machine.Hash = leader.Machine.Hash + 1
		sim.Invariants.CheckAgreement()
	}},
	{"a read of what is not there", "value", func(sim *Simulation, leader, _ *cluster.Server) {
		index := leader.Machine.Index
		leader.Machine.Format(8)
		leader.Machine.Index = index
		for at := range uint8(register.Registers) {
			sim.Workload.ServeRead(leader, &workload.Query{Register: at, Point: raft.ReadPoint{Mode: raft.Stale}})
		}
	}},
	{"a history that nothing explains", "linearizability", func(sim *Simulation, _, _ *cluster.Server) {
		c, _ := busyClient(sim)
		c.Input = linearizability.RegisterInput{Kind: linearizability.Read}
		sim.Workload.Invoke(c)
		sim.Workload.History.Complete(c, linearizability.RegisterOutput{Value: 1 << 60})
		c.Doing = workload.Idle
		sim.Workload.CheckHistories()
	}},
	{"a read that misses what was acknowledged", "read-safety", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.CheckRead(leader, new(raft.ReadPoint), sim.Invariants.CommitIndex()+1)
	}},
	{"a lease while another leads", "lease", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.Leaders = invariants.Grow(sim.Invariants.Leaders, uint64(leader.LastState.Term)+1)
		sim.Invariants.Elected = leader.LastState.Term + 1
		sim.Invariants.CheckLease(leader)
	}},
	{"a change of voters in one step", "configuration-safety", func(sim *Simulation, leader, _ *cluster.Server) {
		next := leader.LastState.Configuration
		next.Voters &^= 1
		sim.Invariants.CheckConfigurationChange(leader, &next)
	}},
	{"a voter that was no learner", "configuration-safety", func(sim *Simulation, leader, _ *cluster.Server) {
		next := leader.LastState.Configuration
		next.Outgoing = next.Voters
		next.Voters = next.Voters | 1<<4
		next.Members[4] = raft.Member{ID: 9}
		sim.Invariants.CheckConfigurationChange(leader, &next)
	}},
	{"a change on top of another", "configuration-safety", func(sim *Simulation, leader, _ *cluster.Server) {
		leader.LastState.Configured = leader.LastState.Commit + 1
		next := leader.LastState.Configuration
		sim.Invariants.CheckConfigurationChange(leader, &next)
	}},
	{"a proposal into the reserve", "flow-control", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.CheckProposalLimits(leader, &raft.Input{Count: 1, Room: raft.Room{Entries: sim.Options.Reserve}})
	}},
	{"a proposal beyond what may be uncommitted", "flow-control", func(sim *Simulation, leader, _ *cluster.Server) {
		leader.LastState.Commit -= 2
		sim.Invariants.CheckProposalLimits(leader,
			&raft.Input{Count: 1, Bytes: sim.Options.MaxUncommitted, Room: leader.Disk.Room()})
	}},
	{"a message that is too large", "flow-control", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.CheckMessageSize(leader,
			&raft.Message{Kind: raft.Append, Index: 1, Last: 3, Bytes: sim.Options.MaxMessageBytes + 1})
	}},
	{"a proposal that is not committed", "fate", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.CheckFate(leader, 2, 99, raft.Committed)
	}},
	{"a proposal that is committed after all", "fate", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.Invariants.CheckFate(leader, 2, sim.Invariants.Committed[2].Term, raft.Superseded)
	}},
	{"a store that forgets", "store", func(sim *Simulation, _, follower *cluster.Server) {
		follower.Disk.DurableLog.Hard.Term++
		sim.Invariants.Recovered(follower)
	}},
	{"a commit index on disk beyond the log", "durable-commit", func(sim *Simulation, _, follower *cluster.Server) {
		follower.Disk.DurableLog.Hard.Commit = follower.Disk.DurableLog.Last + 1
		sim.Invariants.Persisted(&follower.Disk, &referencelog.Write{Kind: raft.WriteHardState})
	}},
	{"an assertion that fails", "assertion", func(sim *Simulation, _, _ *cluster.Server) {
		defer sim.RecoverPanic()
		panic("it does not hold")
	}},
	{"a term that grows although all is well", "stability", func(sim *Simulation, leader, _ *cluster.Server) {
		sim.expectSame(leader, leader.LastState.Term-1, "in this test")
	}},
	{"no leader although all is well", "liveness-leader", func(sim *Simulation, _, _ *cluster.Server) {
		sim.endFaults()
		for from := range sim.Count {
			for to := range sim.Count {
				sim.Network.Links[from][to].Cut = true
			}
		}
		sim.expectLeader()
	}},
	{"a surviving quorum without a leader", "liveness-leader", func(sim *Simulation, leader, follower *cluster.Server) {
		sim.healOnly(1<<leader.Slot | 1<<follower.Slot)
		sim.Network.Links[leader.Slot][follower.Slot].Cut = true
		sim.expectLeader()
	}},
	{"a surviving quorum whose term increases", "stability", func(sim *Simulation, leader, follower *cluster.Server) {
		sim.healOnly(1<<leader.Slot | 1<<follower.Slot)
		follower.LastState.Term++
		sim.expectSame(leader, leader.LastState.Term, "in this test")
	}},
	{"a member that never catches up", "liveness-convergence", func(sim *Simulation, leader, follower *cluster.Server) {
		sim.endFaults()
		sim.Network.Links[leader.Slot][follower.Slot].Cut = true
		follower.Machine.Index--
		sim.expectConvergence()
	}},
}

// busyClient returns a client that waits for the response to a write, and a matching response.
func busyClient(sim *Simulation) (*workload.Client, []byte) {
	c := &sim.Workload.Clients[0]
	c.Session = 1
	c.Sequence = 1 << 40
	c.Doing = workload.Commanding
	c.Attempts = 1
	c.Input = linearizability.RegisterInput{Kind: linearizability.Write, Value: 77}
	c.Serial++
	sim.Workload.Invoke(c)
	response := []byte{byte(session.Done), byte(register.Done)}
	return c, binary.LittleEndian.AppendUint64(response, c.Input.Value)
}

func TestEachInvariantDetectsItsViolations(t *testing.T) {
	for _, v := range violations {
		t.Run(v.name, func(t *testing.T) {
			sim, leader, follower := steady(t)
			v.violate(sim, leader, follower)
			if f := sim.Failure; f == nil || f.Rule != v.rule {
				t.Errorf("want a violation of %s, got %v", v.rule, f)
			}
		})
	}
}
