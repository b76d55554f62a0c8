package server_test

import (
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/raft"
)

// The leader of an idle cluster can't know that the disks have become slow, so it asks a second voter while the first is
// still storing its vote. With still slower syncs it takes both for dead, and they need a second election.
func TestALeaderThatClosesOnSlowDisksCausesOnlyOneElection(t *testing.T) {
	for _, syncs := range []time.Duration{700 * time.Millisecond, 900 * time.Millisecond} {
		withVirtualServers(t, func(v virtualServers) {
			servers, _ := v.startTallies(3)
			time.Sleep(5 * time.Second)
			for id := raft.ID(1); id <= 3; id++ {
				v.Disk(id).SetDelay(func(o memfs.Operation) time.Duration {
					if o.Kind == memfs.Sync && strings.Contains(o.Path, "log-") {
						return syncs
					}
					return 0
				})
			}
			before := v.statusOf(servers[0]).Term
			v.succeed(servers[0].Close(v.within(time.Minute)))
			time.Sleep(time.Minute)
			if after := v.statusOf(servers[1]); after.Term != before+1 || after.Leader.ID == 0 {
				v.Errorf("with syncs of %v: got %d elections and the leader %d, want 1 and a leader", syncs, after.Term-before, after.Leader.ID)
			}
		})
	}
}
