package workload

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// An httpTransport uses the routes of docs/reference/api.md.
type httpTransport struct{ *host }

// An httpError is a server's refusal.
type httpError struct {
	Reason, Message string
	Metadata        map[string]string
}

// Error implements error.
func (e *httpError) Error() string { return e.Reason + ": " + e.Message }

// An httpAnswer has the fields of all answers in JSON, and of the lines of a watch.
type httpAnswer struct {
	Key, Value                     string
	Revision, Session              uint64
	Found, More, Deleted, Progress bool
	Items                          []httpAnswer
	Error                          *httpError
}

// newRequest returns a request that names the destination's cluster and session.
func (t httpTransport) newRequest(to destination, method, path string, query url.Values, body []byte) *http.Request {
	if to.cluster != 0 {
		query.Set("cluster", fmt.Sprintf("%016x", to.cluster))
	}
	if to.session != nil {
		query.Set("session", fmt.Sprint(to.session.GetId()))
		query.Set("sequence", fmt.Sprint(to.session.GetSequence()))
	}
	address := url.URL{Scheme: "http", Host: to.address, Path: path, RawQuery: query.Encode()}
	if t.tls != nil {
		address.Scheme = "https"
	}
	return world.Must(http.NewRequest(method, address.String(), bytes.NewReader(body)))
}

// roundTrip returns the body of a successful answer, and the cluster that it names.
func (t httpTransport) roundTrip(ctx context.Context, sent *http.Request) (body []byte, cluster uint64, err error) {
	response, err := t.http.Do(sent.WithContext(ctx))
	if err != nil {
		return nil, 0, err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	if body, err = io.ReadAll(response.Body); err != nil || response.StatusCode == http.StatusOK {
		cluster, _ = strconv.ParseUint(response.Header.Get("Driftless-Cluster"), 16, 64) // or 0
		return body, cluster, err
	}
	var answer httpAnswer
	if json.Unmarshal(body, &answer) != nil || answer.Error == nil {
		return nil, 0, errors.New(response.Status)
	}
	return nil, 0, answer.Error
}

func (t httpTransport) openSession(ctx context.Context, to destination) (uint64, error) {
	var answer httpAnswer
	body, _, err := t.roundTrip(ctx, t.newRequest(to, http.MethodPost, "/v1/sessions", url.Values{}, nil))
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	return answer.Session, err
}

func (t httpTransport) encode(to destination, r *request) *http.Request {
	query := url.Values{}
	switch {
	case r.Staleness == history.AnyAge:
		query.Set("stale", "")
	case r.Staleness > 0:
		query.Set("stale", r.Staleness.String())
	case r.lease:
		query.Set("lease", "")
	}
	method := http.MethodPut
	switch kind := r.Input.Kind; {
	case t.custom() && r.writes():
		return t.newRequest(to, http.MethodPost, "/v1/apply", query, r.encode())
	case t.custom():
		return t.newRequest(to, http.MethodPost, "/v1/query", query, r.encode())
	case r.Page != nil:
		query.Set("prefix", r.Page.Prefix)
		query.Set("after", r.Page.After)
		query.Set("limit", fmt.Sprint(r.limit))
		return t.newRequest(to, http.MethodGet, "/v1/keys", query, nil)
	case kind == linearizability.Get:
		method = http.MethodGet
	case kind == linearizability.Delete:
		method = http.MethodDelete
	case kind == linearizability.Swap && rand.N(2) == 0:
		query.Set("revision", fmt.Sprint(r.Input.Expected))
	case kind == linearizability.Swap:
		sent := t.newRequest(to, method, "/v1/keys/"+r.Key, query, r.value)
		if r.Input.Expected == 0 {
			sent.Header.Set("If-None-Match", "*")
		} else {
			sent.Header.Set("If-Match", fmt.Sprintf(`"%d"`, r.Input.Expected))
		}
		return sent
	}
	return t.newRequest(to, method, "/v1/keys/"+r.Key, query, r.value)
}

func (t httpTransport) send(ctx context.Context, to destination, r *request) error {
	body, cluster, err := t.roundTrip(ctx, t.encode(to, r))
	refusal, refused := errors.AsType[*httpError](err)
	switch {
	case refused && refusal.Reason == protocol.NotFound:
		r.answerGet(false, nil, 0)
	case refused && refusal.Reason == protocol.Mismatch:
		r.answerWrite(false, world.Must(strconv.ParseUint(refusal.Metadata["revision"], 10, 64)))
	case err != nil:
		return err
	case t.custom():
		r.decode(body)
	default:
		return r.decodeJSON(body, cluster)
	}
	return nil
}

func (r *request) decodeJSON(body []byte, cluster uint64) error {
	var answer httpAnswer
	switch err := json.Unmarshal(body, &answer); {
	case err != nil:
		return err
	case r.Page != nil:
		r.Page.Revision, r.Page.More, r.Page.Cluster = answer.Revision, answer.More, cluster
		for _, item := range answer.Items {
			r.Page.Add(item.Key, []byte(item.Value), item.Revision)
		}
	case r.writes():
		r.answerWrite(answer.Found || r.Input.Kind != linearizability.Delete, answer.Revision)
	default:
		r.answerGet(true, []byte(answer.Value), answer.Revision)
	}
	return nil
}
