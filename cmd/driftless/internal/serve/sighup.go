package serve

import (
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// handleHangups makes SIGHUP stop the server if the signal may mean that the terminal was closed. Otherwise SIGHUP is
// probably meant as a reload, perhaps for all servers at once, and is only logged. The returned function ends the
// logging.
func (c *Command) handleHangups(stopping chan<- os.Signal, logger *slog.Logger) (stop func()) {
	// Under nohup the signal is ignored from the start. A server with a parent ends with the parent.
	if !signal.Ignored(syscall.SIGHUP) && !c.WithParent && hasControllingTerminal() {
		signal.Notify(stopping, syscall.SIGHUP)
		return func() {}
	}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	var logging sync.WaitGroup
	logging.Go(func() {
		for range hangups {
			logger.Info("SIGHUP is ignored: settings need a restart, and certificates are reloaded without one")
		}
	})
	return func() { signal.Stop(hangups); close(hangups); logging.Wait() }
}

// hasControllingTerminal reports whether the process belongs to a terminal, even if its streams are redirected.
func hasControllingTerminal() bool {
	terminal, err := os.Open("/dev/tty")
	return err == nil && terminal.Close() == nil
}
