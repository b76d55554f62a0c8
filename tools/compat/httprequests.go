package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// A request is what curl would send to a server.
type request struct {
	method, path string
	body         string
	header       string // as in curl's -H
	lines        int    // of an answer that never ends
	plain        bool   // the answer is for people: only the status and the kind are compared
}

// storeRequests are those of docs/reference/api.md.
var storeRequests = []request{
	{method: "PUT", path: "/v1/keys/http/name", body: "Ada"},
	{method: "GET", path: "/v1/keys/http/name"},
	{method: "GET", path: "/v1/keys/http/name?raw"},
	{method: "GET", path: "/v1/keys/http/name?lease"},
	{method: "GET", path: "/v1/keys/http/name?stale=10s"},
	{method: "GET", path: "/v1/keys/http/name?stale=soon"},
	{method: "GET", path: "/v1/keys/http/missing"},
	{method: "PUT", path: "/v1/keys/http/name?revision=1", body: "Grace"},
	{method: "PUT", path: "/v1/keys/http/name?revision=", body: "Grace"},
	{method: "PUT", path: "/v1/keys/http/name", body: "Grace", header: `If-Match: "1"`},
	{method: "PUT", path: "/v1/keys/http/name", body: "Grace", header: "If-None-Match: *"},
	{method: "PUT", path: "/v1/keys/http/bytes", body: "\xff\x00", header: "If-None-Match: *"},
	{method: "GET", path: "/v1/keys/http/bytes"},
	{method: "GET", path: "/v1/keys?prefix=http/&limit=1"},
	{method: "GET", path: "/v1/keys?prefix=http/&after=http/bytes&keys"},
	{method: "GET", path: "/v1/keys?limit=0"},
	{method: "DELETE", path: "/v1/keys/http/bytes?revision=1"},
	{method: "DELETE", path: "/v1/keys/http/bytes"},
	{method: "DELETE", path: "/v1/keys/http/bytes"},
	{method: "PUT", path: "/v1/keys/" + strings.Repeat("k", 1025), body: "1"},
	{method: "PUT", path: "/v1/keys/http/long", body: strings.Repeat("v", 1<<20+1)},
	{method: "GET", path: "/v1/watch?prefix=http/&after=0", lines: 3},
	{method: "GET", path: "/v1/watch?after=soon"},
	{method: "GET", path: "/health"},
	{method: "POST", path: "/v1/nowhere"}, // not a wrong method: 0.6.0 answered that with 404 too, against RFC 9110
}

// adminRequests are those of docs/operate/monitoring.md.
var adminRequests = []request{
	{method: "GET", path: "/", plain: true},
	{method: "GET", path: "/livez", plain: true},
	{method: "GET", path: "/startupz", plain: true},
	{method: "GET", path: "/readyz", plain: true},
	{method: "GET", path: "/console/", plain: true},
	{method: "GET", path: "/debug/pprof/", plain: true},
	{method: "GET", path: "/debug/pprof/cmdline", plain: true},
	{method: "GET", path: "/debug/flight-recorder", plain: true},
	{method: "GET", path: "/log/level", plain: true},
	{method: "PUT", path: "/log/level", body: "debug", plain: true},
	{method: "PUT", path: "/log/level", body: "loud", plain: true},
	{method: "GET", path: "/metrics", plain: true},
}

// send sends requests to an address and returns their outcomes.
func send(ctx context.Context, address string, requests []request) ([]*outcome, error) {
	var outcomes []*outcome
	for i := range requests {
		o, err := requests[i].send(ctx, address)
		if err != nil {
			return nil, err
		}
		outcomes = append(outcomes, o)
	}
	return outcomes, nil
}

func (r *request) send(ctx context.Context, address string) (*outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	asked, err := http.NewRequestWithContext(ctx, r.method, "http://"+address+r.path, strings.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	if r.body != "" {
		asked.Header.Set("Content-Type", "application/x-www-form-urlencoded") // as curl's -d does
	}
	if name, value, given := strings.Cut(r.header, ": "); given {
		asked.Header.Set(name, value)
	}
	answer, err := http.DefaultClient.Do(asked)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close() //nolint:errcheck // it was read
	o := &outcome{name: fmt.Sprintf("%s %.60s", r.method, r.path), code: answer.StatusCode, headers: map[string]string{}}
	for _, name := range []string{"Content-Type", "ETag", "Retry-After"} {
		if value := answer.Header.Get(name); value != "" {
			o.headers[name] = value
		}
	}
	text, err := read(answer.Body, r.lines)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", o.name, err)
	case r.path == "/metrics":
		o.answers = []any{metrics(text)}
	case r.plain:
	case o.headers["Content-Type"] == "application/octet-stream":
		o.text = string(text)
	default:
		if o.answers, err = decode(text); err != nil {
			o.stderr = err.Error()
		}
	}
	return o, nil
}

// read reads an answer, or so many lines of it.
func read(from io.Reader, lines int) ([]byte, error) {
	if lines == 0 {
		return io.ReadAll(from)
	}
	var text []byte
	in := bufio.NewReader(from)
	for range lines {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return nil, err
		}
		text = append(text, line...)
	}
	return text, nil
}

// metrics are the names of metrics, each with its type and its labels. Dashboards rely on these.
// Those of the Go runtime are Go's.
func metrics(text []byte) map[string]any {
	found := map[string]any{}
	for line := range bytes.Lines(text) {
		words := strings.Fields(string(line))
		switch {
		case len(words) > 2 && strings.HasPrefix(words[2], "go_") || len(words) > 0 && strings.HasPrefix(words[0], "go_"):
		case len(words) == 4 && words[0] == "#" && words[1] == "TYPE":
			found[words[2]] = map[string]any{"type": words[3]}
		case len(words) > 1 && words[0] != "#":
			name, labels, _ := strings.Cut(words[0], "{")
			for label := range strings.SplitSeq(strings.TrimSuffix(labels, "}"), ",") {
				label, _, _ = strings.Cut(label, "=")
				if label != "" {
					found[name+"{"+label+"}"] = true
				}
			}
		}
	}
	return found
}
