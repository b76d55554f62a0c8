//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/callers"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A clusterGeneration is one of the clusters that follow each other at the same addresses. Callers use it as their store. Its
// keys begin with its number, so that each change shows for which cluster it was meant.
type clusterGeneration struct {
	number  int
	clients []*client.Client // chosen at random: one that knows earlier clusters, and one that does not
	group   *callers.Group   // the callers
	began   uint64           // the store's first revision
	unsure  uint64           // changes by others than the group that may have been made

	mutex    sync.Mutex
	over     bool              // all its servers were stopped for good
	left     *kv.View          // the data that they have stored; nil: not known yet
	inFlight map[string]uint64 // changes in flight at that time, by key: either cluster may have applied them
}

// errClusterEnded is the outcome of an operation that was in flight when its cluster ended.
var errClusterEnded = &client.Error{Unknown: true, Message: "the cluster has ended"}

func newGeneration(number int, clients ...*client.Client) *clusterGeneration {
	return &clusterGeneration{number: number, clients: clients, inFlight: map[string]uint64{}}
}

func (e *clusterGeneration) prefix() string { return fmt.Sprintf("%d:", e.number) }

// generationOf returns the number of the generation that a key belongs to.
func generationOf(key string) int {
	number, _, _ := strings.Cut(key, ":")
	parsed, _ := strconv.Atoi(number)
	return parsed
}

func (e *clusterGeneration) client() *client.Client { return e.clients[rand.IntN(len(e.clients))] }

// end marks the cluster as ended, before its data is read.
func (e *clusterGeneration) end() {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	e.over = true
}

// refusedPause is how long a caller pauses after an error. Without a cluster, errors come at once.
const refusedPause = 5 * time.Millisecond

// outcome returns the error of an operation on a key. Once the cluster has ended, the outcome is unknown.
func (e *clusterGeneration) outcome(key string, changes bool, err error) error {
	if err != nil {
		time.Sleep(refusedPause)
	}
	e.mutex.Lock()
	defer e.mutex.Unlock()
	if !e.over {
		return err
	}
	if changes {
		e.inFlight[key]++
	}
	return errClusterEnded
}

// finalData returns the data that the servers have stored, once the cluster has ended.
func (e *clusterGeneration) finalData() *kv.View {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return e.left
}

// Put implements [callers.Store], as do the others.
func (e *clusterGeneration) Put(ctx context.Context, key string, value []byte) (uint64, error) {
	key = e.prefix() + key
	revision, err := e.client().Put(ctx, key, value)
	return revision, e.outcome(key, true, err)
}

// Delete removes a key.
func (e *clusterGeneration) Delete(ctx context.Context, key string) (bool, uint64, error) {
	key = e.prefix() + key
	found, revision, err := e.client().Delete(ctx, key)
	return found, revision, e.outcome(key, true, err)
}

// CompareAndSwap stores a value if the key's revision is the expected one.
func (e *clusterGeneration) CompareAndSwap(ctx context.Context, key string, expected uint64, value []byte) (bool, uint64, error) {
	key = e.prefix() + key
	swapped, revision, err := e.client().CompareAndSwap(ctx, key, expected, value)
	return swapped, revision, e.outcome(key, true, err)
}

// Get reads a key.
func (e *clusterGeneration) Get(ctx context.Context, key string, freshness client.Freshness) (client.Item, bool, error) {
	key = e.prefix() + key
	if left := e.finalData(); left != nil {
		item, there := left.Get(key)
		return client.Item{Key: item.Key, Value: item.Value, Revision: item.Revision}, there, nil
	}
	item, there, err := e.client().Get(ctx, key, freshness)
	return item, there, e.outcome(key, false, err)
}

// Range reads the store's revision.
func (e *clusterGeneration) Range(ctx context.Context, r client.Range) (client.Page, error) {
	if left := e.finalData(); left != nil {
		return client.Page{Revision: left.Revision()}, nil
	}
	page, err := e.client().Range(ctx, r)
	return page, e.outcome("", false, err)
}

// reasonOf returns the reason of a client's error, or nothing.
func reasonOf(err error) string {
	if refused, is := errors.AsType[*client.Error](err); is {
		return refused.Reason
	}
	return ""
}

// countInFlight returns how many changes were in flight when the cluster ended.
func (e *clusterGeneration) countInFlight() (changes uint64) {
	for _, count := range e.inFlight {
		changes += count
	}
	return changes
}
