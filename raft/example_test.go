package raft_test

import (
	"fmt"
	"math/rand/v2"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

// This example bootstraps a cluster of one server, which elects itself and commits a command for its state machine.
func Example() {
	var store memory.Blocks // This store is for tests: it reports each write as durable, but loses everything when the process ends.
	store.Format(&memory.Memory{
		Blocks: 4, Entries: make([]memory.EntrySlot, 128), Bytes: make([]byte, 8192),
		Configurations: make([]memory.ConfigurationSlot, 4),
	})
	var driver raft.Driver
	var ports manualPorts
	const initial = true // Set this only when an operator creates the cluster.
	fmt.Println("start:", start(&driver, &store, &ports, initial).Code)
	ports.now = driver.Deadline() // Advance the clock to the election timeout.
	driver.Wake()

	index, term, refusal := driver.Propose([]raft.Entry{{Data: []byte("hello")}})
	fmt.Println("propose:", refusal.Code, driver.Node().Fate(index, term) == raft.Committed)
	var entries [8]raft.Entry
	for {
		count, snapshot := driver.Next(entries[:])
		if snapshot != nil { // There is a snapshot only if a server has called Compact.
			fmt.Println("replace the state by the store's snapshot of entry", snapshot.Index)
			driver.Applied(snapshot.Index)
			continue
		}
		if count == 0 {
			break
		}
		for _, e := range entries[:count] {
			if e.Kind == raft.Command { // The first entry of a new leader is a no-op.
				fmt.Printf("apply: %s\n", e.Data)
			}
		}
		driver.Applied(entries[count-1].Index)
	}
	// Output:
	// start: ok
	// propose: ok true
	// apply: hello
}

// start starts a server. An empty store does not prove that the cluster is new: the disk may have been lost, along with
// votes and entries that the server had acknowledged. If such a server were bootstrapped again, or joined under its old
// identity, the cluster could lose committed entries. So the server returns as another member, with a new random
// incarnation, and takes part once the leader has replaced the old member through [raft.Driver.Change].
func start(driver *raft.Driver, store raft.Storage, ports *manualPorts, initial bool) raft.Refusal {
	settings := raft.Settings{
		// The times are in nanoseconds, and the reserve is in entries.
		ElectionTimeout: 500_000_000, Heartbeat: 100_000_000, Reserve: 16,
		MaxMessageBytes: 1024, MaxInflightBytes: 4096, MaxUncommittedBytes: 4096, ChunkBytes: 1024,
	}
	refusal := driver.Start(&settings, ports, store, ports)
	if refusal.Code != raft.EmptyStore {
		return refusal
	}
	self := raft.Member{ID: 1, Incarnation: rand.Uint32()}
	identity := raft.Identity{Cluster: 1234, Self: self} // All initial members need the same random cluster ID.
	if initial {
		members := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}
		refusal = driver.Bootstrap(store, &identity, &members)
	} else {
		refusal = driver.Join(store, &identity)
	}
	if refusal.Code != raft.OK {
		return refusal
	}
	return driver.Start(&settings, ports, store, ports)
}

// manualPorts is a clock that is set by hand, and the transport of a server without peers.
type manualPorts struct{ now raft.Instant }

func (p *manualPorts) Now() raft.Instant                      { return p.now }
func (*manualPorts) Jitter(limit raft.Duration) raft.Duration { return rand.N(limit) }
func (*manualPorts) CountsSuspendedTime() bool                { return true }
func (*manualPorts) Send(*raft.Message, *raft.Payload)        {}
