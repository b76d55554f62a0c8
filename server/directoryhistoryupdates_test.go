package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
)

// updateHistoryAfter lets time pass, and has the server advance its generation if that is due.
func (s *steppedServer) updateHistoryAfter(after time.Duration) {
	s.sleep(after)
	s.updateHistory()
	synctest.Wait()
	for _, e := range s.server.events.drain(nil, 0) {
		s.handle(&e)
	}
}

func TestPeersAreToldOfCommitsEachSecondAndOfGenerationsEveryTen(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		s := buildStore(t, membersOf("vvv")).letters("abc").startStepped()
		link := s.idleLinkTo(3)
		expect := func(after, pause time.Duration, want ...string) {
			t.Helper()
			s.updateHistoryAfter(after)
			var sent []string
			for _, frame := range takeFrames(link) {
				info, _ := decodePeerInfo(frame)
				sent = append(sent, fmt.Sprintf("generation %d, index %d", info.generation.Count, info.index))
			}
			if !slices.Equal(sent, want) || s.timeUntilHistoryUpdate() != pause {
				t.Errorf("sent %q, and pauses for %v; want %q and %v", sent, s.timeUntilHistoryUpdate(), want, pause)
			}
		}
		expect(0, time.Hour)
		s.commitUpTo(1)
		expect(0, time.Hour, "generation 1, index 1")
		s.commitUpTo(2)
		s.appendToCore()
		expect(reportInterval-1, 1)
		expect(1, generationInterval-reportInterval, "generation 1, index 2")
		expect(generationInterval-reportInterval-1, 1)
		expect(1, time.Hour, "generation 2, index 2")
		expect(2*generationInterval, time.Hour)
	})
}

func TestAGenerationThatCouldNotBeWrittenIsTriedAgainWithoutFurtherWrites(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		b := buildStore(t, membersOf("vvv")).letters("abc")
		s := b.startStepped()
		s.commitUpTo(3)
		file := filepath.Join(b.path, datadir.History)
		mustSucceed(t, errors.Join(os.Remove(file), os.MkdirAll(filepath.Join(file, "obstacle"), 0o700)))
		s.updateHistoryAfter(generationInterval)
		mustSucceed(t, os.RemoveAll(file))
		s.updateHistoryAfter(generationInterval)
		if stored, err := new(directoryHistoryFile).load(directoryAt(b.path)); err != nil || stored.Committed != 3 {
			t.Errorf("the history names the committed entry %d: %v", stored.Committed, err)
		}
	})
}

func TestRemovedFilesAreNoticedWithTheNextGeneration(t *testing.T) {
	for pattern, c := range map[string]struct {
		err    error
		logged []string
	}{
		"nothing":   {},
		"log-*":     {logged: []string{`ERROR msg="the files of the log were removed" directory=`}},
		"[il][do]*": {err: ErrDirectoryRemoved}, // the identity, too
	} {
		runInVirtualTime(t, func(t *testing.T) {
			b := buildStore(t, membersOf("vvv")).letters("a")
			s := b.startStepped()
			s.appendToCore()
			files, _ := fs.Glob(os.DirFS(b.path), pattern)
			for _, file := range files {
				mustSucceed(t, os.Remove(filepath.Join(b.path, file)))
			}
			b.file("log-of-the-operator", nil)
			s.updateHistoryAfter(generationInterval)
			s.expectLogged("without "+pattern, c.logged...)
			if err := s.failure(); !errors.Is(err, c.err) {
				t.Errorf("without %s the server fails with %v, want %v", pattern, err, c.err)
			}
		})
	}
}

func TestAPathThatCanNotBeFollowedIsNotAnEmptiedDirectory(t *testing.T) {
	directory := t.TempDir()
	if err := checkNotEmptied(directoryAt(filepath.Join(directory, "renamed"))); err != nil {
		t.Errorf("without the directory: %v", err)
	}
	if err := os.Symlink("identity", filepath.Join(directory, "identity")); err != nil {
		t.Skipf("it takes a symbolic link: %v", err)
	}
	if err := checkNotEmptied(directoryAt(directory)); err != nil {
		t.Errorf("with a file that can't be examined: %v", err)
	}
}
