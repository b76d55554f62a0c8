package memory_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

// A test decides which writes a disk has made durable when the server crashes.
func Example() {
	queue := memory.NewQueue(1024, 1<<20)
	for i, text := range []string{"first", "second", "third"} {
		queue.Write(&raft.Write{ // as a raft.Driver does
			Number: uint64(i + 1), Kind: raft.WriteEntries,
			Entries: []raft.Entry{{Index: raft.Index(i + 1), Term: 1, Data: []byte(text)}},
		})
	}
	queue.Complete(1)
	queue.Complete(3) // is worth nothing without the second
	durable, _ := queue.Durable()
	fmt.Println("durable:", durable, "pending:", queue.Pending())

	queue.Crash()
	var entries [8]raft.Entry
	for _, e := range entries[:queue.Entries(1, 3, 1<<20, entries[:])] {
		fmt.Printf("%d: %s\n", e.Index, e.Data)
	}
	// Output:
	// durable: 1 pending: [2]
	// 1: first
}
