package backups

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
)

// A troubledShare is a destination that can hang, crawl, or fail at the end of an attempt.
type troubledShare struct {
	Destination
	listHangs, writeHangs, crawls, renameFails atomic.Bool
	testEnded                                  context.Context // A hung share ignores the caller's context.
}

func newTroubledShare(t *testing.T) *troubledShare {
	return &troubledShare{Destination: folderAt(t.TempDir()), testEnded: t.Context()}
}

func (s *troubledShare) hangWhile(hangs *atomic.Bool) {
	for hangs.Load() && s.testEnded.Err() == nil {
		time.Sleep(time.Second)
	}
}

func (s *troubledShare) list(ctx context.Context, prefix string) ([]string, error) {
	s.hangWhile(&s.listHangs)
	return s.Destination.list(ctx, prefix)
}

func (s *troubledShare) write(ctx context.Context, name string, from io.Reader) error {
	s.hangWhile(&s.writeHangs)
	if s.crawls.Load() {
		from = crawlingReader{from}
	}
	return s.Destination.write(ctx, name, from)
}

func (s *troubledShare) rename(ctx context.Context, from, to string) error {
	if s.renameFails.Load() {
		return errors.New("no rename")
	}
	return s.Destination.rename(ctx, from, to)
}

type crawlingReader struct{ io.Reader }

func (r crawlingReader) Read(into []byte) (int, error) {
	time.Sleep(15 * time.Second)
	return r.Reader.Read(into)
}

// expectOverdue checks the list of problems in each second of a duration.
func expectOverdue(t *testing.T, s *Schedule, want bool, duration time.Duration) {
	t.Helper()
	isOverdue := func(p problems.Problem) bool { return p.Kind == problems.OverdueBackup }
	for ; duration > 0; duration -= time.Second {
		if pass(time.Second); slices.ContainsFunc(s.problems.Present(), isOverdue) != want {
			t.Fatalf("at %s the warning should be %t", time.Now().UTC().Format(time.TimeOnly), want)
		}
	}
}

func TestABackupIsOverdueAfterTwoIntervalsWhateverTheCause(t *testing.T) {
	for _, cause := range []string{"a hung listing", "a hung write", "failing attempts"} {
		virtualtime.Test(t, func(t *testing.T) {
			t.Log(cause)
			to := newTroubledShare(t)
			fault := map[string]*atomic.Bool{
				"a hung listing": &to.listHangs, "a hung write": &to.writeHangs, "failing attempts": &to.renameFails,
			}[cause]
			config, _ := leaderConfig(t, to, storeOf())
			config.Every = time.Minute
			s, _ := start(t, config)
			fault.Store(true)
			expectOverdue(t, s, false, 2*time.Minute)
			pass(time.Minute)
			expectOverdue(t, s, true, 10*time.Minute)
			fault.Store(false)
			pass(time.Minute + 2*time.Second)
			expectOverdue(t, s, false, 10*time.Minute)
		})
	}
}

func TestOnlyTheServerInChargeWarnsOfAShareThatHangsFromTheStart(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to := newTroubledShare(t)
		to.listHangs.Store(true)
		config, from := leaderConfig(t, to, storeOf())
		from.leads.Store(false)
		s, _ := start(t, config)
		expectOverdue(t, s, false, 3*time.Hour)
		from.leads.Store(true)
		expectOverdue(t, s, false, 9*time.Minute)
		pass(2 * time.Minute)
		expectOverdue(t, s, true, time.Minute)
		from.leads.Store(false)
		expectOverdue(t, s, false, time.Minute)
	})
}

func TestARestoreAnElectionAndARestartMakeNoBackupOverdue(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		config, from := leaderConfig(t, newTroubledShare(t), storeOf())
		config.Every = time.Minute
		from.restoring.Store(true)
		s, stop := start(t, config)
		expectOverdue(t, s, false, 5*time.Minute)
		from.restoring.Store(false)
		for _, leads := range []bool{true, false, true} {
			from.leads.Store(leads)
			expectOverdue(t, s, false, 5*time.Minute)
		}
		stop()
		pass(time.Hour)
		s, _ = start(t, config)
		expectOverdue(t, s, false, 5*time.Minute)
	})
}

func TestASlowBackupThatProgressesIsNotOverdue(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		to := newTroubledShare(t)
		to.crawls.Store(true)
		config, _ := leaderConfig(t, to, storeOf("key", strings.Repeat("x", 500<<10)))
		config.Every = time.Minute
		s, _ := start(t, config)
		if expectOverdue(t, s, false, 3*time.Minute); s.lastSuccess.Load() > 0 {
			t.Error("the backup is not slow")
		}
		if expectOverdue(t, s, false, 10*time.Minute); s.lastSuccess.Load() <= 0 {
			t.Error("no backup was taken")
		}
	})
}
