package service_test

import (
	"context"
	"fmt"
	"net"
	"os"

	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/typed"
)

// A program's own handlers give commands to the server in their process, and need no client.
func ExampleService_Apply() {
	ctx := context.Background()
	s, stop := serveStock(ctx) // as in the package's example
	defer stop()

	for _, command := range []string{"5", "-7"} { // A typed machine takes JSON.
		response, err := s.Apply(ctx, []byte(command))
		if err != nil {
			panic(err) // A *server.Error says whether the command may have been applied all the same.
		}
		fmt.Println(typed.Decode[int](response))
	}
	// Output:
	// 5 <nil>
	// 0 not in stock
}

// Every server calls Lead, and only the leader's worker runs.
func ExampleService_Lead() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	s, stop := serveStock(ctx) // as in the package's example
	defer stop()

	// Lead returns only when its context or the server has ended.
	_ = s.Lead(ctx, func(ctx context.Context, term server.LeaderTerm) {
		response, err := term.Propose(ctx, []byte("10"))
		if err != nil {
			return // The term is over, and the next leader's worker takes over.
		}
		fmt.Println(typed.Decode[int](response))
		cancel() // A real worker goes on until its context ends.
	})
	// Output:
	// 10 <nil>
}

// serveStock starts a cluster of one server.
func serveStock(ctx context.Context) (s *service.Service, stop func()) {
	directory, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	s, err = service.New(&service.Config{
		Machine: typed.New(&Stock{}), Members: []string{listener.Addr().String()}, Listener: listener,
		Server: server.Config{Directory: directory, Address: "127.0.0.1:0"},
	})
	if err == nil {
		err = s.Ready(ctx)
	}
	if err != nil {
		panic(err)
	}
	return s, func() {
		s.Close(context.WithoutCancel(ctx))
		os.RemoveAll(directory)
	}
}
