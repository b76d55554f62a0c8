package main

import (
	"context"
	"fmt"
	"os"
	"syscall"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/typed"
)

func init() {
	additions = append(additions, (*writer).restored, (*writer).restoring, (*writer).removed, (*writer).customMachines)
}

func (w *writer) awaitFile(directory, name string) {
	until(directory+" has the file "+name, func() bool {
		info, err := os.Stat(w.path(directory, name))
		return err == nil && info.Size() > 0
	})
}

// restored makes the only server of a cluster that was created for the backup. Its snapshot covers all changes, so
// only the file "events" has them for watchers.
func (w *writer) restored() {
	process := w.serve(1, "restored")
	w.run("context add restored " + clientsAt(1))
	w.run("cluster restore " + w.path("backup") + " 1=" + clientsAt(1))
	if os.Getenv("RELEASE") != "0.7.0" { // Later restores make no events.
		w.run("kv put later 1")
	}
	_, err := api.NewClusterClient(dial(1)).Snapshot(context.Background(), &api.SnapshotRequest{})
	check(err)
	end(process, syscall.SIGTERM)
	w.awaitFile("restored", "events")
}

// restoring makes a server whose restore was cut off before the first key.
func (w *writer) restoring() {
	process := w.serve(1, "restoring")
	_, err := api.NewClusterClient(dial(1)).Bootstrap(context.Background(), &api.BootstrapRequest{
		Cluster: 78, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 101, Address: peersAt(1)}},
		Restore: &api.BackupSummary{Items: 26, Digest: []byte("digest")},
	})
	check(err)
	leader(1)
	end(process, syscall.SIGTERM)
}

// removed makes a server that was removed while it was down, so that its log does not show it.
func (w *writer) removed() {
	first, second, third := w.serve(1, "others/1"), w.serve(2, "others/2"), w.serve(3, "removed")
	w.run("context add removed " + clientsAt(1) + " " + clientsAt(2))
	w.run(fmt.Sprintf("cluster bootstrap 1=%s 2=%s 3=%s", clientsAt(1), clientsAt(2), clientsAt(3)))
	w.run("cluster transfer 3")
	w.run("kv put hello world")
	end(third, syscall.SIGTERM)
	w.run("cluster remove 3")
	third = w.serve(3, "removed")
	w.awaitFile("removed", "removed")
	end(third, syscall.SIGTERM)
	end(first, syscall.SIGKILL)
	end(second, syscall.SIGKILL)
	check(os.RemoveAll(w.path("others")))
}

// A sum is a program's own state.
type sum struct{ Total int }

func (s *sum) Apply(n int) (int, error) {
	s.Total += n
	return s.Total, nil
}

func (s *sum) Query(struct{}) (int, error) { return s.Total, nil }

// A wrongSum miscounts a 2.
type wrongSum struct{ Total int }

func (s *wrongSum) Apply(n int) (int, error) {
	if s.Total += n; n == 2 {
		s.Total++
	}
	return s.Total, nil
}

func (s *wrongSum) Query(struct{}) (int, error) { return s.Total, nil }

// customMachines makes three servers of a typed machine, with 40 in their snapshots and 2 in their logs. The third
// miscounts, and stops because its data differs.
func (w *writer) customMachines() {
	ctx, members := context.Background(), []string{clientsAt(1), clientsAt(2), clientsAt(3)}
	var services []*service.Service
	for i, address := range members {
		config := &service.Config{Address: address, Members: members, Machine: typed.New(&sum{}), Server: server.Config{
			Directory: w.path("custom", fmt.Sprint(i+1)), Address: peersAt(i + 1), StableResponses: true,
			Storage: wal.Options{SegmentBytes: 4 << 20}, JournalBytes: -1,
		}}
		if i == 2 {
			config.Machine = typed.New(&wrongSum{})
		}
		s, err := service.New(config)
		check(err)
		services = append(services, s)
	}
	for i := range members {
		leader(i + 1)
	}
	c, err := client.New(&client.Config{Servers: members})
	check(err)
	_, err = typed.Apply[int](ctx, c, 40)
	check(err)
	w.run("context add custom " + clientsAt(1))
	w.run("cluster snapshot")
	_, err = typed.Apply[int](ctx, c, 2)
	check(err)
	w.awaitFile("custom/3", "differs")
	check(c.Close())
	for _, s := range services {
		fmt.Fprintln(os.Stderr, "closed:", s.Close(ctx))
	}
}
