package soak

import (
	"context"
	"errors"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// Ballast uses up the space that a server has reserved for its log. It is a compare-and-swap that fails, so that neither the
// store nor the events for watchers keep it in memory.
const (
	ballastKey   = "ballast"
	ballastBytes = 256 << 10
)

func (r *run) writeBallast(ctx context.Context) error {
	attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	_, _, err := r.clients.store().CompareAndSwap(attempt, ballastKey, 1, ballast[:])
	if err != nil {
		r.clients.countError(ctx, "", err)
	}
	return err
}

// whileFull calls do with a function that fills the nodes' disks and writes ballast. Afterwards it frees the disks.
func (r *run) whileFull(ctx context.Context, nodes []*node, do func(put func() error) error) error {
	var unfilled error
	err := do(func() error {
		// The disks are filled before each write, since servers free space by compacting their logs.
		for _, n := range nodes {
			if unfilled = n.FillDisk(); unfilled != nil {
				return unfilled
			}
		}
		return r.writeBallast(ctx)
	})
	if unfilled != nil {
		return unfilled
	}
	for _, n := range nodes {
		err = errors.Join(err, n.FreeDisk())
	}
	return err
}

// fillOne writes more than a server with a full disk can have reserved. Clients must succeed all the same.
func (r *run) fillOne(ctx context.Context, n *node) error {
	return r.whileFull(ctx, []*node{n}, func(put func() error) error {
		for range 3 * segmentBytes / ballastBytes {
			if err := r.retry(ctx, put); err != nil {
				return err
			}
		}
		return r.clients.awaitProgress(ctx)
	})
}

// fillAll keeps all disks full until a write is refused with the reason. Reads must succeed then.
func (r *run) fillAll(ctx context.Context, _ *node) error {
	return r.whileFull(ctx, r.nodes, func(put func() error) error {
		for late := time.Now().Add(3 * proccluster.Timeout); reasonOf(put()) != "LOG_FULL"; {
			if time.Now().After(late) {
				return finding("silent: all disks are full, and no write is refused with LOG_FULL")
			}
			if err := proccluster.Sleep(ctx, retryPause/10); err != nil {
				return err
			}
		}
		_, err := r.clients.audit(ctx)
		return err
	})
}

// ballast is the value of every write that only takes space. Nothing changes it.
var ballast [ballastBytes]byte
