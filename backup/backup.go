// Package backup takes scheduled backups of a service. For disaster recovery, it can also build a backup from the
// data directories that remain of a lost cluster: see [Recover].
//
//	schedule, err := backup.NewSchedule(s, &backup.Config{To: "s3://bucket/prod"})
//	…
//	go schedule.Run(ctx)
//
// To write a single backup, call [github.com/driftless-raft/driftless/server.Server.Backup]. To create a cluster
// from a backup, set [service.Config.Restore] or run `driftless cluster restore`. See docs/embed/ship.md for a
// guide.
//
// Stable: programs that use this package keep working in every later release.
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/ops/backups"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Config describes a schedule, which should be the same on all servers. Only To is required.
type Config struct {
	// To is a folder that the servers share, or s3://BUCKET/PREFIX.
	To string
	// Every is the interval in whole seconds, by default an hour.
	Every time.Duration
	// Keep is how many of the newest backups are kept, by default 24. So are all that are younger than KeepFor.
	Keep    int
	KeepFor time.Duration
	// Verify gets the snapshot of a program's own machine as it is read back, and may load it into a new machine.
	// After an error the backup does not count. Its bytes are compared in any case.
	Verify func(snapshot io.Reader) error
	// Logger receives successes and failures. By default it is [slog.Default].
	Logger *slog.Logger
}

// A Schedule has one server take a verified backup in each interval. Register it to export its metrics.
type Schedule struct {
	prometheus.Collector
	schedule *backups.Schedule
}

// NewSchedule checks the settings. It does not access the destination.
func NewSchedule(s *service.Service, c *Config) (*Schedule, error) {
	to, err := backups.ParseDestination(c.To)
	switch {
	case c.To == "":
		return nil, errors.New("backup: Config.To must name a directory or s3://BUCKET/PREFIX")
	case err != nil:
		return nil, fmt.Errorf("backup: Config.To: %w", err)
	case c.Every < 0 || c.Every%time.Second != 0 || c.Keep < 0 || c.KeepFor < 0:
		return nil, errors.New("backup: Config.Every must be whole seconds, and no setting may be negative")
	}
	schedule := backups.New(&backups.Config{
		Source: s.Cluster(), StatusAt: s.StatusAt, To: to, Verify: c.Verify, Logger: cmp.Or(c.Logger, slog.Default()),
		Every: cmp.Or(c.Every, time.Hour), Keep: cmp.Or(c.Keep, 24), KeepFor: c.KeepFor,
		Spool: backups.SpoolOf(s.Cluster()),
	})
	return &Schedule{schedule, schedule}, nil
}

// Run follows the schedule until the context ends.
func (s *Schedule) Run(ctx context.Context) { s.schedule.Run(ctx) }

// ErrInDoubt says that [Recover] has written a backup whose data may be incomplete, outdated or wrong.
var ErrInDoubt = errors.New("backup: the backup was written, but its data may be incomplete, outdated or wrong")

// Recover writes a backup of the most complete among the directories of stopped servers, and returns a report for people.
// It is `driftless cluster recover --backup`. Unless before is 0, that entry and all later ones are left out.
func Recover(to io.Writer, before raft.Index, directories ...string) (report string, err error) {
	if len(directories) == 0 {
		return "", errors.New("backup: name at least one directory")
	}
	best, err := operator.BestSurvivor(directories, func(directory string) (*operator.Survivor, error) {
		return operator.ReadSurvivor(environment.Environment{}, directory, before)
	})
	if err != nil {
		return "", err
	}
	if err := best.Write(to); err != nil {
		return "", err
	}
	var text strings.Builder
	best.Report.Backup = "The backup"
	best.Report.WriteText(&text)
	if best.Doubt() != nil {
		err = fmt.Errorf("%w: %w", ErrInDoubt, best.Doubt())
	}
	return text.String(), err
}

// FromMachine writes a backup of a machine that no server runs. That is how data from elsewhere, such as a snapshot of
// hashicorp/raft, becomes the first state of a cluster.
func FromMachine(to io.Writer, m statemachine.Machine) error {
	program := hosting.ProgramOf(m)
	state := program.Freeze()
	defer state.Release()
	return backupfile.Write(to, backupfile.Header{MachineVersion: program.Version()}, state.WriteChecked)
}
