package service_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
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
