package client_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// Servers accept copies of their directories if all were taken at the same moment, as when all virtual machines are
// rolled back. The cluster keeps its number, and assigns the same sessions again.
func TestPutsAreStoredAfterAllServersWereRolledBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	directories := map[raft.ID]string{}
	c := &cluster{Cluster: servicetest.StartCluster(t, nil, func(id raft.ID, config *service.Config) {
		directories[id] = config.Server.Directory
	})}
	c.Client = c.newClient()
	c.burst(c.newClient(), "first")
	// all stops the servers, changes their directories, and starts them again.
	all := func(do func(directory, copied string) error) {
		for id := range directories {
			c.Kill(id)
		}
		for id, directory := range directories {
			if err := do(directory, directory+" copied"); err != nil {
				t.Fatal(err)
			}
			c.Restart(id)
		}
	}
	all(func(directory, copied string) error { return os.CopyFS(copied, os.DirFS(directory)) })
	old := c.newClient()
	c.burst(old, "before")
	c.burst(old, "before")
	all(func(directory, copied string) error {
		if err := os.RemoveAll(directory); err != nil {
			return err
		}
		return os.Rename(copied, directory)
	})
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
}
