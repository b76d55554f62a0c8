package embedded_test

import (
	"fmt"
	"math/rand/v2"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/bank"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

// A board that is a cluster by itself stores a named value.
func Example() {
	var node embedded.Node
	var here fakeBoard
	var store memory.Blocks // or a nor.Log, in flash

	// What is made here, a program without a heap declares.
	store.Format(&memory.Memory{
		Blocks: 4, Entries: make([]memory.EntrySlot, 128), Bytes: make([]byte, 2048),
		Configurations: make([]memory.ConfigurationSlot, 4),
		Snapshots:      [2][]byte{make([]byte, bank.SnapshotBytesMax), make([]byte, bank.SnapshotBytesMax)},
	})
	node.Init(&embedded.Settings{Keep: 16, Settings: raft.Settings{
		ElectionTimeout: 500_000_000, Heartbeat: 100_000_000, Reserve: 32, // nanoseconds, and entries
		MaxMessageBytes: 128, MaxInflightBytes: 512, MaxUncommittedBytes: 1024, ChunkBytes: 64,
	}}, &embedded.Dependencies{
		Clock: &here, Store: &store, Link: &here, Transport: &node, Machine: new(bank.Machine), Client: &here,
	}, &embedded.Memory{
		Frame: make([]byte, 1024), State: make([]byte, bank.SnapshotBytesMax), Requests: make([]embedded.RequestSlot, 4),
		Applied: make([]embedded.AppliedSlot, 8), Bytes: make([]byte, 8*32),
	})

	if node.Start().Code != raft.EmptyStore {
		return // a store that is in use needs no more than Start
	}
	// Only when an operator creates the cluster. A board whose store was wiped calls Join, with a new incarnation.
	self := raft.Member{ID: 1, Incarnation: rand.Uint32()} // the cluster's number is random, too
	founders := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}
	fmt.Println("bootstrap:", node.Bootstrap(&raft.Identity{Cluster: 1234, Self: self}, &founders).Code)
	for leads := false; !leads; _, leads = node.Leads() {
		here.now = node.Poll(here.now) // an Executor sleeps until then
	}

	var command [32]byte
	node.Propose(1, command[:bank.PutSet(command[:], []byte("mode"), []byte("eco"))])
	node.Poll(here.now)
	// Output:
	// bootstrap: ok
	// request 1: stored: true
}

// A fakeBoard has a manual clock and no peers, and prints all answers.
type fakeBoard struct{ now raft.Instant }

func (d *fakeBoard) Now() raft.Instant                      { return d.now }
func (*fakeBoard) Jitter(limit raft.Duration) raft.Duration { return rand.N(limit) }
func (*fakeBoard) CountsSuspendedTime() bool                { return true }
func (*fakeBoard) Send(raft.ID, []byte)                     {}

func (*fakeBoard) Answered(a *embedded.Answer) {
	if a.Outcome != embedded.Done { // after Unknown, a repeated command may be applied twice
		fmt.Printf("request %d: not confirmed\n", a.Tag)
		return
	}
	outcome, _ := bank.ParseResponse(a.Body)
	fmt.Printf("request %d: stored: %v\n", a.Tag, outcome == bank.Done)
}
