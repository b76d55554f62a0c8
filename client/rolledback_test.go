package client_test

import (
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
)

// Servers accept copies of their directories if all were taken at the same moment, as when all virtual machines are
// rolled back. The cluster keeps its number, and assigns the same sessions again.
func TestPutsAreStoredAfterAllServersWereRolledBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		c.burst(c.newClient(), "first")
		// all stops the servers, does something with their disks, and starts them again.
		all := func(do func(raft.ID)) {
			for id := range c.Services {
				c.Kill(id)
			}
			for id := range c.Services {
				do(id)
			}
			c.Start()
		}
		copies := map[raft.ID]*memfs.Image{}
		all(func(id raft.ID) { copies[id] = c.Disk(id).Copy() })
		old := c.newClient()
		c.burst(old, "before")
		c.burst(old, "before")
		all(func(id raft.ID) { c.Disk(id).RollBack(copies[id]) })
		fresh := c.newClient()
		var keys []string
		for round := range 3 {
			keys = append(keys, c.burst(fresh, fmt.Sprint("fresh ", round))...)
		}
		keys = append(keys, c.burst(old, "old")...) // each session's third command, too
		missing := 0
		for _, key := range keys {
			if !c.has(key, key) {
				missing++
			}
		}
		if missing > 0 {
			t.Errorf("%d of %d keys whose puts were acknowledged are not stored", missing, len(keys))
		}
	})
}
