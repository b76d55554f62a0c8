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
	kind      failureKind
	method    string // that failed or answered
	what      string // of methodFailed: "panicked: …"
	got, want answer
	answered  uint64 // of responseDiffers: the index of the command

	stateOrigin        // of the machine that failed
	index       uint64 // of the entry that it applied last, or was applying
	steps       int    // how many were begun

	fields      []string // that differ from the reference's
	earlyFields bool     // they are from before the last commands

	calls, referenceCalls []call
}

type failureKind uint8

const (
	methodFailed    failureKind = iota // an error or a panic
	responseDiffers                    // from the reference's
	readDiffers                        // from the reference's
	readVaries                         // between two calls
)

// differs reports whether a machine and the reference gave different answers.
func (f *failure) differs() bool { return f.kind == responseDiffers || f.kind == readDiffers }

// resembles reports whether two failures may have the same cause.
func (f *failure) resembles(other *failure) bool {
	return f.differs() && other.differs() || f.kind == other.kind && f.method == other.method
}

// guard calls a method of the machine, and turns its error or panic into a failure.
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

// framesMax is how many callers of a panic are named.
const framesMax = 3

// panicOrigin names the innermost calls of a panic, up to the adapter. Only guard calls it.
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
