package requests

import (
	"bytes"
	"context"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// Ask answers a question. It calls a function just before the program gets that.
func (h *Handler) Ask(ctx context.Context, r *api.QueryRequest, begins func()) (*api.QueryResponse, error) {
	if err := h.awaitAdmission(ctx, demand{machine: hosting.Custom, bytes: len(r.GetQuestion())}); err != nil {
		return nil, err
	}
	if err := h.CheckCaughtUp(ctx, r.GetFreshness()); err != nil {
		return nil, err
	}
	var answer []byte
	err := h.ReadMachine(ctx, r.GetFreshness(), r.GetStalenessMaxMs(), func() {
		if h.beside.answer == nil {
			begins()
			answer = slices.Clone(h.machine.Query(r.GetQuestion()))
		}
	})
	if err == nil && h.beside.answer != nil {
		answer, err = h.beside.ask(ctx, r.GetQuestion(), begins)
	}
	switch {
	case err != nil:
		return nil, err
	case len(answer) > h.limits.answer():
		return nil, apierror.New(protocol.ResponseTooLong,
			fmt.Sprintf("the answer has %d bytes, and may have %d: ask for a part of it", len(answer), h.limits.answer()))
	}
	return &api.QueryResponse{Answer: answer}, nil
}

// besideQueriesMax is how many calls of service.Config.Query run at a time.
const besideQueriesMax = 1024

// besideQueries are those that service.Config.Query answers beside the machine.
type besideQueries struct {
	answer   func(ctx context.Context, question []byte) []byte // or nil
	running  chan struct{}                                     // holds an element for each
	serving  context.Context                                   //nolint:containedctx // It ends with the server, and then ends each query.
	problems *problems.List
}

func (b *besideQueries) ask(ctx context.Context, question []byte, begins func()) (answer []byte, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(b.serving, func() { cancel(server.ErrClosed) })()
	select {
	case b.running <- struct{}{}:
		defer func() { <-b.running }()
		begins()
		err = hosting.Shield("Config.Query", func() { answer = b.answer(ctx, question) })
		hosting.ReportPanic(b.problems, err)
	case <-ctx.Done():
	}
	if ctx.Err() != nil { // The program may have given up half way.
		return nil, apierror.Of(&server.Error{Err: context.Cause(ctx)})
	}
	return answer, apierror.Of(err)
}

// IsInQuery reports whether the caller is within service.Config.Query, for which DrainQueries waits. It looks at the
// stack, because entering [hosting.Callbacks] would slow every query down. The stack does not name the service, so
// another service's query counts too, but only while this service has a query running.
func (h *Handler) IsInQuery() bool {
	return len(h.beside.running) > 0 && bytes.Contains(debug.Stack(), []byte("requests.(*besideQueries).ask("))
}

// DrainQueries returns when no query runs, and none can begin. The program may close its database then.
func (h *Handler) DrainQueries() {
	for range cap(h.beside.running) {
		h.beside.running <- struct{}{}
	}
}

// CheckCaughtUp refuses a stale read until the server has known a leader or applied its whole log. Until then it may
// show far less than it did before its start, and unlike the store's answers, a machine's can't say so.
func (h *Handler) CheckCaughtUp(ctx context.Context, freshness api.Freshness) error {
	if freshness != api.Freshness_STALE || h.caughtUp.Load() {
		return nil
	}
	now, err := h.server.Metrics(ctx)
	if err != nil {
		return apierror.Of(err)
	}
	if len(now.Leaderships) == 0 && now.Applied < now.Last {
		return apierror.New(protocol.NoLeader, "this server has had no leader since its start, and so has not applied all of "+
			"its log: start the others, or see 'driftless cluster recover'")
	}
	isSelf := func(m server.MemberStatus) bool { return m.Member == now.Identity.Self }
	if now.Leader.ID != 0 && !slices.ContainsFunc(now.Members, isSelf) {
		return apierror.New(protocol.NoLeader, "this server has joined, and has not caught up with the log yet")
	}
	h.caughtUp.Store(now.Applied > 0)
	return nil
}
