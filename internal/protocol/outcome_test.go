package protocol

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

type refusal struct{}

func (refusal) Error() string { return "refused" }

func TestOnlyACauseThatHoldsAnOutcomeBecomesText(t *testing.T) {
	applied := errors.New("applied")
	DeclareOutcome(applied)
	DeclareOutcomeType[refusal]()
	for cause, matches := range map[error]bool{applied: false, refusal{}: false, errors.New("shutdown"): true} {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(fmt.Errorf("order 7: %w", cause))
		if got := Cause(ctx); errors.Is(got, cause) != matches || errors.Is(got, context.Canceled) == matches {
			t.Errorf("after %v: got %v", cause, got)
		}
	}
}
