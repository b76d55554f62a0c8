package raft_test

import (
	"fmt"
	"math/rand/v2"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

// A cluster of one is founded, elects itself, and commits a command for its state machine.
func Example() {
	var store memory.Blocks // for tests: it calls each write durable, and loses all with the process
	store.Format(&memory.Memory{
		Blocks: 4, Entries: make([]memory.EntrySlot, 128), Bytes: make([]byte, 8192),
		Configurations: make([]memory.ConfigurationSlot, 4),
	})
	var driver raft.Driver
	var ports manualPorts
	const initial = true // only when an operator creates the cluster
	fmt.Println("start:", start(&driver, &store, &ports, initial).Code)
	ports.now = driver.Deadline() // the election timeout
	driver.Wake()

	index, term, refusal := driver.Propose([]raft.Entry{{Data: []byte("hello")}})
	fmt.Println("propose:", refusal.Code, driver.Node().Fate(index, term) == raft.Committed)
	var entries [8]raft.Entry
	for {
		count, snapshot := driver.Next(entries[:])
		if snapshot != nil { // only if a server calls Compact
			fmt.Println("replace the state by the store's snapshot of entry", snapshot.Index)
			driver.Applied(snapshot.Index)
			continue
		}
		if count == 0 {
			break
		}
		for _, e := range entries[:count] {
			if e.Kind == raft.Command { // the first entry of a new leader is a no-op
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

// start starts a server. An empty store does not mean that there is no cluster yet: the disk may have been
// lost, and with it votes and entries that the server had acknowledged. Bootstrapped again, or joined under
// its old identity, it could make the cluster lose them. So it comes back as another member, with a new
// random incarnation, and takes part once the leader has exchanged the two by [raft.Driver.Change].
func start(driver *raft.Driver, store raft.Storage, ports *manualPorts, initial bool) raft.Refusal {
	settings := raft.Settings{
		ElectionTimeout: 500_000_000, Heartbeat: 100_000_000, Reserve: 16, // nanoseconds, and entries
		MaxMessageBytes: 1024, MaxInflightBytes: 4096, MaxUncommittedBytes: 4096, ChunkBytes: 1024,
	}
	refusal := driver.Start(&settings, ports, store, ports)
	if refusal.Code != raft.EmptyStore {
		return refusal
	}
	self := raft.Member{ID: 1, Incarnation: rand.Uint32()}
	identity := raft.Identity{Cluster: 1234, Self: self} // all initial members get the same random number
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
