package local

import (
	"context"
	"fmt"
	"os"
	"syscall"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/environment"
)

// StopCommand is `driftless stop`.
type StopCommand struct {
	Dir string `placeholder:"DIR" help:"Directory of the cluster (default: the current context's directory)."`
}

// Run stops the process that runs a local cluster, and waits until it has ended.
func (c *StopCommand) Run(s cli.Streams) error {
	known := &connect.Context{Context: contexts.Context{Directory: c.Dir}}
	if c.Dir == "" {
		var err error
		known, err = connect.LoadContext(os.Getenv("DRIFTLESS_CONTEXT"))
		if err != nil {
			return s.Fail(cli.ExitUsage, connect.WithRunningClusters(err, nil))
		}
	}
	if known.Directory == "" {
		return s.Fail(cli.ExitUsage, fmt.Errorf("the cluster of context %s was not started by 'driftless up': stop its servers on their machines", known.Name))
	}
	ctx, end := context.WithTimeout(context.Background(), 2*stopTimeout)
	defer end()
	defer s.PrintDelayNotices(func() string { return "waiting for the nodes to stop" })()
	for signalled := false; ; {
		pid, running := localstate.Process(known.Directory)
		switch {
		case !running && !signalled:
			return s.Fail(cli.ExitUsage, connect.WithRunningClusters(contexts.ErrNoCluster, known))
		case !running:
			_, err := fmt.Fprintf(cli.AsText(s.Out), "The cluster in %s has stopped. Its data stays.\n", known.Directory)
			return err
		case !signalled && pid > 0:
			if err := terminate(pid); err != nil {
				return s.Fail(cli.ExitRefused, fmt.Errorf("process %d can't be stopped: %w", pid, err))
			}
			signalled = true
		}
		if !environment.Sleep(ctx, localstate.StartupPollInterval) {
			return s.Fail(cli.ExitUnknown, fmt.Errorf("the cluster in %s is still running", known.Directory))
		}
	}
}

func terminate(pid int) error {
	process, err := os.FindProcess(pid)
	if err == nil && process.Signal(syscall.SIGTERM) != nil {
		return process.Kill() // Windows has no signals; the nodes end with their parent
	}
	return err
}
