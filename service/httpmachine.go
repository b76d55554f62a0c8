package service

import (
	"context"
	"net/http"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// apply passes the body to the custom machine as a command, and answers with its response.
func (g *httpGateway) apply(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	if _, conditional, err := conditionOf(r); conditional || err != nil {
		return refuse(protocol.BadRequest, "a command has no revision, and nothing was applied: put the condition into the command")
	}
	command, err := bodyOf(w, r, g.host.limits.command())
	if err != nil {
		return err
	}
	session, err := sessionOf(r)
	if err != nil {
		return err
	}
	applied, err := serveOrForward(ctx, g, &api.ApplyRequest{Command: command, Session: session}, g.host.Apply, memberClient.Apply)
	if err == nil {
		respondBytes(w, applied.GetResponse())
	}
	return err
}

// query passes the body to the custom machine as a query, and answers with its answer.
func (g *httpGateway) query(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	query, err := bodyOf(w, r, g.host.limits.command())
	if err != nil {
		return err
	}
	request := &api.QueryRequest{Question: query}
	if request.Freshness, request.StalenessMaxMs, err = freshnessOf(r); err != nil {
		return err
	}
	// The gateway's time limit is for the wait. Once the program has the question, only the caller ends it.
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // It would end the request's context.
	asking, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	lift := context.AfterFunc(ctx, func() { cancel(ctx.Err()) })
	local := func(_ context.Context, request *api.QueryRequest) (*api.QueryResponse, error) {
		return g.host.query(asking, request, func() { lift() })
	}
	queried, err := serveOrForward(ctx, g, request, local, memberClient.Query)
	if err == nil {
		respondBytes(w, queried.GetAnswer())
	}
	return err
}
