package workload

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A mistake makes an HTTP write invalid in a way that, according to the manual, the server must refuse.
type mistake func(*http.Request)

func withQuery(text string) mistake {
	return func(r *http.Request) { r.URL.RawQuery += "&" + text }
}

func withHeader(name, value string) mistake {
	return func(r *http.Request) { r.Header.Set(name, value) }
}

var mistakes = []mistake{
	withQuery("revison=1"),
	withQuery("revision="),
	withQuery("revision=%zz"),
	withQuery("revision=1&revision=2"),
	withQuery("session=1"),
	withQuery("session=1&sequence=1&sequence=2"),
	withQuery("session=4000000000&sequence=1"),
	withQuery("cluster=prod"),
	withHeader("Driftless-Cluster", "1"),
	func(r *http.Request) { // Content-Range asks for a partial write. A DELETE would ignore the header, so it becomes a PATCH.
		r.Header.Set("Content-Range", "bytes 1-2/9")
		if r.Method == http.MethodDelete {
			r.Method = http.MethodPatch
		}
	},
	func(r *http.Request) { // One query parameter gets a second value.
		if r.URL.RawQuery == "" {
			r.URL.RawQuery = "revision=0"
		}
		withQuery(seeded.OneOf(slices.Sorted(maps.Keys(r.URL.Query()))...) + "=4000000000")(r)
	},
	withHeader("If-Match", "newest"),
	withHeader("If-None-Match", `"1"`),
	func(r *http.Request) { r.Method = http.MethodPatch },
	func(r *http.Request) { r.URL.Path = "/v2" + r.URL.Path },
	func(r *http.Request) { r.URL.Path += strings.Repeat("k", protocol.KeyBytesMax) },
	func(r *http.Request) { // A browser's CORS preflight only asks whether the write may be sent.
		r.Header.Set("Origin", seeded.OneOf("https://example.com", "https://example.org"))
		r.Header.Set("Access-Control-Request-Method", r.Method)
		r.Method = http.MethodOptions
	},
}

// sendMistake is a route that makes each write invalid, and sends reads unchanged. It reports the write as refused whatever the
// server responds, so that the model fails the run if the write takes effect.
func (h *host) sendMistake(ctx context.Context, r *request) (model.Outcome, error) {
	cluster, err := h.clusterFor(r)
	if err != nil {
		return model.Refused, err
	}
	t, to := httpTransport{h}, destination{address: h.anyServer(), cluster: cluster}
	if !r.writes() {
		err = t.send(ctx, to, r)
		return outcomeOf(err), err
	}
	if rand.N(2) == 0 {
		session, err := t.openSession(ctx, to)
		if err != nil {
			return model.Refused, err
		}
		to.session = &api.Session{Id: session, Sequence: 1}
	}
	sent := t.encodeWrite(to, r)
	seeded.OneOf(mistakes...)(sent)
	_, _, err = t.roundTrip(ctx, sent)
	return model.Refused, fmt.Errorf("%s %s with %v is invalid: %s", sent.Method, sent.URL, sent.Header, fmt.Sprint(err))
}
