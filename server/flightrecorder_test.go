package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

func TestTheJournalsOfAllServersMergeInOrder(t *testing.T) {
	var journals []string
	folder := t.TempDir() // Merge reads real files.
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		for range 3 { // each time another leader, whose process ends
			s := c.leader(ctx)
			for range 20 {
				if _, err := s.server.Propose(ctx, []byte{1}); err != nil {
					return err
				}
				time.Sleep(unit)
			}
			s.crash()
			time.Sleep(2 * unit * time.Duration(contract.ElectionTimeout))
			if err := s.start(nil); err != nil {
				return err
			}
		}
		c.leader(ctx)
		for _, s := range c.servers {
			s.crash()
			copied := filepath.Join(folder, fmt.Sprint(s.number))
			if err := s.files.copyMatching(s.directory(), datadir.JournalPrefix+"*", realFiles, copied); err != nil {
				return err
			}
			journals = append(journals, Journals(copied)...)
		}
		return nil
	})
	sent, arrived, early := map[uint64]bool{}, 0, 0
	leaders, at := map[uint64]uint32{}, uint64(0)
	inputs, err := trace.Merge(journals, func(e *trace.Event) {
		if e.At < at {
			t.Errorf("%v comes after %d ns", e, at)
		}
		at = e.At
		switch {
		case e.Kind == trace.Send:
			sent[e.Message.ID] = true
		case e.Kind == trace.Step && e.Message != nil:
			arrived++
			if !sent[e.Message.ID] {
				early++
			}
		}
		if e.State != nil && e.State.Role == raft.Leader.String() {
			if before := leaders[e.State.Term]; before != 0 && before != e.Server {
				t.Errorf("servers %d and %d both lead in term %d", before, e.Server, e.State.Term)
			}
			leaders[e.State.Term] = e.Server
		}
	})
	if err != nil || len(leaders) < 4 || arrived < 100 || early > 0 {
		t.Errorf("%d inputs (%v): %d leaders; of %d messages %d arrived before they were sent", inputs, err, len(leaders), arrived, early)
	}
}

func TestTheFlightRecorderStaysWithinItsSize(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		const most = 8 * 64 << 10
		s := startSingleServer(t, inMemory(&Config{JournalBytes: most, ElectionTimeout: time.Second}))
		directory := s.server.config.Directory
		for range 100_000 {
			if err := s.server.Read(context.Background(), raft.Stale, func() {}); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.server.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		size, first := int64(0), false
		entries, err := s.files.ReadDir(directory)
		for _, e := range entries {
			if info, err := e.Info(); err == nil && strings.HasPrefix(e.Name(), datadir.JournalPrefix) {
				size += info.Size()
				first = first || e.Name() == datadir.JournalPrefix+"0000000000000001"
			}
		}
		if err != nil || first || size < most/2 || size > most+most/4 {
			t.Errorf("the journals have %d bytes, of about %d; the first is still there: %v", size, most, first)
		}
		if err := s.files.replay(directory); err != nil {
			t.Error(err)
		}
	})
}

func TestANewJournalFileIsNotARestart(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		s := startSingleServer(t, onRealDisk(t, &Config{JournalBytes: 8 * 64 << 10, ElectionTimeout: time.Second}))
		directory := s.server.config.Directory
		for range 10_000 {
			if err := s.server.Read(context.Background(), raft.Stale, func() {}); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.server.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		files, starts, ends := Journals(directory), 0, 0
		_, err := trace.Merge(files, func(e *trace.Event) {
			switch e.Kind {
			case trace.Start:
				starts++
			case trace.Crash:
				ends++
			default:
			}
		})
		if err != nil || len(files) < 2 || starts != 1 || ends != 0 {
			t.Errorf("%d files tell of %d starts and %d ends (%v)", len(files), starts, ends, err)
		}
	})
}

func TestTheFlightRecorderKeepsTheJournalsOfEarlierRuns(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		config := inMemory(&Config{ElectionTimeout: time.Second})
		files, directory := filesOf(config), config.Directory
		for range 20 {
			s := startSingleServer(t, config)
			if err := s.server.Close(context.Background()); err != nil {
				t.Fatal(err)
			}
		}
		if kept := len(files.journals(directory)); kept != 20 {
			t.Errorf("the journals of %d lives are left of 20", kept)
		}
		if err := files.replay(directory); err != nil {
			t.Error(err)
		}
	})
}

