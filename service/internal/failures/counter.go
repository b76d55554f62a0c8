package failures

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// An Answer describes an error response on its way to a client.
type Answer struct {
	Err error
	// Took is how long the client has waited. It is 0 for a request that is meant to wait, such as a watch.
	Took time.Duration
	// IsGivenUp is set if the caller has left, or its deadline has passed. See [HasGivenUp].
	IsGivenUp bool
}

// isFailure reports whether the error means that the server has failed its client. Some errors are merely how a request
// that was served ends.
func (a Answer) isFailure(reason string) bool {
	switch {
	// These are ordinary results, which the HTTP API returns as errors.
	case reason == protocol.NotFound, reason == protocol.Mismatch:
		return false
	// A watch always ends this way, and so does a call with a tiny deadline. Only a noticeable wait is a failure.
	case a.IsGivenUp, reason == protocol.Cancelled:
		return a.Took >= recording.Noticeable
	}
	return true
}

// A Counter is told the error reason and the duration of each failed request, and passes them on to the flight
// recorder. The reason is empty if the error has no known reason. A nil Counter counts nothing.
type Counter func(reason string, took time.Duration)

// Count records an error response as a failure. It ignores errors that are ordinary results, such as a missing key, and
// callers who gave up before they had waited noticeably.
func (c Counter) Count(a Answer) {
	reason, _ := errorinfo.Reason(a.Err)
	if c == nil || !a.isFailure(reason) {
		return
	}
	// The recorder's summaries hold only known reasons, and an error from another server may have any reason.
	if apierror.Describe(reason).Reason != reason {
		reason = ""
	}
	c(reason, a.Took)
}

// HasGivenUp reports whether a caller has left, or its deadline has passed.
func HasGivenUp(caller context.Context) bool {
	deadline, has := caller.Deadline()
	return caller.Err() != nil || has && time.Until(deadline) <= 0
}

// CountSince is like [Counter.Count], for a request that began at the given time and is not meant to wait. The context
// is the request's.
func (c Counter) CountSince(ctx context.Context, err error, begun time.Time) {
	c.Count(Answer{Err: err, Took: time.Since(begun), IsGivenUp: HasGivenUp(ctx)})
}
