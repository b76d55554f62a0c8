package main

import (
	"fmt"
	"iter"
	"strings"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
)

func init() {
	scenarios["client"] = clientLifecycle
	scenarios["client-without-cluster"] = clientWithoutCluster
}

func (s *scenario) startClient(address string) *client.Client {
	c, err := client.New(&client.Config{Servers: []string{address}})
	s.must("client.New", err)
	s.cleanups = append(s.cleanups, func() { _ = c.Close() }) // The error is ignored, because this call only cleans up.
	return c
}

// startStore returns a client of a new key-value store that has the given keys, each with itself as its value.
func (s *scenario) startStore(keys ...string) *client.Client {
	c := s.startClient(s.bootstrap(s.startService(s.serviceConfig())).Address())
	for _, key := range keys {
		s.must("Put", errorOf(c.Put(s.ctx, key, []byte(key))))
	}
	return c
}

// first returns what an iterator yields first.
func first[T any](values iter.Seq2[T, error]) (value T, err error) {
	for value, err = range values {
		break
	}
	return value, err
}

// itemText formats an item field by field, so that the text stays the same if a later release adds fields.
func itemText(item client.Item) string {
	return fmt.Sprintf("%s=%s@%d", item.Key, item.Value, item.Revision)
}

func (s *scenario) noteEvent(call string, events iter.Seq2[client.Event, error]) {
	event, err := first(events)
	s.note(call, err, itemText(event.Item), event.Deleted)
}

// clientLifecycle tests a client's edge cases, and its behaviour after Close. Ordinary reads and writes are left to
// tools/compat/sessions.go, which also mixes clients and servers of different releases.
func clientLifecycle(s *scenario) {
	c := s.startStore("a", "b")
	s.note("Put of the longest key and value", errorOf(c.Put(s.ctx, strings.Repeat("k", 1024), make([]byte, 1<<20))))
	s.note("Put of a key that is not UTF-8", errorOf(c.Put(s.ctx, "\xff", nil)))
	_, found, err := c.Get(s.ctx, "", client.Linearizable)
	s.note("Get without a key", err, found)
	item, found, err := c.Get(s.ctx, "a", client.Lease)
	s.note("lease Get without leases", err, itemText(item), found)
	page, err := c.Range(s.ctx, client.Range{Limit: -1, KeysOnly: true})
	s.note("Range with a negative limit", err, len(page.Items), page.More, page.Revision)
	s.noteEvent("Watch from the beginning", c.Watch(s.ctx, "b", 0))
	s.noteEvent("Watch after a future revision", c.Watch(s.briefly(), "", 1<<30)) // This call blocks in release 0.6.0.
	s.note("Cluster with a refused request", c.Cluster(s.ctx, func(leader api.ClusterClient) error {
		return errorOf(leader.Promote(s.ctx, &api.PromoteRequest{Id: 9}))
	}))

	s.note("Close", c.Close())
	s.note("Close again", c.Close())
	s.note("Put after Close", errorOf(c.Put(s.ctx, "a", nil)))
	s.note("Range after Close", errorOf(c.Range(s.ctx, client.Range{})))
	s.noteEvent("Watch after Close", c.Watch(s.ctx, "", 0))
	s.note("At after Close", errorOf(c.At(s.newAddress())))
}

func clientWithoutCluster(s *scenario) {
	s.note("New without servers", errorOf(client.New(&client.Config{})))
	c := s.startClient(s.newAddress())
	s.note("Put", errorOf(c.Put(s.briefly(), "a", nil)))
	s.note("Range", errorOf(c.Range(s.briefly(), client.Range{})))
	s.noteEvent("Watch", c.Watch(s.briefly(), "", 0))
	s.note("Close", c.Close())
}
