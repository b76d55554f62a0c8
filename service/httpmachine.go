package service

import (
	"context"
	"net/http"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// apply passes the body to the custom machine as a command, and answers with its response.
func (g *httpGateway) apply(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	if _, conditional, err := conditionOf(r); conditional || err != nil {
		return refuse(protocol.BadRequest, "a command has no revision, and nothing was applied: put the condition into the command")
	}
	command, err := bodyOf(w, r)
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
	query, err := bodyOf(w, r)
	if err != nil {
		return err
	}
	request := &api.QueryRequest{Question: query}
	if request.Freshness, request.StalenessMaxMs, err = freshnessOf(r); err != nil {
		return err
	}
	queried, err := serveOrForward(ctx, g, request, g.host.Query, memberClient.Query)
	if err == nil {
		respondBytes(w, queried.GetAnswer())
	}
	return err
}
