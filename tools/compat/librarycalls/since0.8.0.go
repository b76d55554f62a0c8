//go:build !before0.8.0

package main

import (
	"bytes"
	"context"
	"io"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

func init() {
	sentinels["client.ErrLocked"] = client.ErrLocked
	sentinels["client.ErrLockLost"] = client.ErrLockLost
	scenarios["voters"] = voters
	scenarios["lead"] = lead
	scenarios["backup"] = backupAndRestore
	scenarios["transactions"] = transactions
	scenarios["locks"] = locks
}

func voters(s *scenario) {
	leader := s.startLeader()
	follower := s.startJoined()
	s.note("AddVoter at a server that has only joined", follower.AddVoter(s.ctx, member(3), s.newAddress()))
	s.note("AddVoter with the ID 0", leader.AddVoter(s.ctx, member(0), s.newAddress()))
	s.note("AddVoter", leader.AddVoter(s.ctx, member(2), follower.Address()))
	s.awaitReads(follower)
	s.note("AddVoter again", leader.AddVoter(s.ctx, member(2), follower.Address()))
	s.note("AddVoter of the leader", leader.AddVoter(s.ctx, member(1), leader.Address()))
	s.note("AddVoter of a voter without an address", leader.AddVoter(s.ctx, member(2), ""))
	s.note("AddVoter of a voter at a wrong address", leader.AddVoter(s.ctx, member(2), s.newAddress()))
	s.note("AddVoter of a voter at a follower", follower.AddVoter(s.ctx, member(2), follower.Address()))
	s.note("AddVoter at a follower", follower.AddVoter(s.ctx, member(3), s.newAddress()))
	s.note("AddVoter in place of a running member", leader.AddVoter(s.ctx, raft.Member{ID: 2, Incarnation: 2}, follower.Address()))
	s.noteMembers("in the end", leader)

	s.must("Close", follower.Close(s.ctx))
	s.await("the leader to step down", func() bool { return s.statusOf(leader).Leader.ID == 0 })
	s.noteRequests(" without a quorum", leader)
	s.note("AddVoter without a quorum", leader.AddVoter(s.ctx, member(3), s.newAddress()))
	s.note("Backup without a quorum", leader.Backup(s.ctx, io.Discard))
}

func lead(s *scenario) {
	n := s.startLeader()
	index, err := n.Applied(s.ctx, 0)
	s.note("Applied", err, index > 0)
	s.note("Applied of a future entry", errorOf(n.Applied(s.briefly(), 1<<40)))
	ctx, cancel := context.WithCancelCause(s.ctx)
	defer cancel(nil)
	s.note("Lead", n.Lead(ctx, func(ctx context.Context, term server.LeaderTerm) {
		response, err := term.Propose(ctx, addition(7))
		s.note("Propose in a term", err, valueOf(response))
		cancel(nil)
	}))

	// Cancel a context with another request's error as its cause, as errgroup does when one request of a group fails.
	ctx, cancel = context.WithCancelCause(s.ctx)
	cancel(errorOf(s.startJoined().Propose(s.ctx, addition(1))))
	s.note("Applied that another error has ended", errorOf(n.Applied(ctx, 1<<40)))
	s.must("Close", n.Close(s.ctx))
	s.note("Lead after Close", n.Lead(s.ctx, func(context.Context, server.LeaderTerm) {}))
	s.note("Applied after Close", errorOf(n.Applied(s.ctx, 1<<40)))
}

func backupAndRestore(s *scenario) {
	original := s.startLeader()
	s.must("Propose", errorOf(original.Propose(s.ctx, addition(7))))
	var backup bytes.Buffer
	s.must("Backup", original.Backup(s.ctx, &backup))
	s.note("Recover of a running server", errorOf(server.Recover(original.config.Directory, 0, io.Discard)))
	s.must("Close", original.Close(s.ctx))
	s.note("Recover", errorOf(server.Recover(original.config.Directory, 0, io.Discard)))

	n := s.startServer(s.serverConfig())
	restore := func(data []byte, first raft.Index) error {
		return n.Restore(s.ctx, bytes.NewReader(data), first, &raft.Identity{Cluster: clusterID + 1, Self: member(1)}, onlyVoter())
	}
	const high = 1 << 40
	s.note("Restore of nothing", restore(nil, high))
	s.note("Restore of a truncated backup", restore(backup.Bytes()[:backup.Len()-3], high))
	s.note("Restore at a low index", restore(backup.Bytes(), 1))
	s.note("Restore", restore(backup.Bytes(), high))
	s.note("Restore again", restore(backup.Bytes(), high))
	s.awaitReads(n)
	s.noteRead("Read after Restore", n, raft.Stale)
}

func transactions(s *scenario) {
	c := s.startStore("a", "b")
	transact := func(call string, conditions []client.Condition, changes ...client.Change) {
		outcome, err := c.Transact(s.ctx, conditions, changes...)
		s.note(call, err, outcome.Applied, outcome.Revision, outcome.Failed)
	}
	expiring := client.Change{Key: "c", TTL: time.Hour}
	transact("Transact", []client.Condition{{Key: "a", Revision: 1}}, client.Change{Key: "b", Delete: true}, expiring)
	transact("Transact with a false condition", []client.Condition{{Key: "b"}, {Key: "a"}}, expiring)
	transact("Transact of nothing", nil)
	transact("Transact with a key twice", nil, expiring, expiring)
	transact("Transact with a short TTL", nil, client.Change{Key: "d", TTL: time.Millisecond})
	for _, key := range []string{"a", "b", "c"} {
		renewed, err := c.Renew(s.ctx, key, 0)
		s.note("Renew of "+key, err, renewed)
	}
	page, err := first(c.List(s.ctx, client.Range{Limit: 1}))
	s.note("List", err, len(page.Items), page.More, page.Revision)
	mirrored, err := first(c.Mirror(s.ctx, ""))
	s.note("Mirror", err, len(mirrored.Items), mirrored.Revision)
	s.noteEvent("WatchAfter a later page", c.WatchAfter(s.ctx, "", client.Page{After: "a"}))
	s.noteEvent("WatchAfter another cluster's page", c.WatchAfter(s.ctx, "", client.Page{Cluster: clusterID + 1}))
}

func locks(s *scenario) {
	c := s.startStore()
	s.note("Lock without a TTL", errorOf(c.Lock(s.ctx, "lock", nil, 0)))
	s.note("Lock without a name", errorOf(c.Lock(s.ctx, "", nil, time.Hour)))
	lock, err := c.Lock(s.ctx, "lock", nil, time.Hour)
	s.must("Lock", err)
	s.note("Token and Held", nil, lock.Token(), lock.Held().Key, lock.Held().Revision)
	s.note("TryLock of a held lock", errorOf(c.TryLock(s.ctx, "lock", nil, time.Hour)))
	s.note("Unlock", lock.Unlock(s.ctx))
	s.note("Unlock again", lock.Unlock(s.ctx))
	s.note("Context after Unlock", context.Cause(lock.Context()))

	lock, err = c.TryLock(s.ctx, "lock", nil, time.Hour)
	s.must("TryLock", err)
	s.note("Close with a held lock", c.Close())
	s.await("the end of the lock's context", func() bool { return lock.Context().Err() != nil })
	s.note("Context after Close", context.Cause(lock.Context()))
	s.note("Unlock after Close", lock.Unlock(s.ctx))
	s.note("Lock after Close", errorOf(c.Lock(s.ctx, "lock", nil, time.Hour)))
}
