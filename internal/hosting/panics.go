package hosting

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/driftless-raft/driftless/internal/problems"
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

// ReportPanic puts a [*PanicError] on a list of problems, which logs its stack.
func ReportPanic(to *problems.List, err error) {
	if p, is := errors.AsType[*PanicError](err); is {
		to.Set(problems.Panic, p.Function, err, p.Stack)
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
