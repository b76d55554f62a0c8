// Package outcome keeps the outcome of one request out of the error of another. In an errgroup, the first error is the
// cause that ends the other requests. A caller that matched it in their errors would take it for their outcome.
package outcome

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

var declared []func(error) bool

// DeclareType says that errors of a type are outcomes. Only init functions call it.
func DeclareType[E error]() {
	declared = append(declared, func(err error) bool {
		_, is := errors.AsType[E](err)
		return is
	})
}

// Declare is DeclareType for one error.
func Declare(outcome error) {
	declared = append(declared, func(err error) bool { return errors.Is(err, outcome) })
}

// Cause is [context.Cause], but a cause that holds an outcome becomes mere text after the context's error.
func Cause(ctx context.Context) error {
	cause := context.Cause(ctx)
	if slices.ContainsFunc(declared, func(holds func(error) bool) bool { return holds(cause) }) {
		return fmt.Errorf("%w: %s", ctx.Err(), cause.Error())
	}
	return cause
}
