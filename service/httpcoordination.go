package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/kvjson"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// These requests have paths of their own, and are no parameters of PUT and DELETE. So an older server refuses them,
// where it might ignore a parameter.

// decodeBody reads the JSON of a request, and returns its session.
func decodeBody(w http.ResponseWriter, r *http.Request, into any) (*api.Session, error) {
	body, err := bodyOf(w, r, protocol.ValueBytesMax)
	if err != nil {
		return nil, err
	}
	if _, conditional, err := conditionOf(r); conditional || err != nil {
		return nil, refuse(protocol.BadRequest, "nothing was changed: a condition belongs in the body")
	}
	if err := kvjson.Decode(body, into); err != nil {
		return nil, refuse(protocol.BadRequest, "nothing was changed: "+err.Error())
	}
	return sessionOf(r)
}

func (g *httpGateway) transact(ctx context.Context, w http.ResponseWriter, r *http.Request) (any, error) {
	var body kvjson.Transaction
	session, err := decodeBody(w, r, &body)
	if err != nil {
		return nil, err
	}
	request, err := body.Request()
	if err != nil {
		return nil, refuse(protocol.BadRequest, "nothing was changed: "+err.Error())
	}
	request.Session = session
	done, err := serveOrForward(ctx, g, request, g.host.Transact, memberClient.Transact)
	if err == nil && !done.GetApplied() {
		err = refuse(protocol.Mismatch, fmt.Sprintf("nothing was changed: condition %d does not hold, counted from 0", done.GetFailed()),
			"condition", fmt.Sprint(done.GetFailed()))
	}
	return map[string]uint64{"revision": done.GetRevision()}, err
}

// An optionalRevision may be left out, but not be null. A script has null for a token if it did not get its lock, and
// would renew that of the holder.
type optionalRevision uint64

// UnmarshalJSON implements [json.Unmarshaler].
func (r *optionalRevision) UnmarshalJSON(text []byte) error {
	if string(text) == "null" {
		return errors.New(`"revision" is null: give the key's revision, or leave the field out to renew any`)
	}
	return json.Unmarshal(text, (*uint64)(r))
}

func (g *httpGateway) renew(ctx context.Context, w http.ResponseWriter, r *http.Request) (any, error) {
	var body struct {
		Key      string           `json:"key"`
		Revision optionalRevision `json:"revision"`
	}
	session, err := decodeBody(w, r, &body)
	if err != nil {
		return nil, err
	}
	request := &api.RenewRequest{Key: body.Key, Revision: uint64(body.Revision), Session: session}
	done, err := serveOrForward(ctx, g, request, g.host.Renew, memberClient.Renew)
	if err == nil && !done.GetRenewed() {
		err = refuse(protocol.Mismatch, fmt.Sprintf("%q is missing, has another revision, or does not expire", body.Key),
			"revision", fmt.Sprint(done.GetRevision()))
	}
	return changeResult{Key: body.Key, Revision: done.GetRevision()}, err
}

// listAll answers with a line for each item, and then with a line of progress. With ?follow it continues as a watch.
func (g *httpGateway) listAll(ctx context.Context, w http.ResponseWriter, r *http.Request) (err error) {
	request := &api.RangeRequest{Prefix: r.URL.Query().Get("prefix")}
	if request.Freshness, request.StalenessMaxMs, err = freshnessOf(r); err != nil {
		return err
	}
	permitted := permitOf(ctx)
	if err := permitted.allow(request); err != nil {
		return err
	}
	var view kv.View
	err = g.retry(ctx, false, func() (_ bool, err error) {
		view, err = g.host.viewFor(ctx, rangeOperation{request})
		return false, err
	})
	if err != nil {
		return permitted.outcome(err)
	}
	revision := view.Revision()
	stream := jsonLinesTo(w, permitted, true)
	err = g.host.list(view, request, func(page *api.RangeResponse) error {
		lines := &api.WatchResponse{}
		for _, item := range page.GetItems() {
			lines.Events = append(lines.Events, &api.Event{Item: item})
		}
		if len(lines.GetEvents()) == 0 {
			return nil
		}
		return stream.send(lines)
	})
	if err == nil {
		err = stream.send(&api.WatchResponse{Revision: revision})
	}
	if err == nil && r.URL.Query().Has("follow") {
		err = g.host.watch(r.Context(), &api.WatchRequest{Prefix: request.GetPrefix(), After: &revision}, true, stream.send)
	}
	if err := stream.end(err); err != nil || r.Context().Err() != nil {
		return err
	}
	return stream.lastLine
}
