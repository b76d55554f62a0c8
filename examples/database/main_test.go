package main

import (
	"context"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func TestABackupFromAfterTheLossOfAServerIsRestored(t *testing.T) {
	backups := t.TempDir()
	c, stops := startThree(t, backups, "")
	for _, command := range []string{"colour=red", "colour=blue"} {
		if _, err := c.Apply(t.Context(), []byte(command)); err != nil {
			t.Fatal(err)
		}
		stops[0]()
	}
	restored, _ := startThree(t, t.TempDir(), awaitBackup(backups))
	if got, err := restored.Query(t.Context(), []byte("colour"), client.Linearizable); string(got) != "blue" {
		t.Errorf("got %q and %v, want blue", got, err)
	}
}

// startThree runs three servers. Each function stops one.
func startThree(t *testing.T, backups, restore string) (c *client.Client, stops []func()) {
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
		o.backups, o.backupEvery, o.service.Members = backups, time.Second, members
		o.service.Server = server.Config{Directory: filepath.Join(t.TempDir(), "data"), Address: "127.0.0.1:0"}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			if err := run(ctx, o); err != nil {
				t.Error(err)
			}
		})
		stops = append(stops, func() { cancel(); running.Wait() })
		t.Cleanup(stops[i])
	}
	c, err := client.New(&client.Config{Servers: members})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c, stops
}

// awaitBackup returns a backup that was begun after the call.
func awaitBackup(folder string) string {
	before, _ := filepath.Glob(filepath.Join(folder, "*.backup"))
	for ; ; time.Sleep(50 * time.Millisecond) {
		if now, _ := filepath.Glob(filepath.Join(folder, "*.backup")); len(now) >= len(before)+2 {
			return now[len(now)-1]
		}
	}
}
