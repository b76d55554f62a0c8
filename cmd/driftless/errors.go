package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// messageOf returns the message of an error from the client or from gRPC.
func messageOf(err error) string {
	if known, is := errors.AsType[*client.Error](err); is {
		return known.Message
	}
	return status.Convert(err).Message()
}

// isOutcomeUnknown reports whether a failed request may still have taken effect. gRPC reports a stream that was reset as Internal.
func isOutcomeUnknown(err error) bool {
	if _, details := errorinfo.Reason(err); details[protocol.Begun] != "" {
		return true
	}
	failed, is := status.FromError(err)
	return is && slices.Contains([]codes.Code{codes.DeadlineExceeded, codes.Canceled, codes.Unavailable, codes.Unknown, codes.Internal}, failed.Code())
}

// A partialError means that a command was done in part. Its message says what is left to do.
type partialError struct{ error }

// interrupted returns the exit code for Ctrl-C. If a change may have been made, it prints that first.
func (s streams) interrupted(err error) error {
	var refused *client.Error
	var begun partialError
	if errors.As(err, &begun) || errors.As(err, &refused) && refused.Unknown {
		_ = s.reportRequestError(err)
	}
	return exitError(exitInterrupted)
}

// reportRequestError prints the error of a request, and returns its exit code.
func (s streams) reportRequestError(err error) error {
	var code exitError
	var unwritten *outputError
	var refused *client.Error
	var begun partialError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &code), errors.As(err, &unwritten):
		return err
	case errors.As(err, &begun):
		return s.fail(exitUnknown, err)
	case !errors.As(err, &refused):
		return s.fail(exitRefused, errors.New(messageOf(err)))
	case refused.Unknown:
		return s.fail(exitUnknown, fmt.Errorf("it may or may not have happened: %s", refused.Message))
	}
	if errors.Is(refused, context.DeadlineExceeded) {
		return s.fail(exitRefused, fmt.Errorf("it could not be done in time: %s", refused.Message))
	}
	return s.fail(exitRefused, errors.New(refused.Message))
}
