package server

import (
	"cmp"
	"io"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

// A largeDatabase forgets its records, so each start loads the snapshot.
type largeDatabase struct {
	isBroken      atomic.Bool
	restoredBytes atomic.Int64
	// bufferedBytes is the most that the process has allocated while a snapshot was written.
	bufferedBytes atomic.Uint64
}

const largeDatabaseBytes = 16 << 20

func (*largeDatabase) Apply(raft.Index, []byte) []byte { return nil }
func (*largeDatabase) Query([]byte) []byte             { return nil }
func (*largeDatabase) Commit(string, []byte) error     { return nil }
func (*largeDatabase) Record(string) ([]byte, error)   { return nil, nil }

func (d *largeDatabase) Restore(from io.Reader) error {
	count, err := io.Copy(io.Discard, from)
	d.restoredBytes.Store(count)
	return err
}

func (d *largeDatabase) Snapshot() (write func(io.Writer) error, release func(), err error) {
	if d.isBroken.Load() {
		return nil, nil, fixtures.ErrInjected
	}
	return func(to io.Writer) (err error) {
		var before, after runtime.MemStats
		page := make([]byte, 64<<10)
		runtime.ReadMemStats(&before)
		for written := 0; written < largeDatabaseBytes && err == nil; written += len(page) {
			_, err = to.Write(page)
		}
		runtime.ReadMemStats(&after)
		d.bufferedBytes.Store(max(d.bufferedBytes.Load(), after.TotalAlloc-before.TotalAlloc))
		return err
	}, nil, nil
}

// The log has no room for the command that raises the feature level, so a snapshot of the old level must come first.
func TestADatabaseWithAFullLogAtAnOldFeatureLevelStreamsItsSnapshot(t *testing.T) {
	for level := uint32(1); level < protocol.StreamsFeatureLevel; level++ {
		fixtures.RunInVirtualTime(t, func(t *testing.T) {
			b := buildRealStore(t, membersOf("v")).clusterVersion(level).letters(strings.Repeat("a", 99))
			b.close()
			b.settings.Storage.Entries, b.settings.Storage.SegmentBytes, b.settings.JournalBytes = 100, builtSegmentBytes, -1
			b.settings.Logger = fixtures.NewTimeline(t).Logger()
			database := new(largeDatabase)
			run := func(during func(*Server)) Status {
				s, err := New(new(*b.settings), statemachine.Adapt(database))
				mustSucceed(t, err)
				during(s)
				time.Sleep(10 * time.Second)
				status, err := s.Status(t.Context())
				mustSucceed(t, cmp.Or(err, s.Close(t.Context())))
				return status
			}
			got := run(func(s *Server) {
				database.isBroken.Store(true)
				time.Sleep(slow.Pick(time.Minute, time.Hour))
				if got, _ := s.Status(t.Context()); got.FeatureLevel != level {
					t.Errorf("got feature level %d while snapshots fail, want %d", got.FeatureLevel, level)
				}
				database.isBroken.Store(false)
			})
			if bytes := database.bufferedBytes.Load(); got.FeatureLevel != protocol.OldestFeatureLevel || bytes > largeDatabaseBytes/4 {
				t.Errorf("from level %d: got level %d and %d allocated bytes, want level 3 and few bytes", level, got.FeatureLevel, bytes)
			}
			run(func(*Server) {})
			if got := database.restoredBytes.Load(); got != largeDatabaseBytes {
				t.Errorf("from level %d: got %d bytes after a restart, want %d", level, got, largeDatabaseBytes)
			}
		})
	}
}
