package service_test

import (
	"log/slog"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// Many tests and examples of this package stop or damage servers that have no logger, whose warnings would bury a failure.
func init() { slog.SetDefault(slog.New(slog.DiscardHandler)) }

func TestAServiceWithoutALoggerWritesOnlyItsWarningsToTheDefaultLog(t *testing.T) {
	var logged memcluster.Log
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(logged.Handler()))
	ignoredSetting := func(_ raft.ID, c *service.Config) { c.Server.Logger, c.Server.CommandBytes = nil, 1 }
	fixtures.WithCluster(t, 1, ignoredSetting, func(c *fixtures.Cluster) { c.Leader() })
	if got := logged.Lines(""); len(got) != 1 || len(logged.Lines("ignores Config.Server.CommandBytes")) != 1 {
		t.Errorf("got the default log %q, want only the warning about CommandBytes", got)
	}
}
