package soak

import (
	"context"
	"fmt"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// Ballast uses up the space that a server has reserved for its log. It is a compare-and-swap that fails, so that neither the
// store nor the events for watchers keep it in memory.
const (
	ballastKey   = "ballast"
	ballastBytes = 256 << 10
)

// ballast is the value of every write that only takes space. Nothing changes it.
var ballast [ballastBytes]byte

func (r *run) writeBallast() error {
	attempt, cancel := context.WithTimeout(r.ctx, callTimeout)
	defer cancel()
	_, _, err := r.clients.store(0).CompareAndSwap(attempt, ballastKey, 1, ballast[:])
	if err != nil {
		r.clients.count(reasonOf(err))
	}
	return err
}

// fillAndWrite fills disks and writes ballast. Disks must be filled before each write, because servers free space by
// compacting their logs.
func (r *run) fillAndWrite(nodes ...*node) error {
	for _, n := range nodes {
		r.must(n.FillDisk())
	}
	return r.writeBallast()
}

// fillOne writes more than a server with a full disk can have reserved. The server must log that it has no space, and
// clients must succeed all the same.
func (r *run) fillOne(n *node) {
	for range 3 * segmentBytes / ballastBytes {
		r.retry(func() error { return r.fillAndWrite(n) })
	}
	r.await(fmt.Sprintf("silent: server %d does not log that its disk is full", n.Number), func(ctx context.Context) bool {
		_ = r.fillAndWrite(n) // It only has to keep the disk full and the log growing.
		ctx, cancel := context.WithTimeout(ctx, electionTimeout)
		defer cancel()
		_, err := r.processes.Logs.Await(ctx, 0, proccluster.HasMessage(n.Number, "there is no space for a snapshot"))
		return err == nil
	})
	r.outlast()
	r.awaitProgress()
	r.must(n.FreeDisk())
}

func (r *run) fillMajority(n *node) { r.fillUntilRefused(r.majorityWith(n)) }

func (r *run) fillAll(*node) { r.fillUntilRefused(r.members) }

// fillUntilRefused keeps disks full until a write is refused with the reason. All servers must respond to calls in time,
// both while they use up their reserves and afterwards, and reads must succeed.
func (r *run) fillUntilRefused(nodes []*node) {
	writes := 0
	r.await("silent: a majority of the disks is full, and no write is refused with LOG_FULL", func(context.Context) bool {
		writes++
		if writes%(segmentBytes/ballastBytes/2) == 0 {
			r.callAll(r.members)
		}
		return reasonOf(r.fillAndWrite(nodes...)) == "LOG_FULL"
	})
	r.callTwice(r.members)
	r.read()
	for _, n := range nodes {
		r.must(n.FreeDisk())
	}
}