func TestAnEmptyJournalLeftByACrashDoesNotHideTheOthers(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		s := startRecording(buildRealStore(t, membersOf("vvv")), 1<<20)
		s.recordInput(0)
		s.stop()
		mustSucceed(t, os.WriteFile(s.directory.Path(s.recorder.name(2)), nil, 0o600))
		if inputs, err := trace.Merge(Journals(s.config.Directory), func(*trace.Event) {}); err != nil || inputs != 1 {
			t.Errorf("replayed %d inputs, want 1: %v", inputs, err)
		}
	})
}

// startRecording is startStepped with a flight recorder.
func startRecording(b *storeBuilder, journalBytes int64) *steppedServer {
	b.t.Helper()
	return b.startStepped(func(s *steppedServer) { s.settings.JournalBytes = journalBytes })
}

// recordInput gives the core one input after a time, and waits for what the recorder writes then.
func (s *steppedServer) recordInput(after time.Duration) {
	s.sleep(after)
	s.deliverToCore(2, raft.Message{Kind: raft.Heartbeat})
	s.recorder.flush(time.Now())
	synctest.Wait()
}

// replayedJournals returns what each journal holds, as far as it can be read.
func (s *steppedServer) replayedJournals() (all []*trace.Replayed) {
	for _, path := range s.files.journals(s.config.Directory) {
		text, _ := s.files.read(path)
		replayed, _ := trace.ReplayJournal(bytes.NewReader(text), nil)
		all = append(all, replayed)
	}
	return all
}

func (s *steppedServer) expectJournals(when string, want ...uint64) {
	s.T.Helper()
	if got := s.recorder.files(); !slices.Equal(got, want) {
		s.T.Errorf("%s: the journals are %v, want %v", when, got, want)
	}
}

func TestAJournalIsWrittenOnceASecondAndCompletedAtTheEnd(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		s := startRecording(buildStore(t, membersOf("vvv")), 1<<20)
		for i, step := range []struct {
			after  time.Duration
			inputs uint64
		}{{0, 1}, {journalFlush - 1, 1}, {1, 3}, {0, 3}} {
			s.recordInput(step.after)
			if got := s.replayedJournals(); len(got) != 1 || got[0].Inputs != step.inputs || !got[0].Cut {
				t.Fatalf("step %d: %d journals, or not %d inputs", i, len(got), step.inputs)
			}
		}
		s.stop()
		if got := s.replayedJournals()[0]; got.Inputs != 4 || got.Starts != 1 || got.Cut {
			t.Errorf("at the end: %d inputs and %d starts; incomplete: %t", got.Inputs, got.Starts, got.Cut)
		}
	})
}

func TestAFullJournalIsContinuedInTheFileWithTheNextNumber(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := buildStore(t, membersOf("vvv")).file("journal-0000000000000010", nil).file("journal-2", nil).file("journal-notes", nil).file("ff", nil)
		s := startRecording(b, 1<<20)
		s.recordInput(0)
		s.recorder.output.maxBytes = s.recorder.output.written
		s.recordInput(0)
		s.recordInput(0)
		s.stop()
		s.expectJournals("after one full file", 2, 0x10, 0x11, 0x12)
		type journal struct {
			starts, inputs int
			cut            bool
		}
		var got []journal
		for _, one := range s.replayedJournals() {
			got = append(got, journal{int(one.Starts), int(one.Inputs), one.Cut})
		}
		if want := []journal{{starts: 1, inputs: 2}, {inputs: 1}}; !slices.Equal(got, want) {
			t.Errorf("got the journals %+v, want %+v", got, want)
		}
	})
}

func TestTheRecorderPausesForASecondAfterTheDiskWasTooSlow(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		s := startRecording(buildStore(t, membersOf("vvv")), 1<<20)
		s.recordInput(0)
		s.recorder.output.failed.Store(true)
		s.recordInput(journalFlush)
		s.recorder.writers.Wait()
		s.recordInput(journalRetry - 1)
		s.expectJournals("during the pause", 1)
		s.sleep(1)
		s.recorder.flush(time.Now())
		s.recordInput(0)
		s.expectJournals("after the pause", 1, 2)
	})
}

