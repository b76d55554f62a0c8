package osfile

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/storage/wal"
)

// setImmutable is chattr +i or -i: while it is set, no name in the directory can change.
func setImmutable(directory *os.File, on bool) error {
	const immutable = 0x10 // FS_IMMUTABLE_FL
	flags, err := unix.IoctlGetUint32(int(directory.Fd()), unix.FS_IOC_GETFLAGS)
	if flags &^= immutable; on {
		flags |= immutable
	}
	return errors.Join(err, unix.IoctlSetPointerInt(int(directory.Fd()), unix.FS_IOC_SETFLAGS, int(flags)))
}

func TestNamesThatAreHeldForAMomentAreChangedAfterwards(t *testing.T) {
	d, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := setImmutable(d.locks[0].(environment.SystemFile).File, true); err != nil {
		t.Skipf("it takes root, and a file system with chattr: %v", err)
	}
	defer setImmutable(d.locks[0].(environment.SystemFile).File, false)
	temporary, snapshot := wal.File{Kind: wal.TemporaryFile, Number: 1}, wal.File{Kind: wal.SnapshotFile, Number: 1}
	create := func() error { return d.execute(&wal.Operation{Kind: wal.Create, File: temporary}) }
	virtualtime.Test(t, func(t *testing.T) {
		if err := create(); !errors.Is(err, syscall.EPERM) {
			t.Errorf("in a directory that is held for good: %v", err)
		}
		for _, change := range []func() error{
			create,
			func() error { return d.execute(&wal.Operation{Kind: wal.Rename, File: temporary, Target: snapshot}) },
			func() error { return d.execute(&wal.Operation{Kind: wal.Remove, File: snapshot}) },
			func() error { return d.WriteFile("other", []byte{1}) },
		} {
			released := make(chan error, 1)
			time.AfterFunc(time.Second, func() { released <- setImmutable(d.locks[0].(environment.SystemFile).File, false) })
			if err := errors.Join(change(), <-released, setImmutable(d.locks[0].(environment.SystemFile).File, true)); err != nil {
				t.Error(err)
			}
		}
	})
}
