package service_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/backups"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func hasProblem(c *fixtures.Cluster, kind *problems.Kind) bool {
	for _, s := range c.Services {
		own, err := s.StatusAt(c.Ctx, "")
		expect.Success(c, err)
		if slices.ContainsFunc(own.GetProblems(), func(p *api.Problem) bool { return p.GetKind() == kind.Name }) {
			return true
		}
	}
	return false
}

func TestOnlyTheRepeatedLossOfALeaderIsAProblem(t *testing.T) {
	for losses, want := range map[int]bool{2: false, 6: true} {
		fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
			timeout := fixtures.MembersOf(c.Services[1]).ElectionTimeout()
			for range losses {
				c.Isolate(c.Leader())
				time.Sleep(3 * timeout)
				c.Network.Heal()
				time.Sleep(2 * timeout)
			}
			if got := hasProblem(c, problems.UnstableLeader); got != want {
				c.Errorf("after %d losses: got %t, want %t", losses, got, want)
			}
		})
	}
}

func TestAFailedBackupIsOnTheListOfItsServerAlsoAfterAnotherScheduleHasEnded(t *testing.T) {
	notAFolder := filepath.Join(t.TempDir(), "file")
	expect.Success(t, os.WriteFile(notAFolder, nil, 0o600))
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		var running sync.WaitGroup
		defer running.Wait()
		for folder, lasts := range map[string]time.Duration{notAFolder: 10 * time.Second, t.TempDir(): 4900 * time.Millisecond} {
			to, err := backups.ParseDestination(folder)
			expect.Success(c, err)
			schedule := backups.New(&backups.Config{
				Source: c.Services[1].Cluster(), To: to, Every: time.Minute, Keep: 1, Logger: slog.New(slog.DiscardHandler),
			})
			running.Go(func() { schedule.Run(fixtures.WithTimeout(c, lasts)) })
		}
		time.Sleep(5 * time.Second)
		if !hasProblem(c, problems.FailedBackup) {
			c.Error("got no problem, want a failed backup")
		}
	})
}

func TestAWarningWithAChangingFigureIsLoggedOnce(t *testing.T) {
	var calls atomic.Int32
	warn := func(config *service.Config) {
		config.Warnings = func() []string { return []string{fmt.Sprint(calls.Add(1), " jobs wait")} }
	}
	fixtures.WithCluster(t, 1, fixtures.ShortLogAnd(warn), func(c *fixtures.Cluster) {
		for range 3 {
			expect.Success(c, expect.ErrOf(c.Services[1].StatusAt(c.Ctx, "")))
		}
		fixtures.ExpectLogged(c, 1, "jobs wait", 1)
	})
}
