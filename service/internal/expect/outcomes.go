// Package expect checks the outcomes of requests in tests.
package expect

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
)

// ErrOf drops the response of a request.
func ErrOf[R any](_ R, err error) error { return err }

// Outcome checks the reason of an error and a part of its message. Without both, there must be no error.
func Outcome(t testing.TB, err error, reason, message string) {
	t.Helper()
	if got, _ := errorinfo.Reason(err); got != reason || (err == nil) != (reason+message == "") ||
		!strings.Contains(status.Convert(err).Message(), message) {
		t.Errorf("got %s %v, want %s %q", got, err, reason, message)
	}
}

// Success ends the test if there is an error.
func Success(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Duration checks how much virtual time a function takes.
func Duration(t testing.TB, want time.Duration, do func()) {
	t.Helper()
	begun := time.Now()
	do()
	if time.Since(begun) != want {
		t.Errorf("it took %v, want %v", time.Since(begun), want)
	}
}

// ReasonAndText returns "REASON: text" for an error of the service, and nothing for nil.
func ReasonAndText(err error) string {
	if err == nil {
		return ""
	}
	reason, _ := errorinfo.Reason(err)
	return reason + ": " + status.Convert(err).Message()
}
