package service_test

import (
	"log"
	"log/slog"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func TestAServiceWithoutALoggerWritesOnlyItsWarningsToTheDefaultLog(t *testing.T) {
	var logged memcluster.Log
	// SetDefault also redirects package log, and does not undo that for the original logger.
	defer log.SetFlags(log.Flags())
	defer log.SetOutput(log.Writer())
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(logged.Handler()))
	ignoredSetting := func(_ raft.ID, c *service.Config) { c.Server.Logger, c.Server.CommandBytes = nil, 1 }
	fixtures.WithCluster(t, 1, ignoredSetting, func(c *fixtures.Cluster) { c.Leader() })
	if got := logged.Lines(""); len(got) != 1 || len(logged.Lines("ignores Config.Server.CommandBytes")) != 1 {
		t.Errorf("got the default log %q, want only the warning about CommandBytes", got)
	}
}
