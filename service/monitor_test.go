package service

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestAStoreWarnsOnceEachTimeItReachesFourFifthsOfItsQuota(t *testing.T) {
	for quota, each := range map[int64]int{1000: 1, -1: 0} {
		WithCluster(t, 1, shortLogAnd(func(config *Config) { config.QuotaBytes = quota }), func(c *VirtualCluster) {
			putKeys(c.T, c.Services[1], "k")
			values := clusterServerOf(c, 1).host
			overhead := values.machine.storedBytes()
			for _, step := range []struct{ stored, warnings int }{{799, 0}, {800, 1}, {799, 1}, {800, 2}} {
				mustSucceed(c, errOf(values.Put(c.Ctx, &api.PutRequest{Key: "k"})))
				mustSucceed(c, errOf(values.Put(c.Ctx, &api.PutRequest{Key: "k", Value: make([]byte, int64(step.stored)-overhead)})))
				time.Sleep(2 * monitorInterval)
				expectLogged(c, 1, "near its quota", each*step.warnings)
			}
			expectLogged(c, 1, `level=WARN msg="the store is near its quota" stored_bytes=800 quota_bytes=1000`, 2*each)
		})
	}
}

func TestSavedChangesAreFreedOnceNewerOnesHaveReplacedThem(t *testing.T) {
	WithCluster(t, 1, shortLogAnd(func(config *Config) { config.Events = 1 }), func(c *VirtualCluster) {
		saved := &clusterServerOf(c, 1).host.savedHistory
		saved.Store(&savedWatchHistory{cluster: memcluster.ID, events: []kv.Event{{Item: kv.Item{Revision: 1}}}})
		putKeys(c.T, c.Services[1], "a", "b", "c")
		time.Sleep(monitorInterval)
		if synctest.Wait(); saved.Load() != nil {
			c.Errorf("%+v is still in memory", saved.Load())
		}
	})
}

func TestAServerReportsItsRemovalUntilItHasALeaderAgain(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		leader := newScriptedMember(c, 1, answeringStatus(statusOfMember(1, 1, 1, 2)))
		expectRemoved := func(want bool, warnings int) {
			time.Sleep(2 * monitorInterval)
			if got, err := clusterServerOf(c, 2).Status(c.Ctx, nil); err != nil || got.GetRemoved() != want {
				c.Errorf("%v, %v, want removed: %t", got, err, want)
			}
			const spare = 9 // the running server has locked its own directory
			c.Disk(spare).RollBack(c.Disk(2).Copy())
			if left, err := ReadDiskForRecovery(c, spare); err != nil || (left.Warning != nil) != want {
				c.Errorf("its directory: %v, %v", left, err)
			}
			expectLogged(c, 2, `level=WARN msg="this server was removed from its cluster, or replaced`, warnings)
		}
		c.Kill(1)
		expectRemoved(false, 0)
		leader.setScript(answeringStatus(statusOfMember(1, 1, 1)))
		expectRemoved(true, 1)
		c.Start(1)
		mustSucceed(c, c.Services[2].Ready(c.Ctx))
		expectRemoved(false, 1)
	})
}

func TestARemovalIsStoredOnceTheDiskTakesIt(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		leader, marker := newScriptedMember(c, 1, answeringStatus(statusOfMember(1, 1, 1, 2))), memcluster.Path(datadir.Removed)
		c.Kill(1)
		time.Sleep(2 * monitorInterval)
		mustSucceed(c, c.Files(2).MkdirAll(filepath.Join(marker, "obstacle"), 0o700))
		leader.setScript(answeringStatus(statusOfMember(1, 1, 1)))
		time.Sleep(2 * monitorInterval)
		synctest.Wait()
		mustSucceed(c, c.Files(2).RemoveAll(marker))
		time.Sleep(2 * monitorInterval)
		if marked, err := c.ReadFile(2, marker); len(marked) == 0 {
			c.Errorf("the removal is not stored: %v", err)
		}
	})
}

func TestAServerWithALeaderDoesNotReportItsEarlierRemoval(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		mustSucceed(c, c.Services[2].Ready(c.Ctx))
		clusterServerOf(c, 2).removed.Store(true)
		if got, err := clusterServerOf(c, 2).Status(c.Ctx, nil); err != nil || got.GetRemoved() {
			c.Errorf("%v, %v", got, err)
		}
	})
}

func TestARemovedServerReportsThatAlsoWhileClientsKeepReadingThere(t *testing.T) {
	withLeader1(t, 3, func(c *VirtualCluster) {
		mustSucceed(c, errOf(clusterServerOf(c, 1).Remove(c.Ctx, &api.RemoveRequest{Id: 3})))
		for end := time.Now().Add(3 * monitorInterval); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			c.Services[3].Server().Read(c.Ctx, raft.Linearizable, func() {})
		}
		if got, err := clusterServerOf(c, 3).Status(c.Ctx, nil); !got.GetRemoved() {
			c.Errorf("got leader %d and %v, want no leader and a report of the removal", got.GetLeader(), err)
		}
	})
}
