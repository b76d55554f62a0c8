package osfile_test

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

var mounts = flag.Bool("mounts", false, "test on mounted file systems; needs root, mkfs.ext4, mkfs.btrfs, bindfs and strace")

// openOnFileSystem opens a log on a new file system of the given kind and size.
func openOnFileSystem(t *testing.T, kind string, bytes int64, segmentBytes uint32) (path string, directory *osfile.Directory, log *wal.Log) {
	t.Helper()
	if !*mounts {
		t.Skip("it mounts a file system: run it with -mounts")
	}
	image, path := filepath.Join(t.TempDir(), "image"), t.TempDir()
	file, err := os.Create(image)
	if err == nil {
		err = file.Truncate(bytes)
		_ = file.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range [][]string{{"mkfs." + kind, "-q", image}, {"mount", "-o", "loop", image, path}} {
		if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v, %s", command, err, out)
		}
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(path, 0); err != nil {
			t.Error(err)
		}
	})
	if directory, err = osfile.Open(filepath.Join(path, "store")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { directory.Close() })
	if log, _, err = wal.Open(wal.Options{SegmentBytes: segmentBytes}, directory, directory); err != nil {
		t.Fatal(err)
	}
	return path, directory, log
}

// Otherwise the snapshot that would free space never fits.
func TestASegmentForWhichThereIsNoSpaceTakesNone(t *testing.T) {
	const segmentBytes = 16 << 20
	_, directory, log := openOnFileSystem(t, "ext4", 2*segmentBytes, segmentBytes)
	log.Write(&raft.Write{Number: 1, Kind: raft.WriteHardState, HardState: raft.HardState{Term: 1}})
	log.Flush()
	directory.Perform(log)
	if count, _ := log.Segments(); count != 1 || log.Room().Bytes > segmentBytes/2 {
		t.Fatalf("%d segments and room for %+v, want one segment and room for half of it at most", count, log.Room())
	}
	var taken raft.Snapshot
	log.TakeSnapshot(0, make([]byte, 1<<20), &taken)
	directory.Perform(log)
	if durable, err := log.Taken(); !durable {
		t.Errorf("a snapshot of 1 MiB does not fit: %v", err)
	}
}

// Zeros that were written ahead are written over, and btrfs takes new space for that if it is let.
func TestALogContinuesInTheSpaceThatWasReservedWhenTheDiskIsFull(t *testing.T) {
	path, directory, log := openOnFileSystem(t, "btrfs", 128<<20, 1<<20)
	write := func(number uint64) {
		log.Write(&raft.Write{Number: number, Kind: raft.WriteHardState, HardState: raft.HardState{Term: 1}})
		log.Flush()
		directory.Perform(log)
	}
	write(1)
	filler, err := os.Create(filepath.Join(path, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	for size := 1 << 20; size >= 4096; {
		if _, err := filler.Write(make([]byte, size)); err != nil {
			size /= 2
		}
	}
	if err := filler.Sync(); err != nil {
		t.Fatal(err)
	}
	for number := uint64(2); number < 50; number++ {
		write(number)
	}
	if err := log.Cause(); err != nil {
		t.Error(err)
	}
}
