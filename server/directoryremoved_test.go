package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/server/internal/history"
)

func TestAServerWhoseDirectoryWasRemovedStops(t *testing.T) {
	expectStopAfter(t, testFiles.RemoveAll)
}

// A mount point can be emptied, but not removed.
func TestAServerWhoseDirectoryWasEmptiedStops(t *testing.T) {
	expectStopAfter(t, func(files testFiles, directory string) error {
		entries, err := files.ReadDir(directory)
		for _, file := range entries {
			err = errors.Join(err, files.Remove(filepath.Join(directory, file.Name())))
		}
		return err
	})
}

func TestAServerWhoseDirectoryWasRenamedContinues(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		s := c.follower(ctx)
		moved := s.files.Rename(s.directory(), s.directory()+".moved")
		if err := errors.Join(moved, c.proposeFor(ctx, 2*history.GenerationInterval)); err != nil {
			return err
		}
		_, err := s.server.Status(ctx)
		return errors.Join(err, s.files.Rename(s.directory()+".moved", s.directory()))
	})
}

func expectStopAfter(t *testing.T, remove func(files testFiles, directory string) error) {
	t.Helper()
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		s, leader := c.follower(ctx), c.leader(ctx)
		putBack, err := s.files.copyDirectory(s.directory()) // the recording is wanted later
		if err := errors.Join(err, remove(s.files, s.directory())); err != nil {
			return err
		}
		if _, err := leader.server.Propose(ctx, []byte{1}); err != nil {
			return err
		}
		select {
		case <-s.server.ended:
		case <-time.After(3 * history.GenerationInterval):
			return errors.New("the server still runs, and can store nothing")
		}
		s.up = false
		if err := s.server.Wait(); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("the server has ended with: %w", err)
		}
		return putBack()
	})
}
