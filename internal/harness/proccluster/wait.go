package proccluster

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// Timeout bounds every wait, allowing for a busy machine.
const Timeout = time.Minute

// Sleep waits, unless the context ends.
func Sleep(ctx context.Context, length time.Duration) error {
	select {
	case <-time.After(length):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Until polls a condition, and returns the finding if it does not hold within
// [Timeout].
func Until(ctx context.Context, finding string, holds func(ctx context.Context) bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, Timeout, verdict.FindingError(finding))
	defer cancel()
	for !holds(ctx) {
		if err := Sleep(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// retryPause is the time between the attempts of [Retry].
const retryPause = 500 * time.Millisecond

// Retry repeats an attempt for [Timeout], but at least three times. It is a finding if none succeeds, or if one of the
// watched servers has crashed.
func Retry(ctx context.Context, watched []*Server, attempt func() error) error {
	for late, attempts := time.Now().Add(Timeout), 1; ; attempts++ {
		err := attempt()
		for _, s := range watched {
			if crashed := s.CheckRunning(); crashed != nil {
				return crashed
			}
		}
		if err == nil {
			return nil
		}
		if attempts >= 3 && time.Now().After(late) {
			return finding("stuck: %v", err)
		}
		if err := Sleep(ctx, retryPause); err != nil {
			return err
		}
	}
}
