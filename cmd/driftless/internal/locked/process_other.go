//go:build !unix

package locked

import (
	"os"
	"os/exec"
)

var forwarded = []os.Signal{os.Interrupt}

// start starts a command. Here it can only be killed, and gets Ctrl-C from the console.
func start(command *exec.Cmd) (send func(os.Signal), cleanUp func(), err error) {
	return func(s os.Signal) { _ = command.Process.Signal(s) }, func() {}, command.Start()
}

func exitCode(state *os.ProcessState) int { return state.ExitCode() }
