package server_test

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

func TestAddVoterUsesACorrectedAddress(t *testing.T) {
	for _, firstCall := range []time.Duration{time.Millisecond, time.Minute} {
		withVirtualServers(t, func(v virtualServers) {
			leader, joiner := v.startLeader(1, new(ledger.Ledger)), v.startJoiner(2)
			_ = leader.AddVoter(v.within(firstCall), memberWith(2), memhosts.PeerAddress(9))
			err := leader.AddVoter(v.within(10*time.Second), memberWith(2), joiner.Address())
			if err != nil {
				v.Errorf("after a call of %v with a wrong address: got %v, want success", firstCall, err)
			}
		})
	}
}

func TestAddVoterKeepsTheAddressOfALearnerThatAnswers(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		leader, learner := v.startLeader(1, new(ledger.Ledger)), v.startJoiner(2)
		members := [raft.MaxMembers]raft.Member{memberWith(1), memberWith(2)}
		v.succeed(leader.Introduce(v.Context(), 2, learner.Address(), ""))
		v.succeed(leader.Change(v.Context(), &raft.Configuration{Members: members, Voters: 0b01, Learners: 0b10}))
		time.Sleep(10 * time.Second)
		other := memhosts.PeerAddress(9)
		v.succeed(leader.AddVoter(v.within(time.Minute), memberWith(2), other))
		got := v.Network.Dials(other)
		if got != 0 {
			v.Errorf("got %d dials of the other address, want 0", got)
		}
	})
}

func TestAddVoterWithoutAnAddressKeepsThatOfASilentLearner(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		leader, want := v.startLeader(1, new(ledger.Ledger)), memhosts.PeerAddress(2)
		_ = leader.AddVoter(v.within(10*time.Second), memberWith(2), want)
		_ = leader.AddVoter(v.within(10*time.Second), memberWith(2), "")
		status, err := leader.Status(v.Context())
		v.succeed(err)
		got := status.Members[1].Address
		if got != want {
			v.Errorf("got %q, want %q", got, want)
		}
	})
}

// The leader has moved too, so the member that moves next can't find it.
func TestAddVoterCorrectsTheAddressOfAVoterThatHasMoved(t *testing.T) {
	for _, absence := range []time.Duration{0, time.Minute} {
		withVirtualServers(t, func(v virtualServers) {
			servers, _ := v.startTallies(3)
			v.succeed(servers[1].Close(v.Context()))
			v.port = "7301"
			v.succeed(servers[2].Close(v.Context()))
			leader := v.start(2, new(tally))
			for v.statusOf(leader).Role != raft.Leader {
				_ = servers[0].Transfer(v.Context(), memberWith(2))
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(absence)
			moved := v.start(3, new(tally))
			v.succeed(leader.AddVoter(v.within(time.Minute), memberWith(3), moved.Address()))
			time.Sleep(5 * time.Second)
			if err := moved.Read(v.within(time.Second), raft.Linearizable, nil); err != nil {
				v.Errorf("a read after an absence of %v: got %v, want success", absence, err)
			}
		})
	}
}

func TestAddVoterKeepsTheAddressOfAVoterThatAnswers(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		leader, _ := v.startPair(new(ledger.Ledger))
		other := memhosts.PeerAddress(9)
		v.succeed(leader.AddVoter(v.within(time.Second), memberWith(1), other))
		v.succeed(leader.AddVoter(v.within(time.Second), memberWith(2), other))
		time.Sleep(10 * time.Second)
		if got := v.Network.Dials(other); got != 0 {
			v.Errorf("got %d dials of the other address, want 0", got)
		}
	})
}

func TestAddVoterOnAFollowerSucceedsForAVoterWithAnotherAddress(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		servers, _ := v.startTallies(3)
		time.Sleep(10 * time.Second)
		if err := servers[1].AddVoter(v.within(time.Second), memberWith(3), memhosts.PeerAddress(9)); err != nil {
			v.Errorf("got %v, want success", err)
		}
	})
}

func TestAServerThatHasAskedTooEarlyJoinsLater(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		early := v.start(2, new(ledger.Ledger))
		if err := early.Join(v.Context(), &raft.Identity{Self: memberWith(2)}); err == nil {
			v.Error("joining with the cluster ID of an empty server: got success, want a refusal")
		}
		leader := v.startLeader(1, new(ledger.Ledger))
		v.succeed(early.Join(v.Context(), &raft.Identity{Cluster: v.statusOf(leader).Identity.Cluster, Self: memberWith(2)}))
		v.succeed(leader.AddVoter(v.within(time.Minute), memberWith(2), early.Address()))
	})
}

func TestASingleServerWithTheClusterIDZeroServesAfterARestart(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		s := v.start(1, new(tally))
		initial := raft.Configuration{Members: [raft.MaxMembers]raft.Member{memberWith(1)}, Voters: 1}
		v.succeed(s.Bootstrap(v.Context(), &raft.Identity{Self: memberWith(1)}, &initial))
		v.succeed(s.Close(v.Context()))
		s = v.start(1, new(tally))
		v.succeed(v.proposeAnywhere([]*server.Server{s}, []byte("x"), 5*time.Second, time.Second))
	})
}
