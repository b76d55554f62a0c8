package service

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// These methods are for package servicetest, which reaches them through [Service.Cluster] and checks them after each test.

// InUse returns by name the counters that limit requests. They are zero while there is no request.
func (c *clusterServer) InUse() map[string]int64 {
	counts := map[string]int64{"pending bytes": c.host.pendingBytes.Load(), "unary requests": int64(len(c.host.inProgress))}
	if m := c.host.store(); m != nil {
		m.inQueues(func() { counts["queues for locks"] = int64(len(m.queues.byKey)) })
	}
	return counts
}

// OpenConnections returns how many connections of clients count towards their limit.
func (c *clusterServer) OpenConnections() int64 { return c.limit.open.Load() }

// StateHash returns a hash of a snapshot of the state machine and its sessions.
func (c *clusterServer) StateHash(ctx context.Context) (string, error) {
	var state statemachine.State
	if err := c.server.Read(ctx, raft.Stale, func() { state = statemachine.Freeze(c.host.machine) }); err != nil {
		return "", err
	}
	hash := sha256.New()
	err := statemachine.WriteState(state, hash)
	return fmt.Sprintf("%.8x", hash.Sum(nil)), err
}
