package spec

import (
	"strings"
	"testing"
)

func TestEveryReadGuardRefusesItsAction(t *testing.T) { checkGuards(t, readGuards) }

var readGuards = []guard{
	{"a read waits for what is committed", func(t *testing.T) *Refusal {
		c := withLeader(t)
		return c.ReadIndex(1, 3)
	}, func(t *testing.T) *Refusal {
		c := withLeader(t)
		return c.ReadIndex(1, 2)
	}, "must wait for entry 3, not only for 2"},
	{"a read waits for an entry of the leader's term", func(t *testing.T) *Refusal {
		c := withDeposedLeader(t)
		return c.ReadIndex(3, 4)
	}, func(t *testing.T) *Refusal {
		c := withDeposedLeader(t)
		return c.ReadIndex(3, 3)
	}, "must wait for entry 4, not only for 3"},
	{"leaders answer reads", func(t *testing.T) *Refusal {
		c := withLeader(t)
		return c.ReadIndex(1, 3)
	}, func(t *testing.T) *Refusal {
		c := withLeader(t)
		return c.ReadIndex(2, 3)
	}, "it is follower"},
	{"reads are numbered in order", func(t *testing.T) *Refusal {
		c := withLeader(t)
		return c.BeginRead(1, 1)
	}, func(t *testing.T) *Refusal {
		c := withLeader(t)
		return c.BeginRead(1, 2)
	}, "the next read is 1"},
	{"a read is accepted after it began", func(t *testing.T) *Refusal {
		c := withLeader(t)
		c.must(c.BeginRead(2, 1))
		return c.AcceptRead(1, 1)
	}, func(t *testing.T) *Refusal {
		c := withLeader(t)
		return c.AcceptRead(1, 1)
	}, "has not begun"},
	{"a round is echoed after it began", func(t *testing.T) *Refusal {
		c := withLeader(t)
		c.echo(1, 1)
		return c.EchoRound(2, 1, 1)
	}, func(t *testing.T) *Refusal {
		c := withLeader(t)
		c.echo(1, 1)
		return c.EchoRound(2, 1, 2)
	}, "round 2 of term 1 has not begun"},
	{"an echo is received after it was sent", func(t *testing.T) *Refusal {
		c := withLeader(t)
		c.echo(1, 1, 2)
		return c.HandleEcho(1, 2, 1)
	}, func(t *testing.T) *Refusal {
		c := withLeader(t)
		c.echo(1, 1, 2)
		return c.HandleEcho(1, 3, 1)
	}, "3 has not echoed"},
	{"the round begins after the read", func(t *testing.T) *Refusal {
		c := withLeader(t)
		c.accept(1, 1)
		c.echo(1, 1, 2)
		return c.ConfirmRead(1, 1)
	}, func(t *testing.T) *Refusal {
		c := withLeader(t)
		c.echo(1, 1)
		c.accept(1, 1)
		c.echo(1, 1, 2)
		return c.ConfirmRead(1, 1)
	}, "no quorum has echoed a round after 1"},
	{"both halves of a joint configuration echo", func(t *testing.T) *Refusal {
		c := withJointConfiguration(t)
		c.accept(1, 1)
		c.echo(1, 1, 2, 4)
		return c.ConfirmRead(1, 1)
	}, func(t *testing.T) *Refusal {
		c := withJointConfiguration(t)
		c.accept(1, 1)
		c.echo(1, 1, 4, 5)
		return c.ConfirmRead(1, 1)
	}, "no quorum"},
	{"learners' echoes do not count", func(t *testing.T) *Refusal {
		c := withLearners(t)
		c.accept(1, 1)
		c.echo(1, 1, 2)
		return c.ConfirmRead(1, 1)
	}, func(t *testing.T) *Refusal {
		c := withLearners(t)
		c.accept(1, 1)
		c.echo(1, 1, 4, 5)
		return c.ConfirmRead(1, 1)
	}, "no quorum"},
	{"a confirmation serves earlier reads only", func(t *testing.T) *Refusal {
		c := withSecondReadConfirmed(t)
		return c.ServeRead(1, 1, 2, 3)
	}, func(t *testing.T) *Refusal {
		c := withSecondReadConfirmed(t)
		return c.ServeRead(1, 3, 2, 3)
	}, "in this order"},
	{"the read index is applied", func(t *testing.T) *Refusal {
		c := withSecondReadConfirmed(t)
		return c.ServeRead(1, 2, 2, 3)
	}, func(t *testing.T) *Refusal {
		c := withSecondReadConfirmed(t)
		return c.ServeRead(1, 2, 2, 2)
	}, "it has applied 2"},
}

// accept has a read begin at a leader, which accepts it.
func (c *cluster) accept(i Server, r Read) {
	c.t.Helper()
	c.must(c.BeginRead(i, r), c.AcceptRead(i, r))
}

// echo has a leader send a round, and receive the echoes of some followers.
func (c *cluster) echo(i Server, round uint64, followers ...Server) {
	c.t.Helper()
	c.must(c.SendRound(i, round))
	for _, j := range followers {
		c.must(c.EchoRound(j, c.servers[i].term, round), c.HandleEcho(i, j, round))
	}
}

// withSecondReadConfirmed has three reads begin at the leader.
func withSecondReadConfirmed(t *testing.T) *cluster {
	t.Helper()
	c := withLeader(t)
	c.must(c.BeginRead(1, 1))
	c.accept(1, 2)
	c.echo(1, 1, 2)
	c.must(c.ConfirmRead(1, 2), c.BeginRead(1, 3))
	return c
}

// withReadAtDeposedLeader has server 1 accept a read with index 1, after server 2 has committed entry 2 in term 2.
func withReadAtDeposedLeader(t *testing.T) *cluster {
	t.Helper()
	c := audited(t)
	c.replicate(1, 2, 0)
	c.must(c.AdvanceCommitIndex(1, 1))
	c.echo(1, 1, 2)
	c.elect(2, 3)
	c.propose(2, 22)
	c.replicate(2, 3, 0)
	c.must(c.AdvanceCommitIndex(2, 2))
	c.accept(1, 1)
	c.must(c.ReadIndex(1, 1), c.SendRound(1, 2), c.Audit(1000))
	return c
}

func TestADeposedLeaderCannotServeARead(t *testing.T) {
	c := withReadAtDeposedLeader(t)
	for step, r := range []*Refusal{
		c.EchoRound(2, 1, 2), c.EchoRound(3, 1, 2), c.HandleEcho(1, 2, 2), c.ConfirmRead(1, 1), c.ServeRead(1, 1, 1, 1),
	} {
		if r == nil {
			t.Errorf("step %d is enabled, want a refusal", step+1)
		}
	}
}

func TestWithoutTheRoundADeposedLeaderServesAStaleRead(t *testing.T) {
	c := withReadAtDeposedLeader(t)
	c.read(1).confirmed = true // This is the effect of ConfirmRead, without its guard.
	c.must(c.ServeRead(1, 1, 1, 1))
	const want = `"a read sees all that was committed before it began" is false for (entry 2 of term 2)`
	if r := c.Audit(0); r == nil || !strings.Contains(r.Why, want) {
		t.Errorf("the audit says %v, want %s", r, want)
	}
}
