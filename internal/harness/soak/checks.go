package soak

import (
	"context"
	"fmt"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// check waits until the cluster and its clients have recovered from a step. It then checks the clients' history, all
// copies of the keys and the recordings, and measures the servers.
func (r *run) check() {
	r.awaitHealthy()
	r.awaitProgress()
	r.checkpoint()
	r.checkRecordings()
	r.measure()
}

// mustWithoutCrash is like must for the result of a wait. If a member has crashed meanwhile, that is the finding.
func (r *run) mustWithoutCrash(err error) {
	r.checkRunning(r.members...)
	r.must(err)
}

func (r *run) awaitProgress() { r.mustWithoutCrash(r.clients.awaitProgress(r.ctx)) }

func (r *run) checkpoint() { r.must(r.clients.checkpoint(r.ctx, r.compareServers)) }

// await polls a condition. The text is the finding if the condition does not hold within a minute.
func (r *run) await(text string, holds func(context.Context) bool) {
	r.mustWithoutCrash(proccluster.Until(r.ctx, text, holds))
}

// write stores a value beside the callers' work, and returns its revision.
func (r *run) write(key, value string) uint64 {
	revision, err := r.clients.epoch.write(r.ctx, key, value)
	r.must(err)
	return revision
}

// read returns the store's contents, which must include all acknowledged writes.
func (r *run) read() *contents {
	now, err := r.clients.read(r.ctx)
	r.must(err)
	return now
}

// compareServers waits until each member has reached the store's contents, and compares the member's keys with them.
func (r *run) compareServers(now *contents) {
	for _, n := range r.members {
		var own *contents
		r.await(fmt.Sprintf("silent: server %d does not serve revision %d", n.Number, now.revision), func(ctx context.Context) bool {
			own, _ = contentsOfServer(ctx, r.keyValue(n)) // After an error the contents are nil, and have reached nothing.
			return own.hasReached(now)
		})
		r.must(own.checkEquals(fmt.Sprint("server ", n.Number), now))
	}
}
