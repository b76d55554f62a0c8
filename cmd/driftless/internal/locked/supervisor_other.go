//go:build !linux

package locked

import (
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

var processStart = time.Now()

func now() instant { return time.Since(processStart) }

// RunAsSupervisor returns false, because only Linux has supervisors.
func RunAsSupervisor([]string, cli.Streams) bool { return false }

func (j job) run(s cli.Streams, updates <-chan update) result { return j.runDirectly(s, updates) }
