package spec

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryLeaseGuardRefusesItsAction(t *testing.T) { checkGuards(t, leaseGuards) }

var leaseGuards = []guard{
	{"a promise is made in the round's term", func(t *testing.T) *Refusal {
		return withDeposedLeader(t).Promise(2, 2, 1)
	}, func(t *testing.T) *Refusal {
		return withDeposedLeader(t).Promise(2, 1, 1)
	}, "it is in term 2, and the round of term 1"},
	{"a promise forbids a campaign until the lease expires", func(t *testing.T) *Refusal {
		c := withLease(t)
		c.Expire(1, 2)
		return c.Timeout(2)
	}, func(t *testing.T) *Refusal {
		c := withLease(t)
		c.Expire(1, 1)
		return c.Timeout(2)
	}, "a lease that has not expired"},
	{"a promise forbids a vote until the lease expires", func(t *testing.T) *Refusal {
		c := withLease(t)
		c.Expire(1, 2)
		return c.askForVote(3, 2)
	}, func(t *testing.T) *Refusal {
		return withLease(t).askForVote(3, 2)
	}, "a lease that has not expired"},
	{"a promise outlasts a restart", func(t *testing.T) *Refusal {
		c := withLease(t)
		c.Crash(3)
		c.must(c.Restart(3, 0))
		return c.Timeout(3)
	}, func(t *testing.T) *Refusal {
		c := withLease(t)
		c.Crash(2)
		c.must(c.Restart(2, 0))
		return c.Timeout(2)
	}, "a lease that has not expired"},
	{"a transfer frees the votes of the next term only", func(t *testing.T) *Refusal {
		c := withLease(t)
		c.must(c.HandOver(1))
		return c.askForVote(3, 2)
	}, func(t *testing.T) *Refusal {
		c := withLease(t)
		c.must(c.HandOver(1), c.Timeout(3))
		return c.askForVote(3, 2)
	}, "a lease that has not expired"},
	{"leaders hand over", func(t *testing.T) *Refusal {
		return withLease(t).HandOver(1)
	}, func(t *testing.T) *Refusal {
		return withLease(t).HandOver(2)
	}, "its role is follower"},
	{"leaders read by a lease", func(t *testing.T) *Refusal {
		return withLease(t).readByLease(1)
	}, func(t *testing.T) *Refusal {
		return withLease(t).readByLease(2)
	}, "its role is follower"},
	{"a transfer ends the lease", func(t *testing.T) *Refusal {
		return withLease(t).readByLease(1)
	}, func(t *testing.T) *Refusal {
		c := withLease(t)
		c.must(c.HandOver(1))
		return c.readByLease(1)
	}, "ends its lease of term 1"},
	{"a lease read is accepted after it began", func(t *testing.T) *Refusal {
		return withLease(t).readByLease(1)
	}, func(t *testing.T) *Refusal {
		return withLease(t).AcceptLeaseRead(1, 1)
	}, "has not begun"},
	{"a read is accepted once", func(t *testing.T) *Refusal {
		return withLease(t).readByLease(1)
	}, func(t *testing.T) *Refusal {
		c := withLease(t)
		c.accept(1, 1)
		return c.AcceptLeaseRead(1, 1)
	}, "is accepted already"},
	{"an expired lease confirms no read", func(t *testing.T) *Refusal {
		c := withLease(t)
		c.Expire(1, 1)
		return c.readByLease(1)
	}, func(t *testing.T) *Refusal {
		c := withLease(t)
		c.Expire(1, 2)
		return c.readByLease(1)
	}, "the leases up to round 2 had expired"},
	{"an echo is not a promise", func(t *testing.T) *Refusal {
		c := withLeader(t)
		c.promise(1, 1, 2)
		return c.readByLease(1)
	}, func(t *testing.T) *Refusal {
		c := withLeader(t)
		c.echo(1, 1, 2)
		return c.readByLease(1)
	}, "no quorum supports"},
	{"both halves of a joint configuration promise", func(t *testing.T) *Refusal {
		c := withJointConfiguration(t)
		c.promise(1, 1, 2, 4)
		return c.readByLease(1)
	}, func(t *testing.T) *Refusal {
		c := withJointConfiguration(t)
		c.promise(1, 1, 4, 5)
		return c.readByLease(1)
	}, "no quorum supports"},
}

