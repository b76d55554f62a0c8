//go:build unix

package locked

import (
	"os"
	"os/signal"
	"syscall"
	"time"
)

var (
	endWaiting = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP}
	forwarded  = append([]os.Signal{syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2}, endWaiting...)
	suspending = []os.Signal{syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU}
)

// hasTerminal reports whether there is a controlling terminal, wherever the standard streams lead.
func hasTerminal() bool {
	terminal, err := os.OpenFile("/dev/tty", os.O_RDONLY|syscall.O_NONBLOCK, 0)
	return err == nil && terminal.Close() == nil
}

// raise kills this process with a signal. It returns if the process is immune to the signal, as the first process of a
// container is.
func raise(number syscall.Signal) {
	signal.Reset(number)
	if os.Getpid() != 1 && syscall.Kill(os.Getpid(), number) == nil {
		time.Sleep(time.Second) // Another thread may get the signal, and an ordinary exit must not overtake it.
	}
}
