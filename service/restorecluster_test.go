package service_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/progress/meter"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/typed"
)

// restoreAll replaces the cluster by one that begins with a backup.
func restoreAll(c *fixtures.Cluster, backup []byte) {
	first, initial := raft.Index(time.Now().UnixMicro()), raft.Configuration{Voters: 1<<len(c.Services) - 1}
	for id := range c.Services {
		c.Kill(id)
		c.Disk(id).Wipe()
		initial.Members[id-1] = raft.Member{ID: id, Incarnation: 1}
	}
	c.Start()
	for id, s := range c.Services {
		identity := raft.Identity{Cluster: uint64(first), Self: initial.Members[id-1]}
		expect.Success(c, s.Server().Restore(c.Ctx, bytes.NewReader(backup), first, &identity, &initial))
	}
}

func backupFrom(c *fixtures.Cluster, id raft.ID) []byte {
	var backup bytes.Buffer
	expect.Success(c, c.Services[id].Server().Backup(c.Ctx, &backup))
	return backup.Bytes()
}

func count(c *fixtures.Cluster, times int) {
	through := c.NewClient()
	for range times {
		expect.Success(c, expect.ErrOf(typed.Apply[int](c.Ctx, through, 0)))
	}
}

func expectCount(c *fixtures.Cluster, want int) {
	c.Helper()
	if got, err := typed.Query[int](c.Ctx, c.NewClient(), 0, client.Linearizable); got != want {
		c.Errorf("got %d and %v, want %d", got, err, want)
	}
}

func TestRevisionsRiseWhenOneBackupIsRestoredTwice(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		expect.Success(c, expect.ErrOf(c.NewClient().Put(c.Ctx, "a", nil)))
		backup := backupFrom(c, c.Follower())
		for range 2 {
			reached, _ := c.NewClient().Put(c.Ctx, "a", nil)
			restoreAll(c, backup)
			if got, _, err := c.NewClient().Get(c.Ctx, "a", client.Linearizable); got.Revision <= reached {
				c.Errorf("got revision %d and %v, want one above %d", got.Revision, err, reached)
			}
		}
	})
}

func TestACustomMachineIsRecoveredWithoutItsLastEntryAndThenAgain(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.Sleepy, func(c *fixtures.Cluster) {
		for _, want := range []int{4, 8} {
			count(c, 5)
			survivor := c.Leader()
			last := c.Status(survivor).Last
			c.Kill(survivor)
			var backup bytes.Buffer
			expect.Success(c, expect.ErrOf(c.ServerConfig(survivor).Recover(last, &backup)))
			restoreAll(c, backup.Bytes())
			expectCount(c, want)
		}
	})
}

func TestAServerStaysEmptyAfterABackupThatDoesNotFit(t *testing.T) {
	fixtures.WithCluster(t, 1, func(id raft.ID, config *service.Config) {
		if id == 2 {
			fixtures.Sleepy(id, config)
		}
	}, func(c *fixtures.Cluster) {
		backup, initial := backupFrom(c, 1), raft.Configuration{Voters: 1, Members: [raft.MaxMembers]raft.Member{{ID: 2}}}
		c.Start(2)
		for want, sent := range map[string][]byte{"is not a backup": backup[:len(backup)-1], "is of the key-value store": backup} {
			err := c.Services[2].Server().Restore(c.Ctx, bytes.NewReader(sent), 9, &raft.Identity{Cluster: 9, Self: initial.Members[0]}, &initial)
			if !strings.Contains(fmt.Sprint(err), want) || c.Status(2).Identity.Cluster != 0 {
				c.Errorf("got %v, want %q", err, want)
			}
		}
	})
}

func TestALoneSurvivorDoesNotPassOffItsFirstStateAsItsData(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.Sleepy, func(c *fixtures.Cluster) {
		count(c, 5)
		for id := range c.Services {
			c.Kill(id)
		}
		c.Start(1)
		if got, err := typed.Query[int](fixtures.WithTimeout(c, 10*time.Second), c.NewClient(), 0, client.Stale(0)); err == nil && got != 5 {
			c.Errorf("got %d, want 5 or an error", got)
		}
	})
}

