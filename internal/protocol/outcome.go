package protocol

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// This file keeps the outcome of one request out of the error of another. In an errgroup, the first error is the
// cause that ends the other requests. A caller that matched it in their errors would take it for their outcome.

var declared []func(error) bool

// DeclareOutcomeType says that errors of a type are outcomes. Only init functions call it.
func DeclareOutcomeType[E error]() {
	declared = append(declared, func(err error) bool {
		_, is := errors.AsType[E](err)
		return is
	})
}

// DeclareOutcome is like DeclareOutcomeType, but for a single error value.
func DeclareOutcome(outcome error) {
	declared = append(declared, func(err error) bool { return errors.Is(err, outcome) })
}

// Cause is like [context.Cause]. If the cause contains a declared outcome, Cause returns the context's error with only
// the text of the cause, so that errors.Is and errors.As do not match the outcome.
func Cause(ctx context.Context) error {
	cause := context.Cause(ctx)
	if slices.ContainsFunc(declared, func(holds func(error) bool) bool { return holds(cause) }) {
		return fmt.Errorf("%w: %s", ctx.Err(), cause.Error())
	}
	return cause
}
