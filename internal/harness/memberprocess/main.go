// Command memberprocess runs one server of package server, so that tools/compat can build it with a released library.
//
//	memberprocess DIRECTORY CLUSTER ID
//
// The server joins the cluster under the ID, with the incarnation 1. If CLUSTER is 0, the server stays empty. The
// program prints the server's peer address, and runs until its input ends.
package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/register"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "memberprocess:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, arguments []string) error {
	if len(arguments) != 3 {
		return fmt.Errorf("got the arguments %q, want a directory, a cluster ID and a member ID", arguments)
	}
	identity := raft.Identity{Self: raft.Member{Incarnation: 1}}
	if _, err := fmt.Sscan(arguments[1]+" "+arguments[2], &identity.Cluster, &identity.Self.ID); err != nil {
		return err
	}
	s, err := server.New(&server.Config{Directory: arguments[0], Address: "127.0.0.1:0"}, new(register.Machine))
	if err != nil {
		return err
	}
	if identity.Cluster != 0 {
		if err := s.Join(ctx, &identity); err != nil {
			return err
		}
	}
	fmt.Println(s.Address())
	_, err = io.Copy(io.Discard, os.Stdin)
	return err // The server ends as in a crash.
}
