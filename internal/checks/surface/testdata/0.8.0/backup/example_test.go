package backup_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/driftless-raft/driftless/backup"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// Data from elsewhere becomes the first state of a cluster, and outlives that cluster.
func Example() {
	imported, saved := kv.New(1), new(bytes.Buffer)
	put, _ := kv.Put("colour", []byte("blue"))
	imported.Apply(1, put)
	must(backup.FromMachine(saved, imported))

	for range 2 {
		ctx, machine, now := context.Background(), kv.New(1), uint64(time.Now().UnixMicro())
		directory, err := os.MkdirTemp("", "example")
		must(err)
		s, err := server.New(&server.Config{Directory: directory}, machine)
		must(err)
		self := raft.Member{ID: 1, Incarnation: 1}
		members := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 0b1}
		must(s.Restore(ctx, saved, raft.Index(now), &raft.Identity{Cluster: now, Self: self}, &members))
		must(s.Read(ctx, raft.Stale, func() { fmt.Println(machine.View().Items(), "key") }))
		must(s.Close(ctx))

		_, err = backup.Recover(saved, 0, directory)
		must(errors.Join(err, os.RemoveAll(directory)))
	}
	// Output:
	// 1 key
	// 1 key
}
