package service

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
	"github.com/driftless-raft/driftless/typed"
)

// restoreAll replaces the cluster by one that begins with a backup.
func restoreAll(c *VirtualCluster, backup []byte) {
	first, initial := raft.Index(time.Now().UnixMicro()), raft.Configuration{Voters: 1<<len(c.Services) - 1}
	for id := range c.Services {
		c.Kill(id)
		c.Disk(id).Wipe()
		initial.Members[id-1] = raft.Member{ID: id, Incarnation: 1}
	}
	c.Start()
	for id, s := range c.Services {
		identity := raft.Identity{Cluster: uint64(first), Self: initial.Members[id-1]}
		mustSucceed(c, s.Server().Restore(c.Ctx, bytes.NewReader(backup), first, &identity, &initial))
	}
}

func backupFrom(c *VirtualCluster, id raft.ID) []byte {
	var backup bytes.Buffer
	mustSucceed(c, c.Services[id].Server().Backup(c.Ctx, &backup))
	return backup.Bytes()
}

func count(c *VirtualCluster, times int) {
	through := c.NewClient()
	for range times {
		mustSucceed(c, errOf(typed.Apply[int](c.Ctx, through, 0)))
	}
}

func expectCount(c *VirtualCluster, want int) {
	c.Helper()
	if got, err := typed.Query[int](c.Ctx, c.NewClient(), 0, client.Linearizable); got != want {
		c.Errorf("got %d and %v, want %d", got, err, want)
	}
}

func TestRevisionsRiseWhenOneBackupIsRestoredTwice(t *testing.T) {
	WithCluster(t, 3, nil, func(c *VirtualCluster) {
		mustSucceed(c, errOf(c.NewClient().Put(c.Ctx, "a", nil)))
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
	WithCluster(t, 3, sleepy, func(c *VirtualCluster) {
		for _, want := range []int{4, 8} {
			count(c, 5)
			survivor := c.Leader()
			last := c.Status(survivor).Last
			c.Kill(survivor)
			var backup bytes.Buffer
			mustSucceed(c, errOf(c.ServerConfig(survivor).Recover(last, &backup)))
			restoreAll(c, backup.Bytes())
			expectCount(c, want)
		}
	})
}

func TestAServerStaysEmptyAfterABackupThatDoesNotFit(t *testing.T) {
	WithCluster(t, 1, func(id raft.ID, config *Config) {
		if id == 2 {
			sleepy(id, config)
		}
	}, func(c *VirtualCluster) {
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
	WithCluster(t, 3, sleepy, func(c *VirtualCluster) {
		count(c, 5)
		for id := range c.Services {
			c.Kill(id)
		}
		c.Start(1)
		if got, err := typed.Query[int](withTimeout(c, 10*time.Second), c.NewClient(), 0, client.Stale(0)); err == nil && got != 5 {
			c.Errorf("got %d, want 5 or an error", got)
		}
	})
}

func TestAReusedSequenceNumberIsRefusedAfterASnapshotAndARestart(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		opened, err := c.Services[1].cluster.host.OpenSession(c.Ctx, nil)
		put := func(key string) error {
			request := &api.PutRequest{Key: key, Session: &api.Session{Id: opened.GetId(), Sequence: 1}}
			return errOf(c.Services[c.Leader()].cluster.host.Put(c.Ctx, request))
		}
		mustSucceed(c, errors.Join(err, put("a"), errOf(clusterServerOf(c, 1).Snapshot(c.Ctx, nil))))
		c.Restart(1)
		mustSucceed(c, put("a"))
		if got, _ := errorinfo.Reason(put("b")); got != protocol.SessionOvertaken {
			c.Errorf("got %q, want %s", got, protocol.SessionOvertaken)
		}
	})
}

func TestAServerThatHasLostItsMajorityAnswersStaleQueries(t *testing.T) {
	WithCluster(t, 2, sleepy, func(c *VirtualCluster) {
		count(c, 5)
		leader := c.Services[c.Leader()].Server()
		c.Kill(c.Follower())
		leader.Propose(withTimeout(c, 5*time.Second), nil)
		time.Sleep(5 * time.Second)
		if got, err := typed.Query[int](c.Ctx, c.NewClient(), 0, client.Stale(0)); got != 5 {
			c.Errorf("got %d and %v, want 5", got, err)
		}
	})
}
