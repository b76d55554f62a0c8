package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/storage/wal"
)

// sentinels are errors that applications test for with errors.Is. The since*.go files add errors that release 0.6.0
// lacks.
var sentinels = map[string]error{
	"context.Canceled":           context.Canceled,
	"context.DeadlineExceeded":   context.DeadlineExceeded,
	"fs.ErrNotExist":             fs.ErrNotExist,
	"client.ErrClosed":           client.ErrClosed,
	"server.ErrBusy":             server.ErrBusy,
	"server.ErrClosed":           server.ErrClosed,
	"server.ErrNothingToCompact": server.ErrNothingToCompact,
	"server.ErrSuperseded":       server.ErrSuperseded,
	"server.ErrTooLarge":         server.ErrTooLarge,
}

// describe returns a text with an error's types, main fields and matching sentinels, which are what a program can test
// without parsing the message. Most fields are left out if they are zero.
func describe(err error) string {
	facts := []string{"error"}
	add := func(holds bool, format string, values ...any) {
		if holds {
			facts = append(facts, fmt.Sprintf(format, values...))
		}
	}
	if e, is := errors.AsType[*server.Error](err); is {
		add(true, "server.Error")
		add(e.Code != 0, "Code=%d", e.Code)
		add(e.Unknown, "Unknown")
		add(e.Leader != 0, "Leader=%d", e.Leader)
		add(e.LeaderAddress != "", "LeaderAddress")
	}
	if e, is := errors.AsType[*server.ConfigError](err); is {
		add(true, "server.ConfigError Field=%s", e.Field)
	}
	add(errors.As(err, new(*wal.OptionsError)), "wal.OptionsError")
	if e, is := errors.AsType[*client.Error](err); is {
		add(true, "client.Error")
		add(e.Reason != "", "Reason=%s", e.Reason)
		add(e.Unknown, "Unknown")
	}
	if answered, is := status.FromError(err); is {
		add(true, "gRPC=%s", answered.Code())
		for _, detail := range answered.Details() {
			info, is := detail.(*errdetails.ErrorInfo)
			add(is, "Reason=%s", info.GetReason())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sentinels)) {
		add(errors.Is(err, sentinels[name]), "%s", name)
	}
	return strings.Join(facts, " ")
}
