package hosting

import (
	"errors"
	"fmt"
	"runtime"
	"strings"

	"github.com/driftless-raft/driftless/internal/problems"
)

// A PanicError is a panic in an application's read-only function. The state is unchanged, so the process continues. If
// the process exited, the client would retry its request at the next server, and crash that server too.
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
			err = &PanicError{function, cause, callers()}
		}
	}()
	call()
	return nil
}

// callers returns the stack of a panic. Unlike the runtime's text it has no addresses, so equal runs have equal logs.
func callers() string {
	const ownFrames, framesMax = 3, 64
	var counters [framesMax]uintptr
	var text strings.Builder
	frames := runtime.CallersFrames(counters[:runtime.Callers(ownFrames, counters[:])])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		fmt.Fprintf(&text, "%s\n\t%s:%d\n", frame.Function, frame.File, frame.Line)
	}
	return text.String()
}
