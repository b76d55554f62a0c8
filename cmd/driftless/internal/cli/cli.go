// Package cli is what all commands share: streams, exit codes, results as text or JSON, and the decoding of flags.
//
// Data goes to standard output, and all else to standard error. A command prints its own error, and returns an
// [ExitError]. Any other error means that its result could not be written.
package cli

import (
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/driftless-raft/driftless/internal/progress"
)

// The exit codes.
const (
	ExitOK          = 0   // success
	ExitFailed      = 1   // negative result, such as a missing key, a revision mismatch or a violated invariant
	ExitUsage       = 2   // bad usage, an unusable input file or, without a proxy, no reachable server
	ExitOutput      = 3   // the result could not be written
	ExitRefused     = 4   // rejected or timed out: no key was changed, but a membership change may be partly done
	ExitUnknown     = 5   // the outcome is unknown, the command was only partly completed, or the data read may be stale or wrong
	ExitInterrupted = 130 // interrupted by Ctrl-C; standard error reports whether a change may have been made
)

// Streams are a command's standard input, output and error. Data goes to Out, and everything else to Err.
type Streams struct {
	In  io.Reader
	Out io.Writer
	Err io.Writer

	display *progress.Display // nil unless standard error is a terminal
	// interrupt tells Out and Err that a signal has arrived. It is nil before ForPeople.
	interrupt func()
}

// ForPeople returns streams whose messages pass through [AsText]. On a terminal, the progress line is hidden while a
// message is printed. A stalled reader can't keep the command from ending: see [Streams.NotifyContext].
func (s Streams) ForPeople() Streams {
	if terminal := s.ErrFile(); IsTerminal(terminal) && os.Getenv("TERM") != "dumb" {
		s.display = &progress.Display{Terminal: terminal}
	}
	interrupted := make(chan struct{})
	s.interrupt = sync.OnceFunc(func() { close(interrupted) })
	s.Out = interruptible(s.Out, interrupted)
	s.Err = textWriter{to: interruptible(s.Err, interrupted), display: s.display}
	return s
}

// An ExitError only carries an exit code. Any message has been printed already.
type ExitError int

func (e ExitError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }
