package httpapi

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"
)

func TestOnlyPagesOfListedOriginsMayUseTheGateway(t *testing.T) {
	const page = "https://app.example"
	for _, c := range []struct {
		listed                       allowedOrigins
		method, origin               string
		allowed, credentials         string
		answeredAsPreflight, mayPOST bool
	}{
		{nil, "POST", "", "", "", false, true}, // not a browser
		{nil, "POST", page, "", "", false, false},
		{nil, "POST", "http://example.com", "", "", false, true}, // the server's own origin
		{nil, "OPTIONS", page, "", "", false, true},
		{allowedOrigins{page}, "POST", page, page, "true", false, true},
		{allowedOrigins{page}, "POST", page + ".evil.example", "", "", false, false},
		{allowedOrigins{page}, "OPTIONS", page, page, "true", true, true},
		{allowedOrigins{"*"}, "OPTIONS", page, page, "", true, true},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), c.method, "/v1/apply", nil)
		r.Header.Set("Origin", c.origin)
		r.Header.Set("Access-Control-Request-Method", http.MethodPost)
		preflight, refusal := c.listed.answerPreflight(w, r), c.listed.checkPost(r)
		if h := w.Header(); preflight != c.answeredAsPreflight || (refusal == nil) != c.mayPOST ||
			preflight != (h.Get("Access-Control-Allow-Methods") == "POST") ||
			h.Get("Access-Control-Allow-Origin") != c.allowed || h.Get("Access-Control-Allow-Credentials") != c.credentials {
			t.Errorf("%+v: preflight %v, refusal %v, headers %v", c, preflight, refusal, h)
		}
	}
}

func TestAPreflightGetsTheMethodsAndHeadersThatAPageMayUse(t *testing.T) {
	const page = "https://app.example"
	readable := http.Header{
		"Vary": {"Origin"}, "Access-Control-Allow-Origin": {page},
		"Access-Control-Expose-Headers": {"ETag, Retry-After, Driftless-Cluster, Driftless-Unapplied"},
	}
	preflight := http.Header{
		"Access-Control-Allow-Methods": {"GET, HEAD, PUT, DELETE"}, "Access-Control-Max-Age": {"600"},
		"Access-Control-Allow-Headers": {"Content-Type, If-Match, If-None-Match, Driftless-Cluster, traceparent, tracestate"},
	}
	maps.Copy(preflight, readable)
	for _, c := range []struct {
		origin, requested string
		status            int
		want              http.Header
	}{
		{page, http.MethodPut, http.StatusNoContent, preflight},
		{page, "", http.StatusOK, readable},
		{"", http.MethodPut, http.StatusOK, http.Header{}},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodOptions, "/v1/keys/a", nil)
		r.Header.Set("Origin", c.origin)
		r.Header.Set("Access-Control-Request-Method", c.requested)
		answered := allowedOrigins{"*"}.answerPreflight(w, r)
		if answered != (c.status == http.StatusNoContent) || w.Code != c.status || !reflect.DeepEqual(w.Header(), c.want) {
			t.Errorf("%q asks for %q: answered %v with %d and %v", c.origin, c.requested, answered, w.Code, w.Header())
		}
	}
}
