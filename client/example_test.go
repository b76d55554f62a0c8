package client_test

import (
	"context"
	"fmt"
	"math/rand/v2"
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
	page, err := c.Range(ctx, client.Range{Prefix: "na"})
	fmt.Println(len(page.Items), err)
	swapped, revision, err := c.CompareAndSwap(ctx, "name", item.Revision, []byte("Grace"))
	fmt.Println(swapped, revision, err)
	for event, err := range c.WatchAfter(ctx, "na", page) { // what has happened since the list
		fmt.Println(event.Key, string(event.Value), event.Revision, err)
		break
	}
	// Output:
	// 1 <nil>
	// Ada true <nil>
	// 1 <nil>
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
		// The numbers are random, so that clients can tell this cluster from an earlier one at the same address.
		self := &api.Member{Id: 1, Incarnation: rand.Uint32() | 1}
		_, err := one.Bootstrap(ctx, &api.BootstrapRequest{Cluster: rand.Uint64() | 1, Id: self.GetId(), Members: []*api.Member{self}})
		return err
	}); err != nil {
		panic(err)
	}
	return s.Address(), func() {
		_ = s.Close(ctx)
		_ = os.RemoveAll(directory)
	}
}
