package trace_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// The flight recorder of a server that has ended tells who was elected.
func Example() {
	directory, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(directory)
	if err := serve(directory); err != nil {
		panic(err)
	}

	var describer trace.Describer
	_, err = trace.Merge(server.Journals(directory), func(e *trace.Event) {
		describer.Describe(e)
		if strings.Contains(e.Story, "elected") {
			fmt.Println(e.Story)
		}
	})
	fmt.Println(err)
	// Output:
	// server 1 is elected leader of term 2, with the votes of 1
	// <nil>
}

// serve runs a server until it leads a cluster of one.
func serve(directory string) error {
	ctx := context.Background()
	config := server.Config{Directory: directory, ElectionTimeout: 50 * time.Millisecond}
	s, err := server.New(&config, new(register.Machine))
	if err != nil {
		return err
	}
	self := raft.Member{ID: 1, Incarnation: 4711}
	founders := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}
	err = s.Bootstrap(ctx, &raft.Identity{Cluster: 1234, Self: self}, &founders)
	for status := (server.Status{}); err == nil && status.Role != raft.Leader; time.Sleep(time.Millisecond) {
		status, err = s.Status(ctx)
	}
	return errors.Join(err, s.Close(ctx))
}
