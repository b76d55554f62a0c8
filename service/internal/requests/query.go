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

// Queries
//
// A query is a read of a custom state machine. It first waits for its read consistency, like any read, and is then
// served in one of two ways:
//
//   - By default, the state machine's Query method runs within the read. It sees a state that does not change, but all
//     commands wait for it.
//   - If the application has set service.Config.Query, that function is called after the read, in the request's own
//     goroutine. It runs beside the state machine, so a long query delays no command.
//
// The second way needs its own bookkeeping, in [besideQueries]. The number of running calls is limited, a panic fails
// only its own query, and the service does not finish closing while a call still uses the application's data.

// Ask serves a query of a custom state machine, and returns the result. It fails with RESPONSE_TOO_LONG if the result
// exceeds the [Limits]. The function begins must not be nil. It is called just before the application gets the query,
// so that the caller can tell a query that is running from one that is still waiting.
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

// besideQueriesMax is how many calls of service.Config.Query may run at a time. Further queries wait.
const besideQueriesMax = 1024

// besideQueries runs the calls of service.Config.Query, which serve queries beside the state machine.
type besideQueries struct {
	// answer is service.Config.Query, or nil if the application has not set it.
	answer func(ctx context.Context, question []byte) []byte
	// running is a semaphore that holds an element for each call in progress.
	running  chan struct{}
	serving  context.Context //nolint:containedctx // It ends with the server, and then ends each query.
	problems *problems.List
}

// ask waits for a free slot, and then passes a query to the application, with a context that also ends with the server.
// [Handler.IsInQuery] looks for the name of this method in the stack, so don't rename one without updating the other.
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
	// If the context has ended, the application may have given up halfway, so its result can't be trusted.
	if ctx.Err() != nil {
		return nil, apierror.Of(&server.Error{Err: context.Cause(ctx)})
	}
	return answer, apierror.Of(err)
}

// IsInQuery reports whether the calling goroutine is inside service.Config.Query. Such a goroutine must not wait for
// the service to close, because [Handler.DrainQueries] would be waiting for that same goroutine.
//
// IsInQuery inspects the stack, because entering [hosting.Callbacks] would slow down every query. The stack does not
// identify the service, so a query of another service counts too, but only while this service has a query running.
func (h *Handler) IsInQuery() bool {
	return len(h.beside.running) > 0 && bytes.Contains(debug.Stack(), []byte("requests.(*besideQueries).ask("))
}

// DrainQueries waits until no call of service.Config.Query is running, and keeps any further call from beginning. The
// application may then close its database. Call it only once, after the server has ended.
func (h *Handler) DrainQueries() {
	for range cap(h.beside.running) {
		h.beside.running <- struct{}{}
	}
}

// CheckCaughtUp refuses a stale read of a custom state machine with NO_LEADER, until the server has known a leader or
// applied its whole log. Before that, the server may show far less than it did before its restart, and unlike the
// responses of the key-value store, a query's result can't warn of that. A server that has joined also refuses stale
// reads until it has received the log up to its own addition. Other reads always pass.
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
