package server_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/server"
)

// Many tests and examples of this package stop or damage servers that have no logger, whose warnings would bury a failure.
func init() { slog.SetDefault(slog.New(slog.DiscardHandler)) }

// defaultLogOf returns what a server with the given logger writes to the default log, at any level. Its snapshots fail
// with the given error, unless that is nil.
func defaultLogOf(t *testing.T, logger *slog.Logger, failure error) string {
	t.Helper()
	var logged logBuffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug})))
	withVirtualServers(t, func(v virtualServers) {
		v.configure = func(c *server.Config) { c.SnapshotEvery, c.Logger = 10, logger }
		machine := new(tally)
		s := v.startLeader(1, machine)
		time.Sleep(5 * time.Second)
		machine.trouble.Store(new(func() error { return failure }))
		for range 30 {
			v.succeed(v.proposeAnywhere([]*server.Server{s}, []byte("add"), time.Minute, time.Second))
		}
		time.Sleep(time.Minute)
		v.succeed(s.Close(v.within(time.Minute)))
	})
	return logged.text.String()
}

func TestFailingSnapshotsAreSeenWithoutALogger(t *testing.T) {
	got := defaultLogOf(t, nil, errors.New("a value can't be encoded"))
	if !strings.Contains(got, "can't be encoded") || strings.Contains(got, "level=INFO") {
		t.Errorf("got the default log %q, want the reason why snapshots fail, and nothing below a warning", got)
	}
}

func TestAHealthyServerWithoutALoggerLogsNothing(t *testing.T) {
	if got := defaultLogOf(t, nil, nil); got != "" {
		t.Errorf("got the default log %q, want it empty", got)
	}
}

func TestAServerWhoseLoggerDiscardsEverythingLeavesTheDefaultLogAlone(t *testing.T) {
	if got := defaultLogOf(t, slog.New(slog.DiscardHandler), errors.New("a value can't be encoded")); got != "" {
		t.Errorf("got the default log %q, want it empty", got)
	}
}
