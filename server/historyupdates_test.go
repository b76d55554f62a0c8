package server

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/server/internal/history"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// updateHistoryAfter lets time pass, and has the server advance its generation if that is due.
func (s *steppedServer) updateHistoryAfter(after time.Duration) {
	s.sleep(after)
	s.updateHistory()
	synctest.Wait()
	s.updateHistory()
}

func TestPeersAreToldOfCommitsEachSecondAndOfGenerationsEveryTen(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		s := buildStore(t, membersOf("vvv")).letters("abc").startStepped()
		link := s.idleLinkTo(3)
		expect := func(after time.Duration, want ...string) {
			t.Helper()
			s.updateHistoryAfter(after)
			var sent []string
			for _, frame := range takeFrames(link) {
				info, _ := peers.DecodeInfo(frame)
				sent = append(sent, fmt.Sprintf("generation %d, index %d", info.Generation.Count, info.Index))
			}
			if !slices.Equal(sent, want) {
				t.Errorf("sent %q, want %q", sent, want)
			}
		}
		expect(0)
		s.commitUpTo(1)
		expect(0, "generation 1, index 1")
		s.commitUpTo(2)
		s.appendToCore()
		expect(history.ReportInterval - 1)
		expect(1, "generation 1, index 2")
		expect(history.GenerationInterval - history.ReportInterval - 1)
		expect(1, "generation 2, index 2")
		expect(2 * history.GenerationInterval)
	})
}

func TestAGenerationThatCouldNotBeWrittenIsTriedAgainWithoutFurtherWrites(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := buildStore(t, membersOf("vvv")).letters("abc")
		s := b.startStepped()
		s.commitUpTo(3)
		file := filepath.Join(b.path, datadir.History)
		mustSucceed(t, errors.Join(b.files.Remove(file), b.files.MkdirAll(filepath.Join(file, "obstacle"), 0o700)))
		s.updateHistoryAfter(history.GenerationInterval)
		mustSucceed(t, b.files.RemoveAll(file))
		s.updateHistoryAfter(history.GenerationInterval)
		if stored := history.Read(b.files.directoryAt(b.path)); stored.Committed != 3 {
			t.Errorf("the history names the committed entry %d", stored.Committed)
		}
	})
}

func TestRemovedFilesAreNoticedWithTheNextGeneration(t *testing.T) {
	for pattern, c := range map[string]struct{ err error }{
		"nothing":   {},
		"log-*":     {},                         // The server continues, and lostFiles reports it.
		"[il][do]*": {err: ErrDirectoryRemoved}, // the identity, too
	} {
		fixtures.RunInVirtualTime(t, func(t *testing.T) {
			b := buildStore(t, membersOf("vvv")).letters("a")
			s := b.startStepped()
			s.appendToCore()
			files, _ := b.files.glob(b.path, pattern)
			for _, file := range files {
				mustSucceed(t, b.files.Remove(file))
			}
			b.file("log-of-the-operator", nil)
			s.updateHistoryAfter(history.GenerationInterval)
			if err := s.failure(); !errors.Is(err, c.err) {
				t.Errorf("without %s the server fails with %v, want %v", pattern, err, c.err)
			}
		})
	}
}
