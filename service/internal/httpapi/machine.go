package httpapi

import (
	"context"
	"net/http"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
)

// apply serves POST /v1/apply. It passes the body to the custom state machine as a command, and sends the state
// machine's response unchanged.
func (g *Gateway) apply(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	if _, conditional, err := conditionOf(r); conditional || err != nil {
		return apierror.New(protocol.BadRequest,
			"a command has no revision, and nothing was applied: put the condition into the command")
	}
	command, err := bodyOf(w, r, g.requests.Limits().Command())
	if err != nil {
		return err
	}
	session, err := sessionOf(r)
	if err != nil {
		return err
	}
	applied, err := forwarding.Serve(ctx, g.forwarder, &api.ApplyRequest{Command: command, Session: session},
		g.requests.Apply, forwarding.Member.Apply)
	if err == nil {
		respondBytes(w, applied.GetResponse())
	}
	return err
}

// query serves POST /v1/query. It passes the body to the custom state machine as a query, and sends the result
// unchanged.
func (g *Gateway) query(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	query, err := bodyOf(w, r, g.requests.Limits().Command())
	if err != nil {
		return err
	}
	request := &api.QueryRequest{Question: query}
	request.Freshness, request.StalenessMaxMs, err = freshnessOf(r)
	if err != nil {
		return err
	}
	// The gateway's timeout limits only the wait for the state machine. Once the application has the query, the query
	// may run until the client leaves.
	asking, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	lift := context.AfterFunc(ctx, func() { cancel(ctx.Err()) })
	local := func(_ context.Context, request *api.QueryRequest) (*api.QueryResponse, error) {
		return g.requests.Ask(asking, request, func() { lift() })
	}
	queried, err := forwarding.Serve(ctx, g.forwarder, request, local, forwarding.Member.Query)
	if err != nil {
		return err
	}
	charged, err := g.budget.ChargeResult(queried)
	defer g.budget.Release(charged)
	if err == nil {
		respondBytes(w, queried.GetAnswer())
	}
	return err
}
