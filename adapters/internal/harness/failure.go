package harness

import (
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
)

// A failure is the first thing that went wrong in a script.
type failure struct {
	kind failureKind
	// method names the method that failed or returned a wrong result.
	method string
	// what describes a methodFailed, as in "panicked: …".
	what      string
	got, want answer
	// answered is the index of the command in a responseDiffers.
	answered uint64

	// stateOrigin belongs to the state machine that failed.
	stateOrigin
	// index is the index of the entry that the state machine applied last, or was applying.
	index uint64
	// steps is the number of steps that had begun.
	steps int

	// fields describes the fields that differ from the reference's.
	fields []string
	// earlyFields is true if the fields were compared right after a restore or restart, before the last commands.
	earlyFields bool

	calls, referenceCalls []call
}

type failureKind uint8

const (
	// A method has returned an error or panicked.
	methodFailed failureKind = iota
	// A response differs from the reference's response.
	responseDiffers
	// A result of Read differs from the reference's result.
	readDiffers
	// Two consecutive calls of Read have returned different results.
	readVaries
)

// differs reports whether the failure is that a state machine and the reference returned different results.
func (f *failure) differs() bool { return f.kind == responseDiffers || f.kind == readDiffers }

// resembles reports whether two failures may have the same cause.
func (f *failure) resembles(other *failure) bool {
	return f.differs() && other.differs() || f.kind == other.kind && f.method == other.method
}

// guard calls a method of the state machine, and turns an error or a panic into a failure. [ErrDeclined] is not a
// failure.
func guard(method string, call func() error) (f *failure) {
	defer func() {
		if cause := recover(); cause != nil {
			f = &failure{method: method, what: fmt.Sprintf("panicked: %v (%s)", cause, panicOrigin())}
		}
	}()
	if err := call(); err != nil && !errors.Is(err, ErrDeclined) {
		return &failure{method: method, what: fmt.Sprintf("failed: %v", err)}
	}
	return nil
}

// framesMax is the most stack frames that the report of a panic names.
const framesMax = 3

// panicOrigin names the innermost stack frames of a panic, up to the adapter's own code. Only guard may call it,
// because it skips a fixed number of frames.
func panicOrigin() string {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(3, callers[:])])
	var places []string
	for more := true; more && len(places) < framesMax; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.Contains(frame.Function, "/driftless/adapters/") && !strings.HasSuffix(frame.File, "_test.go") {
			break
		}
		if !strings.HasPrefix(frame.Function, "runtime.") && !strings.HasPrefix(frame.Function, "internal/") {
			places = append(places, fmt.Sprintf("%s:%d", filepath.Base(frame.File), frame.Line))
		}
	}
	return strings.Join(places, " < ")
}
