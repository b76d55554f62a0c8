package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	_ "golang.org/x/crypto/x509roots/fallback" // for S3, where the system has no CA certificates, as in the container image

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/ops/backups"
	"github.com/driftless-raft/driftless/service"
)

// backupSettings are the [Settings] of scheduled backups.
type backupSettings struct {
	BackupTo      string         `group:"Backups" placeholder:"DIR|URL" help:"Existing directory or s3://BUCKET/PREFIX where the leader stores verified backups (default: off). Use the same value on all servers."`
	BackupEvery   *time.Duration `group:"Backups" placeholder:"TIME" help:"Interval between scheduled backups, in whole seconds (default: 1h)."`
	BackupKeep    *int           `group:"Backups" placeholder:"N" help:"Number of most recent backups to keep, regardless of their age (default: 24)."`
	BackupKeepFor time.Duration  `group:"Backups" placeholder:"TIME" help:"Also keep all backups that are younger than this, such as 7d."`
}

// schedule returns the interval and the number of backups to keep. The parser has no defaults for them, so that
// checkBackups can tell whether they were set.
func (b *backupSettings) schedule() (every time.Duration, keep int) {
	return *cmp.Or(b.BackupEvery, new(time.Hour)), *cmp.Or(b.BackupKeep, new(24))
}

// backupStopTimeout is how long a server that stops waits for a destination that hangs.
const backupStopTimeout = 5 * time.Second

// checkBackups returns an error for invalid settings. It does not access the destination: a server must start while that is down.
func (b *backupSettings) checkBackups(directory string) error {
	if b.BackupTo == "" {
		if b.BackupEvery != nil || b.BackupKeep != nil || b.BackupKeepFor != 0 {
			return errors.New("backup-every, backup-keep and backup-keep-for require backup-to: without it no backups are taken")
		}
		return nil
	}
	every, keep := b.schedule()
	switch _, err := backups.ParseDestination(b.BackupTo); {
	case err != nil:
		return fmt.Errorf("backup-to: %w", err)
	case cli.IsWithin(b.BackupTo, directory):
		return fmt.Errorf("backup-to %q is in the data directory, and would be lost with it: choose a "+
			"directory on another disk", b.BackupTo)
	case every < time.Second || every%time.Second != 0:
		return fmt.Errorf("backup-every is %v, and must be one or more whole seconds, as in 1h", every)
	case keep < 1:
		return fmt.Errorf("backup-keep is %d, and must be at least 1", keep)
	case b.BackupKeepFor < 0:
		return fmt.Errorf("backup-keep-for is %v, and must not be negative", b.BackupKeepFor)
	}
	return nil
}

// startBackups starts the backup schedule, if one is configured. The settings must have passed checkBackups. It returns
// the schedule's metrics, and a function that stops the schedule.
func (s *Settings) startBackups(source *service.Service, logger *slog.Logger) ([]prometheus.Collector, func()) {
	if s.BackupTo == "" {
		return nil, func() {}
	}
	to, _ := backups.ParseDestination(s.BackupTo) // checkBackups has returned the error
	every, keep := s.schedule()
	schedule := backups.New(&backups.Config{
		Source: source.Cluster(), StatusAt: source.StatusAt, To: to, Every: every, Keep: keep, KeepFor: s.BackupKeepFor,
		Logger: logger, Spool: backups.SpoolOf(source.Cluster()),
	})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		schedule.Run(ctx)
	}()
	return []prometheus.Collector{schedule}, func() {
		cancel()
		select {
		case <-ended:
		case <-time.After(backupStopTimeout):
		}
	}
}
