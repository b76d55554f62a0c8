package client_test

import (
	"context"
	"fmt"
	"os"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func Example() {
	ctx := context.Background()
	address, stop := single(ctx)
	defer stop()

	c, err := client.New(&client.Config{Servers: []string{address}})
	if err != nil {
		panic(err)
	}
	defer c.Close()

	revision, err := c.Put(ctx, "name", []byte("Ada"))
	fmt.Println(revision, err)
	item, found, err := c.Get(ctx, "name", client.Linearizable)
	fmt.Println(string(item.Value), found, err)
	swapped, revision, err := c.CompareAndSwap(ctx, "name", item.Revision, []byte("Grace"))
	fmt.Println(swapped, revision, err)
	for event, err := range c.Watch(ctx, "na", item.Revision) { // what has happened since
		fmt.Println(event.Key, string(event.Value), event.Revision, err)
		break
	}
	// Output:
	// 1 <nil>
	// Ada true <nil>
	// true 2 <nil>
	// name Grace 2 <nil>
}

// single runs a cluster of one server, as `driftless up` does.
func single(ctx context.Context) (address string, stop func()) {
	directory, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	s, err := service.New(&service.Config{Server: server.Config{Directory: directory}})
	if err != nil {
		panic(err)
	}
	c, err := client.New(&client.Config{Servers: []string{s.Address()}})
	if err != nil {
		panic(err)
	}
	defer c.Close()
	if err := c.Cluster(ctx, func(one api.ClusterClient) error {
		_, err := one.Bootstrap(ctx, &api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}})
		return err
	}); err != nil {
		panic(err)
	}
	return s.Address(), func() {
		_ = s.Close(ctx)
		_ = os.RemoveAll(directory)
	}
}