// promise has a leader send a round, whose lease some followers support.
func (c *cluster) promise(i Server, round uint64, followers ...Server) {
	c.t.Helper()
	c.echo(i, round, followers...)
	for _, j := range followers {
		c.must(c.Promise(j, c.servers[i].term, round))
	}
}

// askForVote has a server campaign, and returns why another one can't vote for it.
func (c *cluster) askForVote(candidate, voter Server) *Refusal {
	c.t.Helper()
	c.campaign(candidate, voter)
	c.must(c.UpdateTerm(voter, candidate, c.servers[candidate].term))
	return c.HandleRequestVote(voter, candidate)
}

// readByLease begins the first read at a server, and returns why its lease does not confirm the read.
func (c *cluster) readByLease(i Server) *Refusal {
	c.t.Helper()
	c.must(c.BeginRead(i, 1))
	if refusal := c.AcceptLeaseRead(i, 1); refusal != nil {
		return refusal
	}
	return c.ConfirmRead(i, 1)
}

// withLease has server 2 support the lease of server 1 for round 2. Server 3 has the same log, and is free to vote.
func withLease(t *testing.T) *cluster {
	t.Helper()
	c := withLeader(t)
	c.replicate(1, 3, 0)
	c.promise(1, 2, 2)
	return c
}

func TestIfAPromiseEndsBeforeItsLeaseADeposedLeaderConfirmsARead(t *testing.T) {
	c := audited(t)
	c.replicate(1, 2, 0)
	c.promise(1, 1, 2)
	c.Expire(1, 1)
	c.elect(2, 3)
	c.must(c.Audit(1000))
	c.rounds(1).expired = 0 // The leader's clock is too slow, so it still takes its lease to be valid.
	c.must(c.readByLease(1))
	if c.successor(1) != 2 {
		t.Errorf("the read's successor is term %d, want 2", c.successor(1))
	}
	const want = `"pending votes are free" is false for (server 2`
	if r := c.Audit(1000); r == nil || !strings.Contains(r.Why, want) {
		t.Errorf("the audit says %v, want %s", r, want)
	}
}

// outwait lets the leases of all terms expire before every other election, and now and then not the latest round's.
func (w *walk) outwait() {
	if !w.leases || w.below(2) == 0 {
		return
	}
	for t := Term(1); t <= w.latest; t++ {
		round := w.rounds(t).latest
		if round > w.rounds(t).expired {
			if !w.often() {
				round--
			}
			w.Expire(t, round)
			w.taken["Expire"]++
		}
	}
}

// readByLease has a leader read without a round. Before that it may renew its lease, and another server may try to
// depose it, with or without its consent.
func (w *walk) readByLease(i, j Server) {
	t := w.servers[i].term
	if !w.leases {
		return
	}
	if w.below(2) == 0 {
		w.renewLease(i, t)
	}
	if choice := w.below(12); choice < 3 {
		if choice == 0 {
			w.did("HandOver", w.HandOver(i))
		}
		w.unaware = i
		w.campaign(j)
		if choice == 1 { // A server that has failed to get votes may skip a term, which must not free its voters.
			w.campaign(j)
		}
	}
	w.floors = append(w.floors, w.longest)
	r := Read(len(w.floors))
	w.did("BeginRead", w.BeginRead(i, r))
	if w.did("AcceptLeaseRead", w.AcceptLeaseRead(i, r)) && w.latest > t {
		w.deposed = append(w.deposed, r)
	}
	if w.confirm(i, w.recent(r)); w.broken == "" {
		w.serve(i, r)
	}
}

// renewLease has a leader send a round, whose lease most servers support.
func (w *walk) renewLease(i Server, t Term) {
	round := w.rounds(t).latest + 1
	w.did("SendRound", w.SendRound(i, round))
	for k := Server(1); k <= walkers; k++ {
		w.did("EchoRound", w.EchoRound(k, t, round))
		w.did("HandleEcho", w.HandleEcho(i, k, round))
		if k != i && w.below(3) != 0 {
			w.did("Promise", w.Promise(k, t, round))
		}
	}
}

// confirm has a leader try to confirm a read of either kind.
func (w *walk) confirm(i Server, r Read) {
	name := "ConfirmRead"
	if w.read(r).leased {
		name = "ConfirmRead by a lease"
	}
	if w.did(name, w.ConfirmRead(i, r)) && slices.Contains(w.deposed, r) {
		w.broken = "lease safety: a later term had a leader when a lease read was accepted"
	}
}
