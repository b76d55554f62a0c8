package main

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/examples/database/store"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func TestABackupFromAfterTheLossOfAServerIsRestored(t *testing.T) {
	backups := t.TempDir()
	c, stops := startThree(t, backups, "", nil)
	for _, command := range []string{"colour=red", "colour=blue"} {
		if _, err := c.Apply(t.Context(), []byte(command)); err != nil {
			t.Fatal(err)
		}
		stops[0]()
	}
	restored, _ := startThree(t, t.TempDir(), awaitBackup(backups), nil)
	if got, err := restored.Query(t.Context(), []byte("colour"), client.Linearizable); string(got) != "blue" {
		t.Errorf("got %q and %v, want blue", got, err)
	}
}

func TestAnExistingDatabaseIsReplicatedToTheOtherServers(t *testing.T) {
	c, stops := startThree(t, t.TempDir(), "", func(first *options) {
		existing, err := store.Open(filepath.Join(first.service.Server.Directory, "database"))
		if err != nil {
			t.Fatal(err)
		}
		existing.Apply(0, []byte("colour=green"))
		if err := errors.Join(existing.Commit("not a record", nil), existing.Close()); err != nil {
			t.Fatal(err)
		}
		first.service.Members = first.service.Members[:1]
	})
	for voters := 0; voters < 3; time.Sleep(50 * time.Millisecond) {
		voters = countVoters(t, c)
	}
	stops[0]()
	if got, err := c.Query(t.Context(), []byte("colour"), client.Linearizable); string(got) != "green" {
		t.Errorf("got %q and %v, want green", got, err)
	}
}

func countVoters(t *testing.T, c *client.Client) (voters int) {
	// An error counts as no voters, so that the caller polls again.
	_ = c.Cluster(t.Context(), func(cluster api.ClusterClient) error {
		status, err := cluster.Status(t.Context(), &api.StatusRequest{})
		for _, member := range status.GetMembers() {
			if member.GetPart() == api.Member_VOTER && status.GetSettled() {
				voters++
			}
		}
		return err
	})
	return voters
}

// startThree starts three servers, and returns a client and a stop function for each server. If prepare is not nil, it
// may change the options of the first server before that server starts.
func startThree(t *testing.T, backups, restore string, prepare func(*options)) (c *client.Client, stops []func()) {
	var all [3]options
	var members []string
	for i := range all {
		clients, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		all[i].service = service.Config{Listener: clients, Address: clients.Addr().String(), Restore: restore}
		members = append(members, clients.Addr().String())
	}
	for i := range all {
		o := &all[i]
		o.backups = backups
		o.backupEvery = time.Second
		o.service.Members = members
		o.service.Server = server.Config{Directory: filepath.Join(t.TempDir(), "data"), Address: "127.0.0.1:0"}
		if i == 0 && prepare != nil {
			prepare(o)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			if err := run(ctx, o); err != nil {
				t.Error(err)
			}
		})
		stops = append(stops, func() {
			cancel()
			running.Wait()
		})
		t.Cleanup(stops[i])
	}
	c, err := client.New(&client.Config{Servers: members})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c, stops
}

// awaitBackup returns a backup that was started after the call. It waits for two new files, because the first may have
// been in progress already.
func awaitBackup(folder string) string {
	before, _ := filepath.Glob(filepath.Join(folder, "*.backup"))
	for ; ; time.Sleep(50 * time.Millisecond) {
		if now, _ := filepath.Glob(filepath.Join(folder, "*.backup")); len(now) >= len(before)+2 {
			return now[len(now)-1]
		}
	}
}
