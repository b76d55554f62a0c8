package members_test

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/members"
)

func TestAServerReportsItsRemovalUntilItHasALeaderAgain(t *testing.T) {
	fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
		leader := fixtures.NewScriptedMember(c, 1, fixtures.AnsweringStatus(fixtures.StatusOfMember(1, 1, 1, 2)))
		expectRemoved := func(want bool, warnings int) {
			time.Sleep(2 * members.MonitorInterval)
			if got, err := fixtures.ClusterServerOf(c, 2).Status(c.Ctx, nil); err != nil || got.GetRemoved() != want {
				c.Errorf("%v, %v, want removed: %t", got, err, want)
			}
			const spare = 9 // the running server has locked its own directory
			c.Disk(spare).RollBack(c.Disk(2).Copy())
			if left, err := fixtures.ReadDiskForRecovery(c, spare); err != nil || (left.Warning != nil) != want {
				c.Errorf("its directory: %v, %v", left, err)
			}
			fixtures.ExpectLogged(c, 2, `level=WARN msg="this server was removed from its cluster, or replaced`, warnings)
		}
		c.Kill(1)
		expectRemoved(false, 0)
		leader.SetScript(fixtures.AnsweringStatus(fixtures.StatusOfMember(1, 1, 1)))
		expectRemoved(true, 1)
		c.Start(1)
		expect.Success(c, c.Services[2].Ready(c.Ctx))
		expectRemoved(false, 1)
	})
}

func TestARemovalIsStoredOnceTheDiskTakesIt(t *testing.T) {
	fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
		leader, marker := fixtures.NewScriptedMember(c, 1,
			fixtures.AnsweringStatus(fixtures.StatusOfMember(1, 1, 1, 2))), memcluster.Path(datadir.Removed)
		c.Kill(1)
		time.Sleep(2 * members.MonitorInterval)
		expect.Success(c, c.Files(2).MkdirAll(filepath.Join(marker, "obstacle"), 0o700))
		leader.SetScript(fixtures.AnsweringStatus(fixtures.StatusOfMember(1, 1, 1)))
		time.Sleep(2 * members.MonitorInterval)
		synctest.Wait()
		expect.Success(c, c.Files(2).RemoveAll(marker))
		time.Sleep(2 * members.MonitorInterval)
		if marked, err := c.ReadFile(2, marker); len(marked) == 0 {
			c.Errorf("the removal is not stored: %v", err)
		}
	})
}

func TestAServerWithALeaderDoesNotReportItsEarlierRemoval(t *testing.T) {
	fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
		expect.Success(c, c.Services[2].Ready(c.Ctx))
		fixtures.MembersOf(c.Services[2]).Removed().Store(true)
		if got, err := fixtures.ClusterServerOf(c, 2).Status(c.Ctx, nil); err != nil || got.GetRemoved() {
			c.Errorf("%v, %v", got, err)
		}
	})
}

func TestARemovedServerReportsThatAlsoWhileClientsKeepReadingThere(t *testing.T) {
	fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Remove(c.Ctx, &api.RemoveRequest{Id: 3})))
		for end := time.Now().Add(3 * members.MonitorInterval); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			c.Services[3].Server().Read(c.Ctx, raft.Linearizable, func() {})
		}
		if got, err := fixtures.ClusterServerOf(c, 3).Status(c.Ctx, nil); !got.GetRemoved() {
			c.Errorf("got leader %d and %v, want no leader and a report of the removal", got.GetLeader(), err)
		}
	})
}
