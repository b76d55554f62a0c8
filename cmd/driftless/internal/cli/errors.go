package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// Interrupted returns the exit code for Ctrl-C. If a change may have been made, it prints that first.
func (s Streams) Interrupted(err error) error {
	if operator.MayHaveHappened(err) {
		_ = s.ReportRequestError(err)
	}
	return ExitError(ExitInterrupted)
}

// ReportRequestError prints the error of a request, and returns its exit code.
func (s Streams) ReportRequestError(err error) error {
	var code ExitError
	var unwritten *operator.OutputError
	var refused *client.Error
	var begun operator.PartialError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &code), errors.As(err, &unwritten):
		return err
	case errors.As(err, &begun):
		return s.Fail(ExitUnknown, err)
	case !errors.As(err, &refused):
		return s.Fail(ExitRefused, errors.New(operator.MessageOf(err)))
	case refused.Unknown:
		return s.Fail(ExitUnknown, fmt.Errorf("it may or may not have happened: %s", refused.Message))
	}
	if errors.Is(refused, context.DeadlineExceeded) {
		return s.Fail(ExitRefused, fmt.Errorf("the request timed out: %s", refused.Message))
	}
	return s.Fail(ExitRefused, errors.New(refused.Message))
}
