package failures

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// An Answer is an error on its way to a client.
type Answer struct {
	Err       error
	Took      time.Duration // 0 for a request that is meant to wait, such as a watch
	IsGivenUp bool          // the caller has left, or its deadline has passed
}

// isFailure leaves out the errors with which a served request can end.
func (a Answer) isFailure(reason string) bool {
	switch {
	case reason == protocol.NotFound, reason == protocol.Mismatch: // These are results, which HTTP gives as errors.
		return false
	case a.IsGivenUp, reason == protocol.Cancelled: // That is how a watch ends, and a call with a tiny deadline.
		return a.Took >= recording.Noticeable
	}
	return true
}

// A Counter tells the flight recorder of failed answers. Nil counts nothing.
type Counter func(reason string, took time.Duration)

// Count records an answer, unless its request was served.
func (c Counter) Count(a Answer) {
	reason, _ := errorinfo.Reason(a.Err)
	if c == nil || !a.isFailure(reason) {
		return
	}
	if apierror.Describe(reason).Reason != reason { // A summary holds only fixed words, and another server may say any.
		reason = ""
	}
	c(reason, a.Took)
}

// HasGivenUp reports whether a caller has left, or its deadline has passed.
func HasGivenUp(caller context.Context) bool {
	deadline, has := caller.Deadline()
	return caller.Err() != nil || has && time.Until(deadline) <= 0
}

// CountSince takes the error of a request that any server should answer at once.
func (c Counter) CountSince(ctx context.Context, err error, begun time.Time) {
	c.Count(Answer{Err: err, Took: time.Since(begun), IsGivenUp: HasGivenUp(ctx)})
}
