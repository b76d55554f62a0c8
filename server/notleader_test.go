package server_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

func (v virtualServers) expectNotLeader(request string, err error, want bool) {
	v.Helper()
	got := errors.Is(err, server.ErrNotLeader)
	if err == nil || got != want {
		v.Errorf("%s: got %v, which matches ErrNotLeader: %t; want an error, and %t", request, err, got, want)
	}
}

func TestAFollowerRefusesRequestsForTheLeaderWithErrNotLeader(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		_, follower := v.startPair(new(ledger.Ledger))
		ctx := v.within(time.Minute)
		_, err := follower.Propose(ctx, []byte("command"))
		v.expectNotLeader("Propose", err, true)
		v.expectNotLeader("a lease read", follower.Read(ctx, raft.Lease, nil), true)
		v.expectNotLeader("AddVoter", follower.AddVoter(ctx, memberWith(3), memhosts.PeerAddress(3)), true)
		v.expectNotLeader("Remove", follower.Remove(ctx, 1), true)
		v.expectNotLeader("Transfer", follower.Transfer(ctx, memberWith(2)), true)
	})
}

func TestAServerWithoutALeaderRefusesRequestsWithErrNotLeader(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		former, _ := v.startPair(new(ledger.Ledger))
		v.Network.Cut(memhosts.Host(1), memhosts.Host(2))
		time.Sleep(10 * time.Second)
		_, err := former.Propose(v.Context(), []byte("command"))
		v.expectNotLeader("Propose", err, true)
		v.expectNotLeader("a linearizable read", former.Read(v.Context(), raft.Linearizable, nil), true)
	})
}

func TestACommandInFlightWhenLeadershipIsLostDoesNotMatchErrNotLeader(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		leader, _ := v.startPair(new(ledger.Ledger))
		v.Network.Cut(memhosts.Host(1), memhosts.Host(2))
		_, err := leader.Propose(v.within(time.Minute), []byte("command"))
		v.expectNotLeader("Propose", err, false)
	})
}

func TestAChangeThatHasBegunDoesNotMatchErrNotLeader(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		leader, _ := v.startPair(new(ledger.Ledger))
		time.AfterFunc(5*time.Second, func() { v.Network.Cut(memhosts.Host(1), memhosts.Host(2)) })
		v.expectNotLeader("AddVoter", leader.AddVoter(v.within(time.Minute), memberWith(3), memhosts.PeerAddress(3)), false)
	})
}

func TestTheCauseOfACancellationDoesNotMakeACommandMatchErrNotLeader(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		leader, _ := v.startPair(new(ledger.Ledger))
		v.Network.Cut(memhosts.Host(1), memhosts.Host(2))
		ctx, cancel := context.WithTimeoutCause(v.Context(), time.Millisecond, server.ErrNotLeader)
		defer cancel()
		_, err := leader.Propose(ctx, []byte("command"))
		v.expectNotLeader("Propose", err, false)
	})
}
