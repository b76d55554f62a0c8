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

// A request is an HTTP request, such as a user would send with curl.
type request struct {
	method, path string
	body         string
	header       string // one header, written as for curl's -H
	lines        int    // how many lines to read from a streaming response; 0 reads the whole response
	plain        bool   // whether the body is meant for people, and therefore not compared
}

// storeRequests are valid and invalid requests to the basic HTTP routes of the client port. [shapeRequests] covers
// further routes.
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
	// This request tests an unknown path. No request tests a wrong method, because release 0.6.0 responds to that with
	// 404 instead of 405.
	{method: "POST", path: "/v1/nowhere"},
}

// adminRequests are requests to the admin port, for its health checks, console, debugging pages, log level and metrics.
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
		asked.Header.Set("Content-Type", "application/x-www-form-urlencoded") // curl's -d sends this type too.
	}
	if name, value, given := strings.Cut(r.header, ": "); given {
		asked.Header.Set(name, value)
	}
	answer, err := http.DefaultClient.Do(asked)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close() //nolint:errcheck // The body is only read, so an error would not matter.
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

// read reads the given number of lines from a response, or the whole response if lines is 0.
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

// metrics returns the names, types and labels in a page of Prometheus metrics, because dashboards rely on those. It
// leaves out the metrics of the Go runtime, which depend on the version of Go.
func metrics(text []byte) map[string]any {
	found := map[string]any{}
	for line := range bytes.Lines(text) {
		words := strings.Fields(string(line))
		switch {
		case len(words) > 2 && strings.HasPrefix(words[2], "go_"), len(words) > 0 && strings.HasPrefix(words[0], "go_"):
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