func TestAReusedSequenceNumberIsRefusedAfterASnapshotAndARestart(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		opened, err := fixtures.RequestsOf(c.Services[1]).OpenSession(c.Ctx, nil)
		put := func(key string) error {
			request := &api.PutRequest{Key: key, Session: &api.Session{Id: opened.GetId(), Sequence: 1}}
			return expect.ErrOf(fixtures.RequestsOf(c.Services[c.Leader()]).Put(c.Ctx, request))
		}
		expect.Success(c, errors.Join(err, put("a"), expect.ErrOf(fixtures.ClusterServerOf(c, 1).Snapshot(c.Ctx, nil))))
		c.Restart(1)
		expect.Success(c, put("a"))
		if got, _ := errorinfo.Reason(put("b")); got != protocol.SessionOvertaken {
			c.Errorf("got %q, want %s", got, protocol.SessionOvertaken)
		}
	})
}

func TestAServerThatHasLostItsMajorityAnswersStaleQueries(t *testing.T) {
	fixtures.WithCluster(t, 2, fixtures.Sleepy, func(c *fixtures.Cluster) {
		count(c, 5)
		leader := c.Services[c.Leader()].Server()
		c.Kill(c.Follower())
		leader.Propose(fixtures.WithTimeout(c, 5*time.Second), nil)
		time.Sleep(5 * time.Second)
		if got, err := typed.Query[int](c.Ctx, c.NewClient(), 0, client.Stale(0)); got != 5 {
			c.Errorf("got %d and %v, want 5", got, err)
		}
	})
}

// restoreAsOperator runs the procedure of `driftless cluster restore` on two empty servers.
func restoreAsOperator(
	ctx context.Context, c *fixtures.Cluster, created func(context.Context, uint64), progress func(meter.Step),
) (*operator.RestoreResult, error) {
	c.Start()
	servers := []operator.Server{{ID: 1, Address: memhosts.Address(1)}, {ID: 2, Address: memhosts.Address(2)}}
	session, err := operator.Open(operator.Target{
		Servers: []string{servers[0].Address, servers[1].Address}, Environment: c.Environment(9),
	})
	expect.Success(c, err)
	defer session.Close()
	backup, err := operator.OpenBackup("a backup", func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(fixtures.BackupWithKeys("a"))), nil
	})
	expect.Success(c, err)
	session.Created, session.Progress = created, progress
	return session.Restore(ctx, backup, servers)
}

func TestARestoreAnnouncesTheClusterThatItHasCreated(t *testing.T) {
	fixtures.WithServices(t, 2, nil, func(c *fixtures.Cluster) {
		var got uint64
		_, err := restoreAsOperator(c.Ctx, c, func(_ context.Context, cluster uint64) { got = cluster }, nil)
		if want := c.Status(1).Identity.Cluster; got != want || err != nil {
			c.Errorf("got cluster %x and %v, want %x", got, err, want)
		}
	})
}

func TestAnInterruptedRestoreNamesTheServerThatIsNoMemberYet(t *testing.T) {
	fixtures.WithServices(t, 2, nil, func(c *fixtures.Cluster) {
		ctx, interrupt := context.WithCancel(c.Ctx)
		defer interrupt()
		_, err := restoreAsOperator(ctx, c, nil, func(step meter.Step) {
			if step.Text == "server 2 becomes a member" {
				interrupt()
			}
		})
		if want := memhosts.Address(2) + " is not a member yet"; !strings.Contains(fmt.Sprint(err), want) {
			c.Errorf("got %v, want %q in it", err, want)
		}
	})
}

func TestARestoreRefusesABackupThatExceedsTheQuota(t *testing.T) {
	fixtures.WithServices(t, 2, func(_ raft.ID, c *service.Config) { c.QuotaBytes = 10 }, func(c *fixtures.Cluster) {
		_, err := restoreAsOperator(c.Ctx, c, nil, nil)
		if want := "the servers' quota is 10"; !strings.Contains(fmt.Sprint(err), want) {
			c.Errorf("got %v, want %q in it", err, want)
		}
	})
}
