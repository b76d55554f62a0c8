package hosting

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/driftless-raft/driftless/internal/ratelog"
)

// A PanicError is the panic of a program's function that only reads. Nothing has changed, so the process continues. If
// it ended, the caller would take its request to the next server.
type PanicError struct {
	Function string
	Cause    any
	Stack    string
}

// Error implements error.
func (e *PanicError) Error() string { return fmt.Sprintf("%s has panicked: %v", e.Function, e.Cause) }

// LogPanic logs the stack of a [*PanicError], once in a while for each function.
func LogPanic(limit *ratelog.Logger, to *slog.Logger, err error) {
	if p, is := errors.AsType[*PanicError](err); is && limit.Admits(p.Function, time.Minute) {
		to.Error("the program has panicked, and the server continues", "error", err, "stack", p.Stack)
	}
}

// Shield calls a function of the program that only reads, and returns its panic as a [*PanicError].
func Shield(function string, call func()) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = &PanicError{function, cause, string(debug.Stack())}
		}
	}()
	call()
	return nil
}
