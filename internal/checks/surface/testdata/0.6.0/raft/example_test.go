package raft_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

// A cluster of one is founded, elects itself, and commits a command for its state machine.
func Example() {
	var store memory.Blocks // whatever is written to it is durable at once
	store.Format(&memory.Memory{
		Blocks: 4, Entries: make([]memory.EntrySlot, 128), Bytes: make([]byte, 8192),
		Configurations: make([]memory.ConfigurationSlot, 4),
	})
	settings := raft.Settings{
		ElectionTimeout: 500_000_000, Heartbeat: 100_000_000, Reserve: 16, // nanoseconds, and entries
		MaxMessageBytes: 1024, MaxInflightBytes: 4096, MaxUncommittedBytes: 4096, ChunkBytes: 1024,
	}
	self := raft.Member{ID: 1, Incarnation: 4711} // a random number, as is the cluster's
	founders := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}

	var driver raft.Driver
	var here place
	fmt.Println("bootstrap:", driver.Bootstrap(&store, &raft.Identity{Cluster: 1234, Self: self}, &founders).Code)
	fmt.Println("start:", driver.Start(&settings, &here, &store, &here).Code)
	here.now = driver.Deadline() // nobody has led until then
	driver.Wake()

	index, term, refusal := driver.Propose([]raft.Entry{{Data: []byte("hello")}})
	fmt.Println("propose:", refusal.Code, driver.Node().Fate(index, term) == raft.Committed)
	var entries [8]raft.Entry
	for count, _ := driver.Next(entries[:]); count > 0; count, _ = driver.Next(entries[:]) {
		for _, e := range entries[:count] {
			if e.Kind == raft.Command { // the first entry of a new leader is none
				fmt.Printf("apply: %s\n", e.Data)
			}
		}
		driver.Applied(entries[count-1].Index)
	}
	// Output:
	// bootstrap: ok
	// start: ok
	// propose: ok true
	// apply: hello
}

// A place is where a server without peers runs: its clock is set by hand, and there is nobody
// to send anything to.
type place struct{ now raft.Instant }

func (p *place) Now() raft.Instant                { return p.now }
func (*place) Jitter(raft.Duration) raft.Duration { return 0 }
func (*place) CountsSuspendedTime() bool          { return true }
func (*place) Send(*raft.Message, *raft.Payload)  {}
