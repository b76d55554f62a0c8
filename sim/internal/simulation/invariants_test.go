package simulation

import (
	"encoding/binary"
	"testing"

	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/invariants"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/workload"
	"github.com/driftless-raft/driftless/statemachine/register"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// calmOptions are those of three nodes with leases, clients and no faults.
func calmOptions() options.Options {
	return options.Options{
		Nodes: 3, ElectionTimeout: 500 * options.Millisecond, Heartbeat: 100 * options.Millisecond, FaultPhase: 5000 * options.Millisecond,
		MaxMessageBytes: 1024, MaxInflightBytes: 1024, MaxUncommitted: 1024, ChunkBytes: 256, LeaseReads: true,
		StoreEntries: 1024, StoreBytes: 65536, Reserve: 144, DelayMin: options.Millisecond, DelayMax: 2 * options.Millisecond,
		FaultEvery: 500 * options.Millisecond, FaultLength: 500 * options.Millisecond,
		Clients: 8, Sessions: 8, RequestTimeout: 500 * options.Millisecond, CheckHistories: true,
		ClientEvery: 50 * options.Millisecond, BatchMax: 2, CommandMax: 16, OperatorEvery: 500 * options.Millisecond,
	}
}

// steady is a calm cluster of three with a leader that has committed commands.
func steady(t *testing.T) (*Simulation, *cluster.Server, *cluster.Server) {
	return steadyCluster(t, false)
}

// steadyWithSpec is the same, followed with the specification.
func steadyWithSpec(t *testing.T) (*Simulation, *cluster.Server, *cluster.Server) {
	return steadyCluster(t, true)
}

func steadyCluster(t *testing.T, spec bool) (*Simulation, *cluster.Server, *cluster.Server) {
	t.Helper()
	options := calmOptions()
	options.Spec = spec
	w := &Simulation{}
	w.Reset(&options, decisions.Random(1))
	w.begin()
	w.Until(options.FaultPhase)
	leader := w.EstablishedLeader()
	if w.Failure != nil || leader == nil || w.Invariants.CommitIndex() < 10 {
		t.Fatalf("the cluster is not steady: %v, %s", w.Failure, w.status())
	}
	return w, leader, w.Servers[(leader.Slot+1)%3]
}

// violations are histories that no correct cluster has, each with the rule that
// must notice it. They begin from a steady cluster and tell the oracles, or make
// them believe, what did not happen.
var violations = []struct {
	name, rule string
	violate    func(w *Simulation, leader, follower *cluster.Server)
}{
	{"two leaders in a term", "election-safety", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.CheckElection(leader)
	}},
	{"a leader without votes", "vote-quorum", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.Leaders = w.Invariants.Leaders[:0]
		w.Invariants.Ballots.Reset()
		w.Invariants.CheckElection(leader)
	}},
	{"a leader without a committed entry", "leader-completeness", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.Leaders = w.Invariants.Leaders[:0]
		w.Invariants.Committed = append(w.Invariants.Committed[:1], invariants.CommittedEntry{Entry: referencelog.Entry{Term: 0, Hash: 1}, In: 0})
		leader.Disk.WrittenLog.Base = 0
		w.Invariants.CheckElection(leader)
	}},
	{"two votes in a term, told", "one-vote", func(w *Simulation, leader, follower *cluster.Server) {
		w.Invariants.Ballots.Add(follower.LastState.Term+1, leader.Member, follower.Incarnation)
		follower.Disk.DurableLog.Hard.Term = follower.LastState.Term + 2
		w.Invariants.CheckVote(follower, follower.LastState.Term+1, follower.Member)
	}},
	{"two votes in a term, saved", "one-vote", func(w *Simulation, leader, follower *cluster.Server) {
		follower.Disk.WrittenLog.Hard.Vote = leader.Member
		hard := follower.Disk.WrittenLog.Hard
		hard.Vote = follower.Member
		w.Invariants.Wrote(&follower.Disk, &raft.Write{Kind: raft.WriteHardState, HardState: hard}, &referencelog.Write{})
	}},
	{"a term that falls", "term-monotonic", func(w *Simulation, _, follower *cluster.Server) {
		hard := follower.Disk.WrittenLog.Hard
		hard.Term--
		w.Invariants.Wrote(&follower.Disk, &raft.Write{Kind: raft.WriteHardState, HardState: hard}, &referencelog.Write{})
	}},
	{"a vote that is sent before it is saved", "persist-before-send", func(w *Simulation, leader, follower *cluster.Server) {
		m := raft.Message{Kind: raft.VoteReply, From: follower.Member, To: leader.Member, Term: follower.LastState.Term}
		follower.Disk.DurableLog.Hard.Vote = raft.Member{}
		w.Invariants.Sent(follower, &m)
	}},
	{"a term that is sent before it is saved", "persist-before-send", func(w *Simulation, leader, follower *cluster.Server) {
		m := raft.Message{Kind: raft.HeartbeatReply, From: follower.Member, To: leader.Member, Term: follower.LastState.Term + 1}
		w.Invariants.Sent(follower, &m)
	}},
	{"entries acknowledged before they are saved", "persist-before-send", func(w *Simulation, leader, follower *cluster.Server) {
		m := raft.Message{
			Kind: raft.AppendReply, From: follower.Member, To: leader.Member,
			Term: follower.LastState.Term, Index: follower.Disk.DurableLog.Last + 1,
		}
		w.Invariants.Sent(follower, &m)
	}},
	{"other entries acknowledged than the leader has", "match-index", func(w *Simulation, leader, follower *cluster.Server) {
		follower.Disk.DurableLog.Entries[follower.Disk.DurableLog.Last].Hash++
		m := raft.Message{
			Kind: raft.AppendReply, From: follower.Member, To: leader.Member,
			Term: follower.LastState.Term, Index: follower.Disk.DurableLog.Last,
		}
		w.Invariants.Sent(follower, &m)
	}},
	{"more acknowledged than was asked about", "match-index", func(w *Simulation, _, follower *cluster.Server) {
		out := raft.Effects{Count: 1}
		out.Messages[0] = raft.Message{Kind: raft.AppendReply, Index: follower.LastState.Commit + 1}
		w.Invariants.CheckReplyIndex(follower, &raft.Message{Kind: raft.Append, Last: follower.LastState.Commit}, &out)
	}},
	{"a leader that counts on too much", "match-index", func(w *Simulation, leader, follower *cluster.Server) {
		follower.Disk.DurableLog.Last--
		w.Invariants.CheckMatchIndex(leader, follower.Member)
	}},
	{"two entries of one index and term", "log-matching", func(w *Simulation, leader, _ *cluster.Server) {
		d := &leader.Disk
		k := d.WrittenLog.At(d.WrittenLog.Last)
		d.WrittenLog.Last--
		e := raft.Entry{Index: d.WrittenLog.Last + 1, Term: k.Term, Data: []byte("another")}
		w.Invariants.Wrote(d, &raft.Write{Kind: raft.WriteEntries, Entries: []raft.Entry{e}}, &referencelog.Write{Kind: raft.WriteEntries})
	}},
	{"a leader that removes entries", "leader-append-only", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.Wrote(&leader.Disk, &raft.Write{Kind: raft.WriteTruncate, Index: leader.Disk.WrittenLog.Last}, &referencelog.Write{})
	}},
	{"entries removed without a conflict", "truncate-on-conflict", func(w *Simulation, _, follower *cluster.Server) {
		last := follower.Disk.WrittenLog.Put
		last(follower.Disk.WrittenLog.At(follower.Disk.WrittenLog.Last))
		index := follower.Disk.WrittenLog.Last
		in := raft.Input{Kind: raft.Receive, Message: raft.Message{
			Kind: raft.Append, Index: index - 1, Last: index, EntryTerm: follower.Disk.WrittenLog.At(index).Term,
		}}
		w.Invariants.CheckConflict(follower, &in, index)
	}},
	{"committed entries removed", "commit-safety", func(w *Simulation, _, follower *cluster.Server) {
		w.Invariants.CheckConflict(follower, &raft.Input{Kind: raft.Receive}, follower.LastState.Commit)
	}},
	{"a commit that no leader made", "commit-safety", func(w *Simulation, _, follower *cluster.Server) {
		follower.LastState.Commit = w.Invariants.CommitIndex() + 1
		w.Invariants.Settled(follower)
	}},
	{"a commit of something else", "commit-safety", func(w *Simulation, _, follower *cluster.Server) {
		follower.LastState.Checked = 0
		follower.Disk.WrittenLog.Entries[follower.LastState.Commit].Hash++
		w.Invariants.Settled(follower)
	}},
	{"a commit of an earlier term's entry", "own-term-commit", func(w *Simulation, leader, _ *cluster.Server) {
		leader.Disk.WrittenLog.Entries[leader.LastState.Commit].Term--
		w.Invariants.CheckCommit(leader, leader.Driver.Node())
	}},
	{"a commit without a quorum", "durable-quorum", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.Committed = w.Invariants.Committed[:len(w.Invariants.Committed)-1]
		for _, s := range w.Servers {
			if s != leader {
				s.Disk.DurableLog.Last = 0
			}
		}
		w.Invariants.CheckCommit(leader, leader.Driver.Node())
	}},
	{"a commit with a quorum of one half only", "durable-quorum", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.Committed = w.Invariants.Committed[:len(w.Invariants.Committed)-1]
		c := &leader.LastState.Configuration
		c.Members[5], c.Members[6] = raft.Member{ID: 9}, raft.Member{ID: 10}
		c.Outgoing = 1<<leader.Slot | 1<<5 | 1<<6
		w.Invariants.CheckCommit(leader, leader.Driver.Node())
	}},
	{"a snapshot of what is not committed", "commit-safety", func(w *Simulation, _, follower *cluster.Server) {
		s := raft.Snapshot{Index: w.Invariants.CommitIndex() + 1, Term: 1}
		w.Invariants.Wrote(&follower.Disk, &raft.Write{Kind: raft.WriteInstall, Snapshot: &s}, &referencelog.Write{})
	}},
	{"a state machine of its own", "state-machine-safety", func(w *Simulation, _, follower *cluster.Server) {
		follower.Machine.Hash++
		w.Invariants.Applied(follower)
	}},
	{"a snapshot of other bytes than another's", "state-machine-safety", func(w *Simulation, leader, follower *cluster.Server) {
		w.Invariants.SnapshotSaved(leader, 1)
		follower.Machine.Index = leader.Machine.Index
		w.Invariants.SnapshotSaved(follower, 2)
	}},
	{"a command that runs twice", "exactly-once", func(w *Simulation, leader, _ *cluster.Server) {
		c, response := busyClient(w)
		run := func(index raft.Index) {
			e := raft.Entry{Index: index, Data: make([]byte, workload.CommandBytesMax)}
			e.Data[0] = byte(c.Put(e.Data[1:]))
			a := &leader.Machine.Recent[index%machine.RecentMax]
			a.Index, a.Length, leader.Machine.Registers.Ran = index, copy(a.Response[:], response), true
			w.Workload.Executed(leader, &e)
		}
		run(w.Invariants.CommitIndex() + 1)
		run(w.Invariants.CommitIndex() + 2)
	}},
	{"an answer to a command that never ran", "exactly-once", func(w *Simulation, _, _ *cluster.Server) {
		c, response := busyClient(w)
		c.Sequence++
		w.Workload.Answered(c, c.Serial, response)
	}},
	{"an answer that makes no sense", "session", func(w *Simulation, _, _ *cluster.Server) {
		c, _ := busyClient(w)
		w.Workload.Answered(c, c.Serial, []byte{byte(session.StaleSequence)})
	}},
	{"an acknowledged command that a machine does not hold", "durability", func(w *Simulation, leader, follower *cluster.Server) {
		w.Invariants.RecordAck(leader, leader.Machine.Index, leader.Machine.Result())
		w.Invariants.Results = w.Invariants.Results[:1] // or an invariant would be first
		follower.Machine.Index = leader.Machine.Index
		follower.Machine.Hash = leader.Machine.Hash + 1
		w.Invariants.Applied(follower)
	}},
	{"two clients told of different commands in one place", "durability", func(w *Simulation, leader, follower *cluster.Server) {
		w.Invariants.RecordAck(leader, w.Invariants.CommitIndex()+1, 1)
		w.Invariants.RecordAck(follower, w.Invariants.CommitIndex()+1, 2)
	}},
	{"a client told of something else than was applied before", "durability", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.RecordAck(leader, leader.Machine.Index, leader.Machine.Result()+1)
	}},
	{"machines that differ in the end", "durability", func(w *Simulation, leader, follower *cluster.Server) {
		follower.Machine.Index = leader.Machine.Index
		follower.Machine.Hash = leader.Machine.Hash + 1
		w.Invariants.CheckAgreement()
	}},
	{"a read of what is not there", "value", func(w *Simulation, leader, _ *cluster.Server) {
		index := leader.Machine.Index
		leader.Machine.Format(8)
		leader.Machine.Index = index
		for at := range uint8(register.Registers) {
			w.Workload.ServeRead(leader, &workload.Query{Where: at, Point: raft.ReadPoint{Mode: raft.Stale}})
		}
	}},
	{"a history that nothing explains", "linearizability", func(w *Simulation, _, _ *cluster.Server) {
		c, _ := busyClient(w)
		c.Input = linearizability.RegisterInput{Kind: linearizability.Read}
		w.Workload.Invoke(c)
		w.Workload.History.Complete(c, linearizability.RegisterOutput{Value: 1 << 60})
		c.Doing = workload.Idle
		w.Workload.CheckHistories()
	}},
	{"a read that misses what was acknowledged", "read-safety", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.CheckRead(leader, new(raft.ReadPoint), w.Invariants.CommitIndex()+1)
	}},
	{"a lease while another leads", "lease", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.Leaders = invariants.Grow(w.Invariants.Leaders, uint64(leader.LastState.Term)+1)
		w.Invariants.Elected = leader.LastState.Term + 1
		w.Invariants.CheckLease(leader)
	}},
	{"a change of voters in one step", "configuration-safety", func(w *Simulation, leader, _ *cluster.Server) {
		next := leader.LastState.Configuration
		next.Voters &^= 1
		w.Invariants.CheckConfigurationChange(leader, &next)
	}},
	{"a voter that was no learner", "configuration-safety", func(w *Simulation, leader, _ *cluster.Server) {
		next := leader.LastState.Configuration
		next.Outgoing, next.Voters = next.Voters, next.Voters|1<<4
		next.Members[4] = raft.Member{ID: 9}
		w.Invariants.CheckConfigurationChange(leader, &next)
	}},
	{"a change on top of another", "configuration-safety", func(w *Simulation, leader, _ *cluster.Server) {
		leader.LastState.Configured = leader.LastState.Commit + 1
		next := leader.LastState.Configuration
		w.Invariants.CheckConfigurationChange(leader, &next)
	}},
	{"a proposal into the reserve", "flow-control", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.CheckProposalLimits(leader, &raft.Input{Count: 1, Room: raft.Room{Entries: w.Options.Reserve}})
	}},
	{"a proposal beyond what may be uncommitted", "flow-control", func(w *Simulation, leader, _ *cluster.Server) {
		leader.LastState.Commit -= 2
		w.Invariants.CheckProposalLimits(leader, &raft.Input{Count: 1, Bytes: w.Options.MaxUncommitted, Room: leader.Disk.Room()})
	}},
	{"a message that is too large", "flow-control", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.CheckMessageSize(leader, &raft.Message{Kind: raft.Append, Index: 1, Last: 3, Bytes: w.Options.MaxMessageBytes + 1})
	}},
	{"a proposal that is not committed", "fate", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.CheckFate(leader, 2, 99, raft.Committed)
	}},
	{"a proposal that is committed after all", "fate", func(w *Simulation, leader, _ *cluster.Server) {
		w.Invariants.CheckFate(leader, 2, w.Invariants.Committed[2].Term, raft.Superseded)
	}},
	{"a store that forgets", "store", func(w *Simulation, _, follower *cluster.Server) {
		follower.Disk.DurableLog.Hard.Term++
		w.Invariants.Recovered(follower)
	}},
	{"a commit index on disk beyond the log", "durable-commit", func(w *Simulation, _, follower *cluster.Server) {
		follower.Disk.DurableLog.Hard.Commit = follower.Disk.DurableLog.Last + 1
		w.Invariants.Persisted(&follower.Disk, &referencelog.Write{Kind: raft.WriteHardState})
	}},
	{"an assertion that fails", "assertion", func(w *Simulation, _, _ *cluster.Server) {
		defer w.RecoverPanic()
		panic("it does not hold")
	}},
	{"a term that grows although all is well", "stability", func(w *Simulation, leader, _ *cluster.Server) {
		w.expectSame(leader, leader.LastState.Term-1, "in this test")
	}},
	{"no leader although all is well", "liveness-leader", func(w *Simulation, _, _ *cluster.Server) {
		w.endFaults()
		for from := range w.Count {
			for to := range w.Count {
				w.Network.Links[from][to].Cut = true
			}
		}
		w.expectLeader()
	}},
	{"a core without a leader although it is whole", "liveness-leader", func(w *Simulation, leader, follower *cluster.Server) {
		w.healOnly(1<<leader.Slot | 1<<follower.Slot)
		w.Network.Links[leader.Slot][follower.Slot].Cut = true
		w.expectLeader()
	}},
	{"a core whose term grows for one outside", "stability", func(w *Simulation, leader, follower *cluster.Server) {
		w.healOnly(1<<leader.Slot | 1<<follower.Slot)
		follower.LastState.Term++
		w.expectSame(leader, leader.LastState.Term, "in this test")
	}},
	{"a member that never catches up", "liveness-convergence", func(w *Simulation, leader, follower *cluster.Server) {
		w.endFaults()
		w.Network.Links[leader.Slot][follower.Slot].Cut = true
		follower.Machine.Index--
		w.expectConvergence()
	}},
}

// busyClient is a client that waits for the answer to a command, and the answer.
func busyClient(w *Simulation) (*workload.Client, []byte) {
	c := &w.Workload.Clients[0]
	c.Session, c.Sequence, c.Doing, c.Attempts = 1, 1<<40, workload.Commanding, 1
	c.Input = linearizability.RegisterInput{Kind: linearizability.Write, Value: 77}
	c.Serial++
	w.Workload.Invoke(c)
	response := []byte{byte(session.Done), byte(register.Done)}
	return c, binary.LittleEndian.AppendUint64(response, c.Input.Value)
}

func TestEveryOracleNoticesWhatItIsThereFor(t *testing.T) {
	for _, v := range violations {
		t.Run(v.name, func(t *testing.T) {
			w, leader, follower := steady(t)
			v.violate(w, leader, follower)
			if f := w.Failure; f == nil || f.Rule != v.rule {
				t.Errorf("%s was to be noticed, but what was is %v", v.rule, f)
			}
		})
	}
}
