package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/kvjson"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
)

// get serves GET /v1/keys/KEY. With ?raw, it sends the value itself instead of JSON.
func (g *Gateway) get(ctx context.Context, w http.ResponseWriter, r *http.Request, key string) error {
	request := &api.GetRequest{Key: key}
	var err error
	request.Freshness, request.StalenessMaxMs, err = freshnessOf(r)
	if err != nil {
		return err
	}
	answer, err := forwarding.Serve(ctx, g.forwarder, request, g.requests.Get, forwarding.Member.Get)
	if err != nil {
		return err
	}
	unapplied := g.unapplied(ctx, request.GetFreshness())
	if !answer.GetFound() {
		message := fmt.Sprintf("there is no key %q", key)
		if unapplied > 0 {
			message += fmt.Sprintf(" in the applied entries; there is no leader, "+
				"and the last %d entries of the log are not applied", unapplied)
		}
		return apierror.New(protocol.NotFound, message)
	}
	w.Header().Set("ETag", fmt.Sprintf(`"%d"`, answer.GetItem().GetRevision()))
	if isOn(r.URL.Query()["raw"]) {
		if unapplied > 0 {
			w.Header().Set("Driftless-Unapplied", strconv.FormatUint(unapplied, 10))
		}
		respondBytes(w, answer.GetItem().GetValue())
		return nil
	}
	item, longValue := splitItem(answer.GetItem(), true)
	reading := kvjson.Reading{Item: item, Remaining: kvjson.FormatTTL(answer.GetRemainingMs()), Unapplied: unapplied}
	respondItems(w, func(out *itemWriter) { out.add(reading, longValue) })
	return nil
}

// A changeResult is the response to a PUT or DELETE of a key, or to the renewal of its TTL.
type changeResult struct {
	Key      string `json:"key"`
	Revision uint64 `json:"revision"`
	Found    *bool  `json:"found,omitempty"`
}

// put serves PUT /v1/keys/KEY. A request with a condition becomes a compare-and-swap.
func (g *Gateway) put(ctx context.Context, w http.ResponseWriter, r *http.Request, key string) (any, error) {
	value, err := bodyOf(w, r, protocol.ValueBytesMax)
	if err != nil {
		return nil, err
	}
	session, err := sessionOf(r)
	if err != nil {
		return nil, err
	}
	expected, conditional, err := conditionOf(r)
	if err != nil {
		return nil, err
	}
	if r.URL.Query().Has("ttl") {
		request := &api.TransactRequest{Changes: []*api.Change{{Key: key, Value: value}}, Session: session}
		if conditional {
			request.Conditions = []*api.Condition{{Key: key, Revision: expected}}
		}
		return g.putWithTTL(ctx, request, r.URL.Query().Get("ttl"))
	}
	if !conditional {
		done, err := forwarding.Serve(ctx, g.forwarder, &api.PutRequest{Key: key, Value: value, Session: session},
			g.requests.Put, forwarding.Member.Put)
		return changeResult{Key: key, Revision: done.GetRevision()}, err
	}
	swap := &api.CompareAndSwapRequest{Key: key, Value: value, Expected: expected, Session: session}
	done, err := forwarding.Serve(ctx, g.forwarder, swap, g.requests.CompareAndSwap, forwarding.Member.CompareAndSwap)
	if err == nil && !done.GetSwapped() {
		err = apierror.New(protocol.Mismatch, fmt.Sprintf("%q has revision %d, not %d", key, done.GetRevision(), expected),
			"revision", fmt.Sprint(done.GetRevision()))
	}
	return changeResult{Key: key, Revision: done.GetRevision()}, err
}

// putWithTTL serves a put with ?ttl=, as a transaction of one change, because only transactions carry a TTL. A transaction
// does not report the revision that has failed its condition.
func (g *Gateway) putWithTTL(ctx context.Context, request *api.TransactRequest, ttl string) (_ any, err error) {
	change := request.GetChanges()[0]
	change.TtlMs, err = kvjson.ParseTTL(ttl)
	if err != nil {
		return nil, apierror.New(protocol.BadRequest, "nothing was changed: "+err.Error())
	}
	done, err := forwarding.Serve(ctx, g.forwarder, request, g.requests.Transact, forwarding.Member.Transact)
	if err == nil && !done.GetApplied() {
		err = apierror.New(protocol.Mismatch, fmt.Sprintf("%q does not have revision %d", change.GetKey(), request.GetConditions()[0].GetRevision()))
	}
	return changeResult{Key: change.GetKey(), Revision: done.GetRevision()}, err
}

