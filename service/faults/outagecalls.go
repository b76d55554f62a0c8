//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// Within these times a server answers each call, even if the cluster is unavailable: then with a reason. For clients of
// HTTP, the server retries until it has heard from no leader for five seconds.
const (
	callTimeout    = 5 * time.Second
	gatewayTimeout = 8 * time.Second
)

// outageCalls are the results of calls while a cluster was unavailable.
type outageCalls struct {
	Count   int            `json:"count"`
	Longest float64        `json:"longest_seconds"`
	Reasons map[string]int `json:"reasons"` // OK: the call was answered
}

// A call is a request to one server, over gRPC or HTTP. It returns the reason of an error.
type call struct {
	name    string
	changes bool
	within  time.Duration
	do      func(ctx context.Context, e *experiment, p *process, key string) (reason string, err error)
}

var calls = []call{
	{"a put over gRPC", true, callTimeout, func(ctx context.Context, e *experiment, p *process, key string) (string, error) {
		return e.callDirectly(p, func(to api.KeyValueClient) error {
			_, err := to.Put(ctx, &api.PutRequest{Key: key, Value: []byte("asked")})
			return err
		})
	}},
	{"a get over gRPC", false, callTimeout, func(ctx context.Context, e *experiment, p *process, key string) (string, error) {
		return e.callDirectly(p, func(to api.KeyValueClient) error {
			_, err := to.Get(ctx, &api.GetRequest{Key: key})
			return err
		})
	}},
	{"a stale get over gRPC", false, callTimeout, func(ctx context.Context, e *experiment, p *process, key string) (string, error) {
		return e.callDirectly(p, func(to api.KeyValueClient) error {
			_, err := to.Get(ctx, &api.GetRequest{Key: key, Freshness: api.Freshness_STALE})
			return err
		})
	}},
	{"a PUT over HTTP", true, gatewayTimeout, func(ctx context.Context, _ *experiment, p *process, key string) (string, error) {
		return overHTTP(ctx, p, http.MethodPut, key)
	}},
	{"a GET over HTTP", false, gatewayTimeout, func(ctx context.Context, _ *experiment, p *process, key string) (string, error) {
		return overHTTP(ctx, p, http.MethodGet, key)
	}},
	{"a put by the Go client with a deadline", true, callTimeout, func(ctx context.Context, e *experiment, _ *process, key string) (string, error) {
		limited, cancel := context.WithTimeout(ctx, callTimeout/2)
		defer cancel()
		_, err := e.Client.Put(limited, key, []byte("asked"))
		if failure, is := errors.AsType[*client.Error](err); is { // without an answer there is no reason
			return cmp.Or(failure.Reason, "NO_ANSWER"), err
		}
		return "", err
	}},
}

// callDirectly sends a request to one server, without retries.
func (e *experiment) callDirectly(p *process, do func(api.KeyValueClient) error) (reason string, err error) {
	connection, err := e.At(p.ClientAddress)
	if err != nil {
		return "", err
	}
	err = do(api.NewKeyValueClient(connection))
	reason, _ = errorinfo.Reason(err)
	return reason, err
}

func overHTTP(ctx context.Context, p *process, method, key string) (reason string, err error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+p.ClientAddress+"/v1/keys/"+key, bytes.NewReader([]byte("asked")))
	if err != nil {
		return "", err
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close() //nolint:errcheck // it was read
	var response struct {
		Error struct{ Reason, Message string }
	}
	if err := json.NewDecoder(answer.Body).Decode(&response); err != nil {
		return "", err
	}
	if answer.StatusCode != http.StatusOK {
		return response.Error.Reason, fmt.Errorf("status %d: %s", answer.StatusCode, response.Error.Message)
	}
	return "", nil
}

// callAll sends all kinds of calls to some servers at the same time. Each call must end in time, with an answer or a reason. It
// returns how many were refused for the wanted reason.
func (e *experiment) callAll(ctx context.Context, wanted string, of ...*process) (refused int, err error) {
	type outcome struct {
		what, reason string
		within, took time.Duration
		err          error
	}
	outcomes := make([]outcome, len(calls)*len(of))
	var tasks sync.WaitGroup
	for i, p := range of {
		for j := range calls {
			c, key := &calls[j], fmt.Sprintf("%sasked/%d", e.generation.prefix(), p.Number)
			if c.changes {
				e.generation.unsure++
			}
			tasks.Go(func() {
				within, cancel := context.WithTimeout(ctx, 2*c.within)
				defer cancel()
				begun := time.Now()
				reason, err := c.do(within, e, p, key)
				outcomes[i*len(calls)+j] = outcome{fmt.Sprintf("%s at server %d", c.name, p.Number), reason, c.within, time.Since(begun), err}
			})
		}
	}
	tasks.Wait()
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	told := &e.report.Answers
	for _, o := range outcomes {
		switch {
		case o.took > o.within:
			return 0, verdict.FindingError(fmt.Sprintf("silent: %s had no answer within %v: %v", o.what, o.within, o.err))
		case o.err != nil && o.reason == "" && status.Code(o.err) != codes.NotFound:
			return 0, verdict.FindingError(fmt.Sprintf("silent: %s failed without a reason: %v", o.what, o.err))
		}
		if o.reason == wanted {
			refused++
		}
		told.Count++
		told.Longest = max(told.Longest, o.took.Seconds())
		told.Reasons[cmp.Or(o.reason, "OK")]++
	}
	return refused, nil
}
