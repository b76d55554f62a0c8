package service_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/typed"
)

// A Stock is the replicated state. Each server applies the same commands to its own, in the same order.
type Stock struct{ Items int }

func (s *Stock) Apply(change int) (items int, err error) {
	if s.Items+change < 0 {
		return 0, errors.New("not in stock")
	}
	s.Items += change
	return s.Items, nil
}

func (s *Stock) Query(struct{}) (items int, err error) { return s.Items, nil }

// Three servers replicate a machine of the program's own. They get the same Members, and create the cluster themselves.
func Example() {
	ctx := context.Background()
	directory, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(directory)

	// The example takes free ports. A program has fixed Members, such as 10.0.0.1:7400, and sets Address to its own.
	var members []string
	var listeners []net.Listener
	for range 3 {
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
		if err != nil {
			panic(err)
		}
		listeners, members = append(listeners, listener), append(members, listener.Addr().String())
	}

	// Each server would be a process of its own.
	for i, listener := range listeners {
		s, err := service.New(&service.Config{
			Machine:  typed.New(&Stock{}),
			Members:  members,
			Listener: listener,
			Server: server.Config{
				Directory: filepath.Join(directory, strconv.Itoa(i)),
				Address:   "127.0.0.1:0", // for peers; by default 100 below the port for clients
			},
		})
		if err != nil {
			panic(err)
		}
		defer s.Close(ctx)
	}

	// The client waits for the cluster, and finds its leader.
	c, err := client.New(&client.Config{Servers: members})
	if err != nil {
		panic(err)
	}
	defer c.Close()
	fmt.Println(typed.Apply[int](ctx, c, 5))
	fmt.Println(typed.Apply[int](ctx, c, -7))
	fmt.Println(typed.Query[int](ctx, c, struct{}{}, client.Linearizable))
	// Output:
	// 5 <nil>
	// 0 not in stock
	// 5 <nil>
}
