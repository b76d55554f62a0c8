package soak

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
)

// Within these times a server responds to each call, even if the cluster is unavailable, and then with a reason. For
// HTTP clients, the server retries until it has heard from no leader for five seconds.
const (
	callTimeout    = 5 * time.Second
	gatewayTimeout = 8 * time.Second
)

// A call is one kind of request to a server.
type call struct {
	name    string
	changes bool
	within  time.Duration
	send    func(ctx context.Context) (reason string, err error)
}

// callsTo returns all kinds of calls to a server. They make a write, or read its key.
func (r *run) callsTo(n *node, w write) []call {
	server := r.keyValue(n)
	withReason := func(_ any, err error) (string, error) {
		reason, _ := errorinfo.Reason(err)
		return reason, err
	}
	get := func(freshness api.Freshness) func(context.Context) (string, error) {
		return func(ctx context.Context) (string, error) {
			return withReason(server.Get(ctx, &api.GetRequest{Key: w.key, Freshness: freshness}))
		}
	}
	overHTTP := func(method string) func(context.Context) (string, error) {
		return func(ctx context.Context) (string, error) { return r.connection().overHTTP(ctx, method, n, w) }
	}
	return []call{
		{"a put over gRPC", true, callTimeout, func(ctx context.Context) (string, error) {
			return withReason(server.Put(ctx, &api.PutRequest{Key: w.key, Value: []byte(w.value)}))
		}},
		{"a get over gRPC", false, callTimeout, get(api.Freshness_LINEARIZABLE)},
		{"a stale get over gRPC", false, callTimeout, get(api.Freshness_STALE)},
		{"a PUT over HTTP", true, gatewayTimeout, overHTTP(http.MethodPut)},
		{"a GET over HTTP", false, gatewayTimeout, overHTTP(http.MethodGet)},
		{"a put by the Go client with a deadline", true, callTimeout, func(ctx context.Context) (string, error) {
			ctx, cancel := context.WithTimeout(ctx, callTimeout/2)
			defer cancel()
			_, err := r.connection().Put(ctx, w.key, []byte(w.value))
			if _, is := errors.AsType[*client.Error](err); is {
				return reasonOf(err), err
			}
			return "", err
		}},
	}
}

func (c *connection) overHTTP(ctx context.Context, method string, n *node, w write) (reason string, err error) {
	request, err := http.NewRequestWithContext(ctx, method, "https://"+n.ClientAddress+"/v1/keys/"+w.key, strings.NewReader(w.value))
	if err != nil {
		return "", err
	}
	response, err := (&http.Transport{TLSClientConfig: c.security, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close() //nolint:errcheck // It is only read.
	var body struct {
		Error struct{ Reason, Message string }
	}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil || response.StatusCode == http.StatusOK {
		return "", err
	}
	return body.Error.Reason, fmt.Errorf("%s: %s", response.Status, body.Error.Message)
}

// check makes a call, and returns the reason of its error. It is a finding if the call ends late, or fails without a reason.
func (c *call) check(ctx context.Context, server int) (reason string, err error) {
	limited, cancel := context.WithTimeout(ctx, c.within)
	defer cancel()
	reason, err = c.send(limited)
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case limited.Err() != nil:
		return "", finding("silent: %s at server %d had no response within %v: %v", c.name, server, c.within, err)
	case err != nil && reason == "":
		return "", finding("silent: %s at server %d failed without a reason: %v", c.name, server, err)
	}
	return reason, nil
}

// callAll checks all kinds of calls at some servers at the same time, while the cluster is unavailable.
func (r *run) callAll(nodes []*node) {
	e := r.clients.epoch
	w := write{e.prefix + "called", "called"}
	var calling sync.WaitGroup
	defer calling.Wait()
	for _, n := range nodes {
		for _, c := range r.callsTo(n, w) {
			if c.changes {
				e.unsure++
				e.ledger.allowUnknown(w)
			}
			calling.Go(func() {
				reason, err := c.check(r.ctx, n.Number)
				r.clients.failOn(err)
				if reason != "" {
					r.clients.count("call " + reason)
				}
			})
		}
	}
}

// callTwice checks all kinds of calls as an outage begins, and again when the servers may have noticed the outage.
func (r *run) callTwice(nodes []*node) {
	r.callAll(nodes)
	r.linger(6 * electionTimeout)
	r.callAll(nodes)
}
