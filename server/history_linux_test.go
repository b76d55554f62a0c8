package server

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// moveToFullDisk restarts a server on a file system of its own, and fills that. The returned function moves it back.
func (s *testServer) moveToFullDisk() (back func() error, err error) {
	s.crash()
	if err := errors.Join(s.copyDisk(), syscall.Mount("tmpfs", s.directory(), "tmpfs", 0, "size=32m")); err != nil {
		return nil, err
	}
	back = func() error { return syscall.Unmount(s.directory(), syscall.MNT_DETACH) }
	if err := errors.Join(os.CopyFS(s.directory(), os.DirFS(s.directory()+"-copy")), s.start(nil)); err != nil {
		return back, err
	}
	if err := os.WriteFile(filepath.Join(s.directory(), "filler"), make([]byte, 32<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		return back, errors.Join(err, errors.New("the disk is not full"))
	}
	return back, nil
}

func TestAServerWithAFullDiskRemembersTheMarksOfOthers(t *testing.T) {
	probe := t.TempDir()
	if err := syscall.Mount("tmpfs", probe, "tmpfs", 0, ""); err != nil {
		t.Skipf("it takes the right to mount a file system: %v", err)
	}
	if err := syscall.Unmount(probe, 0); err != nil {
		t.Fatal(err)
	}
	withCluster(t, 3, func(ctx context.Context, c *testCluster) (err error) {
		s, witness := c.at(1), c.at(2)
		back, err := witness.moveToFullDisk()
		if back != nil {
			defer func() { err = errors.Join(err, back()) }()
		}
		if err != nil {
			return err
		}
		s.crash()
		if err := errors.Join(s.copyDisk(), s.start(nil)); err != nil {
			return err
		}
		for witness.server.loop.history.RecordOf(s.member()).Generation != generationOf(s.server.Server) {
			time.Sleep(unit)
		}
		for _, one := range c.servers {
			one.crash()
		}
		if err := errors.Join(s.restoreDisk(), witness.start(nil)); err != nil {
			return err
		}
		defer witness.crash()
		return s.expectOldCopy(ctx)
	})
}
