package server

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/trace"
)

func TestTheJournalsOfAllServersMergeInOrder(t *testing.T) {
	var journals []string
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
			files, err := filepath.Glob(filepath.Join(s.directory(), journalPrefix+"*"))
			if err != nil {
				return err
			}
			journals = append(journals, files...)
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
	virtualTime(t)
	synctest.Test(t, func(t *testing.T) {
		const most = 8 * 64 << 10
		directory := t.TempDir()
		s := startSingleServer(t, directory, &Config{JournalBytes: most, ElectionTimeout: time.Second})
		for range 100_000 {
			if err := s.server.Read(context.Background(), raft.Stale, func() {}); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.server.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		size, first := int64(0), false
		entries, err := os.ReadDir(directory)
		for _, e := range entries {
			if info, err := e.Info(); err == nil && strings.HasPrefix(e.Name(), journalPrefix) {
				size += info.Size()
				first = first || e.Name() == journalPrefix+"0000000000000001"
			}
		}
		if err != nil || first || size < most/2 || size > most+most/4 {
			t.Errorf("the journals have %d bytes, of about %d; the first is still there: %v", size, most, first)
		}
		if err := replay(directory); err != nil {
			t.Error(err)
		}
	})
}

func TestANewJournalFileIsNotARestart(t *testing.T) {
	virtualTime(t)
	synctest.Test(t, func(t *testing.T) {
		directory := t.TempDir()
		s := startSingleServer(t, directory, &Config{JournalBytes: 8 * 64 << 10, ElectionTimeout: time.Second})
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
	virtualTime(t)
	synctest.Test(t, func(t *testing.T) {
		directory := t.TempDir()
		for range 20 {
			s := startSingleServer(t, directory, &Config{ElectionTimeout: time.Second})
			if err := s.server.Close(context.Background()); err != nil {
				t.Fatal(err)
			}
		}
		if kept := len(Journals(directory)); kept != 20 {
			t.Errorf("the journals of %d lives are left of 20", kept)
		}
		if err := replay(directory); err != nil {
			t.Error(err)
		}
	})
}
