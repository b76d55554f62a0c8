package faults

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/ops/backups"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

const (
	backupFolder   = "/mnt/backups"
	backupInterval = 2 * time.Second
)

// A schedule is the folder that servers share as their backup-to, with what they have reported of it.
type schedule struct {
	disk     *memfs.Disk
	keepFor  time.Duration
	reported map[string]uint64 // the revisions, by the names of the files
}

func (f *fault) newSchedule() *schedule {
	keepFor := time.Duration(plan.OneOf(f.random, 0, 3, 10)) * backupInterval
	return &schedule{disk: memfs.New(f.Details), keepFor: keepFor, reported: map[string]uint64{}}
}

// run takes backups in a server's process.
func (s *schedule) run(ctx context.Context, source *service.Service, config *service.Config) {
	backups.New(&backups.Config{
		Source: source.Cluster(), To: backups.Folder(s.disk.Mount(), backupFolder),
		Every: backupInterval, Keep: 1, KeepFor: s.keepFor,
		StatusAt: source.StatusAt, Environment: environment.Of(&config.Server),
		Logger: slog.New(observedLog{config.Server.Logger.Handler(), s.observe}),
	}).Run(ctx)
}

func (s *schedule) observe(record slog.Record) {
	values := map[string]slog.Value{}
	for attribute := range record.Attrs {
		values[attribute.Key] = attribute.Value
	}
	if record.Message == "took a backup" {
		s.reported[values["file"].String()] = values["revision"].Uint64()
	}
}

// best returns the backup that an operator would restore. It checks that as many are left as the settings promise.
func (f *fault) best(s *schedule) (name string) {
	files, _ := s.disk.Mount().ReadDir(backupFolder) // other faults may have prevented every backup
	kept := 0
	for _, file := range files {
		if strings.HasSuffix(file.Name(), ".backup") {
			if kept++; s.reported[file.Name()] >= s.reported[name] {
				name = file.Name()
			}
		}
	}
	if want := min(len(s.reported), max(1, int(s.keepFor/backupInterval))); kept < want {
		f.Fail(result.ReportsTrue, "%d backups were reported, and %d are left instead of %d",
			len(s.reported), kept, want)
	}
	return name
}

// followSchedule has all servers take backups for a while. Then the folder's machine loses its power.
func (f *fault) followSchedule(s *schedule, duration time.Duration, meanwhile func()) {
	end := f.beginRead("the best scheduled backup", 0)
	var all sync.WaitGroup
	for _, m := range f.servers {
		all.Go(func() { m.RunInProcess(duration, s.run) })
	}
	meanwhile()
	all.Wait()
	s.disk.PowerCut()
	if name := f.best(s); name != "" {
		keys := f.readBackup(s.disk, filepath.Join(backupFolder, name)).keys
		end(keys)
		f.expectNewest(s.disk, backupFolder, keys.Revision)
	}
}

func (f *fault) scheduleBackups() {
	if len(f.servers) > 1 && f.oneIn(2) { // The leader lacks the setting.
		f.servers = without(f.servers, f.Leader())
	}
	meanwhile := f.stepTimeOfDay
	f.Await(result.ReportsTrue, "a scheduled backup", func() error {
		s := f.newSchedule()
		if f.followSchedule(s, f.Lasts+3*backupInterval, meanwhile); len(s.reported) == 0 {
			meanwhile = func() {}
			f.includeOldLeader()
			return errors.New("no server has taken one")
		}
		return nil
	})
}

// includeOldLeader gives the schedule to a leader before 0.8.0. It can't say that it has none, so no follower steps in.
func (f *fault) includeOldLeader() {
	if leader := f.Leader(); leader != nil && f.Plan.Cluster.Held != 0 {
		if now, _ := leader.Status(); now != nil && now.GetNewestRelease() < protocol.RestoreFeatureLevel {
			f.servers = append(without(f.servers, leader), leader)
		}
	}
}

// stepTimeOfDay sets the time of day at some servers, and sets it back.
func (f *fault) stepTimeOfDay() {
	time.Sleep(f.upTo(backupInterval))
	step := plan.OneOf(f.random, 0, f.upTo(12*time.Second, time.Hour), -f.upTo(12*time.Second, time.Hour))
	f.duringProcess(func(p *world.Process) func() {
		p.Clock.StepTimeOfDay(step)
		return func() { p.Clock.StepTimeOfDay(-step) }
	})
}

// An observedLog shows each record to a function first.
type observedLog struct {
	slog.Handler
	observe func(slog.Record)
}

// Handle implements [slog.Handler].
func (l observedLog) Handle(ctx context.Context, record slog.Record) error {
	l.observe(record)
	return l.Handler.Handle(ctx, record)
}
