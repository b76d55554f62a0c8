// Package client reads and writes the key-value store of a cluster.
//
//	c, err := client.New(&client.Config{Servers: []string{"10.0.0.1:7400", "10.0.0.2:7400"}})
//	…
//	defer c.Close()
//	revision, err := c.Put(ctx, "name", []byte("Ada"))
//	item, found, err := c.Get(ctx, "name", client.Linearizable)
//
// A client finds the leader, and the next one after a failover. It retries until the context ends,
// and yet the store applies every change exactly once. If a context ends too soon, an [Error] says
// whether the change may have been made, unless a proxy has repeated the request by itself. If the
// servers' disks are full, changes fail after a second.
//
// If the servers run a custom state machine instead of the store, [Client.Apply] and [Client.Query] use
// it, with the same guarantees.
//
// Any number of goroutines may use a client, and should share one: it batches their requests.
//
// Stable: programs that use this package keep working in every later release.
package client
