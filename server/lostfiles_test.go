package server

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/problems"
)

func TestAFileIsLostOnlyIfItWasNeededThroughout(t *testing.T) {
	both, one := fileSizes{"a": 10, "b": 10}, fileSizes{"a": 10}
	for name, test := range map[string]struct {
		found, before, after fileSizes
		want                 []string
	}{
		"whole":     {both, both, both, nil},
		"longer":    {fileSizes{"a": 11}, one, one, nil},
		"removed":   {nil, both, both, []string{"a", "b"}},
		"cut short": {fileSizes{"a": 10, "b": 9}, both, both, []string{"b"}},
		"compacted": {one, both, one, nil},
		"created":   {fileSizes{"a": 10, "b": 0}, one, both, nil},
	} {
		if got := lacking(test.found, test.before, test.after); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestARemovedSegmentIsAProblemWithinSeconds(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		segments, err := s.files.glob(s.settings.Directory, "log-*")
		s.must(errors.Join(err, s.files.Remove(segments[0])))
		s.leadFor(3*lostFilesInterval+scriptedTimeout, 2, 3)
		isLost := func(p problems.Problem) bool { return p.Kind == problems.LostFile }
		s.Equal("it is on the list", slices.ContainsFunc(s.config.problems.Present(), isLost), true)
	})
}

func (s *scriptedServer) listsProblem(kind *problems.Kind) bool {
	return slices.ContainsFunc(s.config.problems.Present(), func(p problems.Problem) bool { return p.Kind == kind })
}

// hideDirectory puts an empty directory at the server's path, as a mount does.
func (s *scriptedServer) hideDirectory() (undo func()) {
	path := s.settings.Directory
	s.must(errors.Join(s.files.Rename(path, path+".hidden"), s.files.MkdirAll(path, 0o700)))
	return func() { s.must(errors.Join(s.files.RemoveAll(path), s.files.Rename(path+".hidden", path))) }
}

func TestAnEmptyServerBecomesNoMemberInAHiddenDirectory(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.Sleep(time.Minute)
		s.Equal("a problem before", s.listsProblem(problems.MovedDirectory), false)
		undo := s.hideDirectory()
		err := s.Join(s.T.Context(), &identityOfServer1)
		if !errors.Is(err, datadir.ErrMoved) || !strings.Contains(err.Error(), "restart") {
			t.Errorf("got %v, want the advice to restart", err)
		}
		s.Sleep(5 * time.Second)
		s.Equal("a problem", s.listsProblem(problems.MovedDirectory), true)
		undo()
		s.Sleep(5 * time.Second)
		s.Equal("a problem afterwards", s.listsProblem(problems.MovedDirectory), false)
		s.must(s.Join(s.T.Context(), &identityOfServer1))
	})
}

func TestAMemberInAHiddenDirectoryHasLostNoFiles(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		s.hideDirectory()
		s.leadFor(5*time.Second, 2, 3)
		s.Equal("it has moved", s.listsProblem(problems.MovedDirectory), true)
		s.Equal("a file is lost", s.listsProblem(problems.LostFile), false)
	})
}

func TestARenamedDirectoryIsAProblemAlthoughItsListingsFail(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		path := s.settings.Directory
		s.must(s.files.Rename(path, path+".renamed"))
		s.Sleep(5 * lostFilesInterval)
		s.Equal("a problem", s.listsProblem(problems.MovedDirectory), true)
		s.must(s.files.Rename(path+".renamed", path))
		s.Sleep(5 * lostFilesInterval)
		s.Equal("a problem afterwards", s.listsProblem(problems.MovedDirectory), false)
	})
}

// failingLookups fails a number of calls of Stat.
type failingLookups struct {
	environment.FileSystem
	left atomic.Int64
	err  error
}

func (f *failingLookups) Stat(path string) (fs.FileInfo, error) {
	if f.left.Add(-1) >= 0 {
		return nil, f.err
	}
	return f.FileSystem.Stat(path)
}

func TestAFailedLookupIsNoMovedDirectory(t *testing.T) {
	for err, times := range map[error]int64{fs.ErrNotExist: 1, syscall.EIO: 1000} {
		files := &failingLookups{err: err}
		withScriptedServer(t, func(c *Config) {
			env := environment.Of(c)
			files.FileSystem, env.FileSystem = env.Files(), files
			environment.Set(c, env)
		}, func(s *scriptedServer) {
			files.left.Store(times)
			for range 20 {
				s.Sleep(lostFilesInterval / 2)
				s.Equal("a problem", s.listsProblem(problems.MovedDirectory), false)
			}
			files.left.Store(times)
			s.must(s.Join(s.T.Context(), &identityOfServer1))
		})
	}
}
