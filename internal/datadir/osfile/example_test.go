package osfile_test

import (
	"fmt"
	"os"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A worker writes the files of a log, whose owner has time for other things meanwhile.
func Example() {
	path, err := os.MkdirTemp("", "driftless")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(path)
	directory, err := osfile.Open(path)
	if err != nil {
		panic(err)
	}
	defer directory.Close()
	worker := osfile.NewWorker(directory)
	log, _, err := wal.Open(wal.Options{SegmentBytes: 1 << 20}, directory, worker)
	if err != nil {
		panic(err)
	}

	log.Write(&raft.Write{Number: 1, Kind: raft.WriteHardState, HardState: raft.HardState{Term: 7}})
	log.Flush()
	durable, code := log.Durable()
	for durable < 1 && code == raft.OK {
		done := <-worker.Done() // in a select with all else that there is to do
		log.Complete(done.Number, done.Err)
		durable, code = log.Durable()
	}
	fmt.Println("durable:", durable, code)

	worker.Stop()
	for range worker.Done() { // what it has begun it ends
	}
	// Output: durable: 1 ok
}
