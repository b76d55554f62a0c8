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
	"time"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// An httpTransport sends requests to the HTTP endpoints of docs/reference/api.md.
type httpTransport struct{ *host }

// An httpError is the error object in a server's JSON response.
type httpError struct {
	Reason, Message string
	Metadata        map[string]string
}

// Error implements error.
func (e *httpError) Error() string { return e.Reason + ": " + e.Message }

// An httpAnswer has the fields that the workload reads from a JSON response, or from one line of a watch or list stream.
type httpAnswer struct {
	Key, Value, TTL                string
	Base64                         []byte
	Revision, Session              uint64
	Found, More, Deleted, Progress bool
	Items                          []httpAnswer
	Error                          *httpError
}

func (a *httpAnswer) item() model.Item {
	ttl, _ := time.ParseDuration(a.TTL) // A missing TTL is parsed as 0.
	return model.Item{Key: a.Key, Value: model.Fingerprint(append(a.Base64, a.Value...)), Revision: a.Revision, TTL: ttl}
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

// roundTrip sends a request, and returns the body and the cluster ID of a successful response.
func (t httpTransport) roundTrip(ctx context.Context, sent *http.Request) (body []byte, cluster uint64, err error) {
	response, err := t.http.Do(sent.WithContext(ctx))
	if err != nil {
		return nil, 0, err
	}
	defer response.Body.Close() //nolint:errcheck // Closing a response body can't lose data.
	if body, err = io.ReadAll(response.Body); err != nil || response.StatusCode == http.StatusOK {
		cluster, _ = strconv.ParseUint(response.Header.Get("Driftless-Cluster"), 16, 64) // A missing header is parsed as 0.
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

func (t httpTransport) encodeRead(to destination, r *request) *http.Request {
	query := url.Values{}
	switch {
	case r.Staleness == model.AnyAge:
		query.Set("stale", "")
	case r.Staleness > 0:
		query.Set("stale", r.Staleness.String())
	case r.lease:
		query.Set("lease", "")
	}
	if t.custom() {
		return t.newRequest(to, http.MethodPost, "/v1/query", query, t.encode(r))
	}
	if r.Range.Key != "" {
		return t.newRequest(to, http.MethodGet, "/v1/keys/"+r.Range.Key, query, nil)
	}
	if query.Set("prefix", r.Range.Prefix); r.pageItems > 0 {
		r.Range = model.Range{Prefix: r.Range.Prefix} // /v1/list takes no other range options, so the model must not expect them.
		return t.newRequest(to, http.MethodGet, "/v1/list", query, nil)
	}
	if query.Set("after", r.Range.After); r.Range.Limit > 0 {
		query.Set("limit", fmt.Sprint(r.Range.Limit))
	}
	if r.Range.KeysOnly {
		query.Set("keys", "")
	}
	return t.newRequest(to, http.MethodGet, "/v1/keys", query, nil)
}

func (t httpTransport) encodeWrite(to destination, r *request) *http.Request {
	query, c := url.Values{}, r.Command
	switch {
	case t.custom():
		return t.newRequest(to, http.MethodPost, "/v1/apply", query, t.encode(r))
	case c.Kind == model.Transact:
		return t.newRequest(to, http.MethodPost, "/v1/transact", query, r.transactionJSON())
	case c.Kind == model.Renew:
		return t.newRequest(to, http.MethodPost, "/v1/renew", query, world.Must(json.Marshal(conditionJSON(c.If[0]))))
	case c.Kind == model.Delete:
		return t.newRequest(to, http.MethodDelete, "/v1/keys/"+c.Then[0].Key, query, nil)
	case c.Kind == model.Swap && rand.N(2) == 0:
		query.Set("revision", fmt.Sprint(c.If[0].Revision))
	}
	sent := t.newRequest(to, http.MethodPut, "/v1/keys/"+c.Then[0].Key, query, r.values[0])
	switch {
	case c.Kind == model.Put || query.Has("revision"):
	case c.If[0].Revision == 0:
		sent.Header.Set("If-None-Match", "*")
	default:
		sent.Header.Set("If-Match", fmt.Sprintf(`"%d"`, c.If[0].Revision))
	}
	return sent
}

func conditionJSON(c model.Condition) map[string]any {
	return map[string]any{"key": c.Key, "revision": c.Revision}
}

func (r *request) transactionJSON() []byte {
	body := map[string][]any{}
	for _, one := range r.Command.If {
		body["if"] = append(body["if"], conditionJSON(one))
	}
	for i, one := range r.Command.Then {
		change := map[string]any{"key": one.Key}
		switch {
		case one.Delete:
			change["delete"] = true
		case utf8.Valid(r.values[i]):
			change["value"] = string(r.values[i])
		default:
			change["base64"] = r.values[i]
		}
		if one.TTL == model.Forever {
			change["ttl"] = "forever"
		} else if one.TTL > 0 {
			change["ttl"] = one.TTL.String()
		}
		body["then"] = append(body["then"], change)
	}
	return world.Must(json.Marshal(body))
}

func (t httpTransport) send(ctx context.Context, to destination, r *request) error {
	encode := t.encodeRead
	if r.writes() {
		encode = t.encodeWrite
	}
	body, cluster, err := t.roundTrip(ctx, encode(to, r))
	refusal, refused := errors.AsType[*httpError](err)
	switch {
	case refused && refusal.Reason == protocol.NotFound && r.Range.Key != "":
	case refused && refusal.Reason == protocol.Mismatch:
		number := refusal.Metadata["revision"] + refusal.Metadata["condition"]
		r.answerWrite(false, world.Must(strconv.ParseUint(number, 10, 64)))
	case err != nil:
		return err
	case t.custom():
		t.decode(r, body)
	default:
		return r.decodeJSON(json.NewDecoder(bytes.NewReader(body)), cluster)
	}
	return nil
}

// decodeJSON stores a JSON response in the request. For a streamed list, it reads all lines up to the closing line.
func (r *request) decodeJSON(lines *json.Decoder, cluster uint64) error {
	var answer httpAnswer
	switch err := lines.Decode(&answer); {
	case err != nil:
		return err
	case answer.Error != nil:
		return answer.Error
	case r.writes():
		r.answerWrite(answer.Found || r.kind() != model.Delete, answer.Revision)
	case answer.Key == "":
		r.beginPage(answer.Revision, cluster, answer.More)
		for _, one := range answer.Items {
			r.Page.Items = append(r.Page.Items, one.item())
		}
	default:
		if r.Page.Items = append(r.Page.Items, answer.item()); r.pageItems > 0 {
			return r.decodeJSON(lines, cluster)
		}
	}
	return nil
}
