package connect

import (
	"errors"
	"fmt"
	"strings"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/contexts"
)

// WithRunningClusters extends the error about an absent cluster with the names of the local clusters that are running.
// The argument absent is the absent cluster's context, and may be nil.
func WithRunningClusters(err error, absent *Context) error {
	var running []string
	names, _ := ContextList() // The list only serves as advice, so an error is ignored.
	for _, name := range names {
		if other, err := LoadContext(name); err == nil && other.Directory != "" && (absent == nil || name != absent.Name) {
			if _, runs := localstate.Process(other.Directory); runs {
				running = append(running, name)
			}
		}
	}
	stopped := errors.Is(err, contexts.ErrNoCluster)
	switch {
	case stopped && absent != nil:
		err = fmt.Errorf("no cluster is running in %s: '%s up --dir %s' starts it", absent.Directory, cli.Invocation(), cli.ShellQuote(absent.Directory))
	case stopped && len(names) > 0:
		err = errors.New("no context is in use: 'driftless context list' lists them, and 'driftless context use' chooses one")
	}
	if len(running) == 0 {
		return err
	}
	return fmt.Errorf("%w\nRunning on this machine: %s. 'driftless context use %s' switches to it", err, strings.Join(running, ", "), running[0])
}
