package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// interruptRestore creates a cluster of one server for a backup of the keys a, b and c, and restores a. It returns the command
// that continues, and a function that stops the server.
func (u *user) interruptRestore() (restore string, end func()) {
	u.Helper()
	places, ends := u.servers(1, 1)
	u.mustRun("context add new " + address(places[0]))
	first, err := os.ReadFile(u.backupOf("a"))
	if err != nil {
		u.Fatal(err)
	}
	file := u.backupOf("a", "b", "c")
	saved, err := os.ReadFile(file)
	backup := kv.New(1)
	if backup.Load(saved); err != nil {
		u.Fatal(err)
	}
	c, err := client.New(&client.Config{Servers: []string{address(places[0])}})
	if err != nil {
		u.Fatal(err)
	}
	defer c.Close()
	summary := operator.SummaryOf(backup.View())
	err = c.Cluster(u.Context(), func(server api.ClusterClient) error {
		request := &api.BootstrapRequest{Cluster: 7, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}, Restore: summary}
		if _, err := server.Bootstrap(u.Context(), request); err != nil {
			return err
		}
		_, err := operator.Upload(u.Context(), server, first, summary)
		return err
	})
	if err != nil {
		u.Fatal(err)
	}
	return "cluster restore " + file + " " + places[0], ends[0]
}

// restartAfterRename restarts server 1 with one of its files renamed, and returns a function that stops it.
func (u *user) restartAfterRename(end func(), from, to string) func() {
	u.Helper()
	end()
	if err := os.Rename(filepath.Join(u.disk(1), from), filepath.Join(u.disk(1), to)); err != nil {
		u.Fatal(err)
	}
	_, ends := u.servers(1, 1)
	return ends[0]
}

func TestAContinuedRestoreFindsNothingMissing(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	restore, _ := u.interruptRestore()
	if out := u.mustRun(restore); !strings.Contains(out, "put 2 keys") || u.mustRun("kv list --keys") != "a\nb\nc" {
		t.Error(out)
	}
}

func TestAContinuedRestoreFailsIfClientsHaveTakenItsRevisions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, write := range []string{"kv put other 1", "kv put b 1"} {
		u := newUser(t)
		restore, end := u.interruptRestore()
		end = u.restartAfterRename(end, "restore.json", "moved") // as if the leader had lost it, and a follower had not
		u.mustRun(write)
		u.restartAfterRename(end, "moved", "restore.json")
		if code, _, said := u.run(restore); code != cli.ExitUnknown || !strings.Contains(said, "served clients before") {
			t.Errorf("after %q: exit code %d, %s", write, code, said)
		}
	}
}
