package osfile_test

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestAFileThatIsReadWhileItIsCreatedIsNotLeftOpen(t *testing.T) {
	disk := memfs.New(1)
	var opener osfile.Opener
	environment.Set(&opener, environment.Environment{FileSystem: disk.Mount()})
	d, err := opener.Open("/data")
	if err != nil {
		t.Fatal(err)
	}
	worker := osfile.NewWorker(d)
	create := func() {
		worker.Submit(wal.Operation{Kind: wal.Create, File: segment(1)})
		if done := <-worker.Done(); done.Err != nil {
			t.Fatal(done.Err)
		}
	}
	create() // so that the read below finds the file, as it does once the system has created it
	disk.SetDelay(func(memfs.Operation) time.Duration {
		disk.SetDelay(nil)
		d.ReadAt(segment(1), make([]byte, 1), 0)
		return 0
	})
	create()
	worker.Stop()
	if err := d.Close(); err != nil || len(disk.OpenFiles()) > 0 {
		t.Errorf("got %v and the open files %q, want none", err, disk.OpenFiles())
	}
}