// recorderWithFiles returns a recorder that keeps 700 bytes of earlier files, and has files of some sizes, from number 1 on.
func recorderWithFiles(t *testing.T, sizes ...int) (*flightRecorder, *fixtures.Timeline) {
	t.Helper()
	log := fixtures.NewTimeline(t)
	r := &flightRecorder{directory: realFiles.directoryAt(t.TempDir()), maxBytes: 800, logger: log.Logger()}
	for _, size := range sizes {
		r.number++
		mustSucceed(t, os.WriteFile(r.directory.Path(r.name(r.number)), make([]byte, size), 0o600))
	}
	return r, log
}

func TestANewJournalRemovesTheOldestThatExceedTheSize(t *testing.T) {
	r, log := recorderWithFiles(t, 0, 1, 300, 400, 999)
	file, err := r.create(5)
	mustSucceed(t, err, file.Close())
	if got := r.files(); !slices.Equal(got, []uint64{3, 4, 5}) {
		t.Errorf("the journals are %v", got)
	}
	log.ExpectLogged("after removals")
}

func TestTheNumberOfJournalsIsLimited(t *testing.T) {
	r, _ := recorderWithFiles(t, 0)
	for number := uint64(2); number <= recording.FilesMax; number++ {
		if err := os.Link(r.directory.Path(r.name(1)), r.directory.Path(r.name(number))); err != nil { // faster than a new file
			t.Skipf("it takes hard links: %v", err)
		}
	}
	r.trim(recording.FilesMax + 1)
	if got := r.files(); len(got) != recording.FilesMax-1 || got[0] != 2 {
		t.Errorf("%d earlier journals are left", len(got))
	}
}

func TestAnOldJournalThatCanNotBeRemovedIsLogged(t *testing.T) {
	r, log := recorderWithFiles(t, 0, 0, 999)
	mustSucceed(t, os.Remove(r.directory.Path(r.name(1))), os.MkdirAll(filepath.Join(r.directory.Path(r.name(1)), "content"), 0o700))
	mustSucceed(t, os.Rename(r.directory.Path(r.name(2)), filepath.Join(r.directory.String(), "journal-2"))) // it is listed, and then not found
	r.trim(4)
	log.ExpectLogged("after two failed removals", `WARN msg="an old file of the flight recorder can't be deleted" error=`)
}

func TestEarlierJournalsAreRemovedWhenSpaceBecomesLow(t *testing.T) {
	r, _ := recorderWithFiles(t, 0, 1)
	for i, step := range []struct {
		low  bool
		size int // of the earlier file
		kept bool
	}{{true, 99, false}, {true, 99, true}, {false, 999, true}, {true, 9, true}} {
		mustSucceed(t, os.WriteFile(r.directory.Path(r.name(1)), make([]byte, step.size), 0o600))
		r.setLowSpace(step.low)
		r.writers.Wait()
		if got := r.files(); slices.Contains(got, 1) != step.kept || !slices.Contains(got, 2) {
			t.Errorf("step %d: the journals are %v", i, got)
		}
	}
}

func TestAJournalIsFullOnceItHasTakenItsBytes(t *testing.T) {
	w := &journalWriter{blocks: make(chan []byte, 1), maxBytes: 3}
	for i, step := range []struct {
		block string
		err   error
		full  bool
	}{{"ab", nil, false}, {"c", errJournalWrite, false}, {"c", nil, true}} {
		if _, err := w.Write([]byte(step.block)); !errors.Is(err, step.err) || w.full() != step.full {
			t.Errorf("step %d: %v; full: %t", i, err, w.full())
		}
		if step.err != nil {
			<-w.blocks // the disk has caught up
		}
	}
}

func TestTheJournalsAroundAnIncidentOutliveLaterOnes(t *testing.T) {
	r, _ := recorderWithFiles(t, 50, 50, 50, 50, 700)
	r.number = 3
	r.keepForIncident()
	r.writers.Wait()
	r.trim(6)
	var got []int
	for number := range uint64(5) {
		got = append(got, len(recording.Journal(r.directory, number+1).Content))
	}
	if want := []int{0, 50, 50, 0, 700}; !slices.Equal(got, want) {
		t.Errorf("got journals of %v bytes, want %v", got, want)
	}
}
