package main

import (
	"context"
	"errors"
	"os"
	"runtime"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// progressBetween is how many operations the clients must complete after a server is stopped, and again after it is
// restarted, so that each stage of an upgrade is tested under load.
const progressBetween = 100

// newCluster prepares a number of servers in a folder, and does not start them.
func newCluster(folder string, size int) (*proccluster.Cluster, error) {
	if runtime.GOOS != "linux" {
		return nil, errors.New("servers need loopback addresses beside 127.0.0.1, as Linux has them")
	}
	ports := proccluster.Ports{Peer: 7300, Client: 7400, Admin: 7500}
	c := proccluster.New(proccluster.Config{Folder: folder, Ports: ports, Logs: proccluster.NewLogs()})
	for range size {
		c.Add()
	}
	return c, os.MkdirAll(folder, 0o700)
}

// stop ends a server's process. It alternates between a crash and a graceful stop, by the number of the turn.
func stop(ctx context.Context, s *proccluster.Server, turn int) error {
	if turn%2 == 0 {
		return errors.Join(s.CheckRunning(), s.Kill())
	}
	return s.Stop(ctx)
}

// awaitProgress waits until a count of completed operations has risen by progressBetween.
func awaitProgress(ctx context.Context, completed func() int, where string) error {
	goal := completed() + progressBetween
	return proccluster.Until(ctx, "clients make no progress "+where, func(context.Context) bool { return completed() >= goal })
}

// baselineError describes a failure that involves only the previous release. Such a failure says nothing about
// compatibility, so the returned error does not wrap err, which may be a finding.
func (comp *comparison) baselineError(err error) error {
	return errors.New(comp.old.name + " does not work by itself here: " + err.Error())
}
