package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/server/internal/history"
)

func TestAServerWhoseDirectoryWasRemovedStops(t *testing.T) {
	expectStopAfter(t, os.RemoveAll)
}

// A mount point can be emptied, but not removed.
func TestAServerWhoseDirectoryWasEmptiedStops(t *testing.T) {
	expectStopAfter(t, func(directory string) error {
		files, err := os.ReadDir(directory)
		for _, file := range files {
			err = errors.Join(err, os.Remove(filepath.Join(directory, file.Name())))
		}
		return err
	})
}

func TestAServerWhoseDirectoryWasRenamedContinues(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		s := c.follower(ctx)
		if err := errors.Join(os.Rename(s.directory(), s.directory()+".moved"), c.proposeFor(ctx, 2*history.GenerationInterval)); err != nil {
			return err
		}
		_, err := s.server.Status(ctx)
		return errors.Join(err, os.Rename(s.directory()+".moved", s.directory()))
	})
}

func expectStopAfter(t *testing.T, remove func(directory string) error) {
	t.Helper()
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		s, leader := c.follower(ctx), c.leader(ctx)
		kept := s.directory() + ".kept" // the recording is wanted later
		if err := errors.Join(os.CopyFS(kept, os.DirFS(s.directory())), remove(s.directory())); err != nil {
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
		return errors.Join(os.RemoveAll(s.directory()), os.Rename(kept, s.directory()))
	})
}
