package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/lock"
)

// stopCommand is `driftless stop`.
type stopCommand struct {
	Dir string `placeholder:"DIR" help:"Directory of the cluster (that of the current context)."`
}

// Run stops the process that runs a local cluster, and waits until it has ended.
func (c *stopCommand) Run(s streams) error {
	known := &clusterContext{contexts.Context{Directory: c.Dir}}
	if c.Dir == "" {
		var err error
		if known, err = loadContext(os.Getenv("DRIFTLESS_CONTEXT")); err != nil {
			return s.fail(exitUsage, withRunningClusters(err, nil))
		}
	}
	if known.Directory == "" {
		return s.fail(exitUsage, fmt.Errorf("the cluster of context %s was not started by 'driftless up': stop its servers on their machines", known.Name))
	}
	ctx, end := context.WithTimeout(context.Background(), 2*stopTimeout)
	defer end()
	defer s.printDelayNotices(func() string { return "waiting for the nodes to stop" })()
	for signalled := false; ; {
		pid, running := localProcess(known.Directory)
		switch {
		case !running && !signalled:
			return s.fail(exitUsage, withRunningClusters(contexts.ErrNoCluster, known))
		case !running:
			_, err := fmt.Fprintf(s.out, "The cluster in %s has stopped. Its data stays.\n", known.Directory)
			return err
		case !signalled && pid > 0:
			if err := terminate(pid); err != nil {
				return s.fail(exitRefused, fmt.Errorf("process %d can't be stopped: %w", pid, err))
			}
			signalled = true
		}
		if !sleep(ctx, startupPollInterval) {
			return s.fail(exitUnknown, fmt.Errorf("the cluster in %s is still running", known.Directory))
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

// localProcess reports whether `driftless up` runs in a directory, and its process ID: 0 while it starts.
func localProcess(directory string) (pid int, running bool) {
	file, err := os.Open(filepath.Join(directory, "pid"))
	if err != nil {
		return 0, false
	}
	defer file.Close() //nolint:errcheck // it is only read
	if lock.IsFree(file) {
		return 0, false
	}
	text, _ := io.ReadAll(file)
	pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
	return pid, true
}

// withRunningClusters adds to the error about an absent cluster the local ones that do run. Its context may be nil.
func withRunningClusters(err error, absent *clusterContext) error {
	var running []string
	names, _ := contextList() // it is only advice
	for _, name := range names {
		if other, err := loadContext(name); err == nil && other.Directory != "" && (absent == nil || name != absent.Name) {
			if _, runs := localProcess(other.Directory); runs {
				running = append(running, name)
			}
		}
	}
	stopped := errors.Is(err, contexts.ErrNoCluster)
	switch {
	case stopped && absent != nil:
		err = fmt.Errorf("no cluster is running in %s: '%s up --dir %s' starts it", absent.Directory, invocation(), shellQuote(absent.Directory))
	case stopped && len(names) > 0:
		err = errors.New("no context is in use: 'driftless context list' lists them, and 'driftless context use' chooses one")
	}
	if len(running) == 0 {
		return err
	}
	return fmt.Errorf("%w\nRunning on this machine: %s. 'driftless context use %s' switches to it", err, strings.Join(running, ", "), running[0])
}
