//go:build !unix

package locked

import (
	"os"
	"os/exec"
	"syscall"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

var (
	endWaiting = []os.Signal{os.Interrupt}
	forwarded  = endWaiting
)

// runDirectly runs a job as a child process. On this system only the job's first process is known, and it gets Ctrl-C
// directly from the console.
func (j job) runDirectly(s cli.Streams, updates <-chan update) result {
	command := j.command(s)
	if err := command.Start(); err != nil {
		return result{StartError: err.Error()}
	}
	return supervise(singleProcess{command}, newPolicy(j), updates, s.Err)
}

type singleProcess struct{ command *exec.Cmd }

func (p singleProcess) send(d delivery) {
	_ = p.command.Process.Signal(d.signal) // Only SIGKILL is supported.
}

func (p singleProcess) waitForFirst() syscall.WaitStatus { return waitFor(p.command) }

func (singleProcess) names() []string { return nil } // No process is known to outlive the first one.

func (singleProcess) waitForRest() {}

func hasTerminal() bool { return false }

func raise(syscall.Signal) {}
