package wal_test

import (
	"fmt"
	"os"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// An entry is written to a directory, and is there when that is opened again.
func Example() {
	path, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(path)

	directory, log := openIn(path)
	log.Write(&raft.Write{ // as a raft.Driver does
		Number: 1, Kind: raft.WriteEntries,
		Entries: []raft.Entry{{Index: 1, Term: 1, Data: []byte("hello")}},
	})
	log.Flush()
	directory.Perform(log)
	durable, code := log.Durable()
	fmt.Println("durable:", durable, code)
	directory.Close()

	directory, log = openIn(path)
	defer directory.Close()
	var entries [8]raft.Entry
	for _, e := range entries[:log.Entries(1, 1, 1<<20, entries[:])] {
		fmt.Printf("%d: %s\n", e.Index, e.Data)
	}
	// Output:
	// durable: 1 ok
	// 1: hello
}

func openIn(path string) (*osfile.Directory, *wal.Log) {
	directory, err := osfile.Open(path)
	if err != nil {
		panic(err)
	}
	log, _, err := wal.Open(wal.Options{SegmentBytes: 1 << 20}, directory, directory)
	if err != nil {
		panic(err)
	}
	return directory, log
}