// parameterInBody matches a form, as curl -d or -F sends it, that has a parameter which restricts a write. A DELETE
// with such a body is refused, because the restriction would be ignored. Any other body of a DELETE is ignored,
// because some libraries send back the item that they have read.
var parameterInBody = regexp.MustCompile(`(^([^&={/]*(=[^&]*)?&)*|form-data; name=")(cluster|revision|sequence)[="]`)

func (g *Gateway) delete(ctx context.Context, w http.ResponseWriter, r *http.Request, key string) (any, error) {
	body, err := readBody(w, r, protocol.ValueBytesMax)
	// A body that exceeds the limit is tolerated, because an item in JSON is longer than its value.
	if reason, _ := errorinfo.Reason(err); err != nil && reason != protocol.ValueTooLong {
		return nil, err
	}
	switch _, conditional, err := conditionOf(r); {
	case err != nil:
		return nil, err
	case parameterInBody.Match(body):
		return nil, apierror.New(protocol.BadRequest,
			"nothing was deleted: a session or cluster belongs in the URL, not in the body, and DELETE does not support conditions")
	case conditional:
		return nil, apierror.New(protocol.BadRequest,
			"DELETE does not support conditions, and nothing was deleted: POST a transaction to /v1/transact")
	}
	session, err := sessionOf(r)
	if err != nil {
		return nil, err
	}
	done, err := forwarding.Serve(ctx, g.forwarder, &api.DeleteRequest{Key: key, Session: session}, g.requests.Delete,
		forwarding.Member.Delete)
	if err != nil {
		return nil, err
	}
	return changeResult{Key: key, Revision: done.GetRevision(), Found: &done.Found}, nil
}

// A page is the response to GET /v1/keys. If More is true, the client gets the next page by passing the last key as
// ?after=.
type page struct {
	Items    []kvjson.Item `json:"items"`
	Revision uint64        `json:"revision"`
	More     bool          `json:"more"`
	// Unapplied is how many log entries a stale read does not reflect because there is no leader. Acknowledged writes
	// may be among them.
	Unapplied uint64 `json:"unapplied,omitempty"`
}

// list serves GET /v1/keys, which returns one page of keys.
func (g *Gateway) list(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	request := &api.RangeRequest{Prefix: query.Get("prefix"), After: query.Get("after"), KeysOnly: isOn(query["keys"])}
	if limit := query.Get("limit"); limit != "" {
		items, err := strconv.ParseUint(limit, 10, 32)
		if err != nil || items == 0 {
			return apierror.New(protocol.BadRequest, fmt.Sprintf("limit is %q, but must be a number above 0", limit))
		}
		request.Limit = uint32(items)
	}
	var err error
	request.Freshness, request.StalenessMaxMs, err = freshnessOf(r)
	if err != nil {
		return err
	}
	answer, err := forwarding.Serve(ctx, g.forwarder, request, g.requests.Range, forwarding.Member.Range)
	if err != nil {
		return err
	}
	charged, err := g.budget.ChargeResult(answer)
	if err != nil {
		return err
	}
	defer g.budget.Release(charged)
	empty := page{
		Items: []kvjson.Item{}, Revision: answer.GetRevision(), More: answer.GetMore(),
		Unapplied: g.unapplied(ctx, request.GetFreshness()),
	}
	respondItems(w, func(out *itemWriter) { out.addPage(empty, answer.GetItems(), !request.GetKeysOnly()) })
	return nil
}

// unapplied returns how many entries of this server's log a stale read does not reflect because the server has no
// leader, and so can't know whether they are committed. It returns 0 for other reads, and if there is a leader.
func (g *Gateway) unapplied(ctx context.Context, freshness api.Freshness) uint64 {
	if freshness != api.Freshness_STALE {
		return 0
	}
	status, err := g.server.Status(ctx)
	if err != nil || status.Leader.ID != 0 {
		return 0
	}
	return uint64(status.Last - min(status.Last, status.Applied))
}
