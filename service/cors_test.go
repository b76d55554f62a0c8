package service

import (
	"net/http"
	"net/http/httptest"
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
		if h := w.Header(); preflight != c.answeredAsPreflight || (refusal == nil) != c.mayPOST || preflight != (h.Get("Access-Control-Allow-Methods") == "POST") ||
			h.Get("Access-Control-Allow-Origin") != c.allowed || h.Get("Access-Control-Allow-Credentials") != c.credentials {
			t.Errorf("%+v: preflight %v, refusal %v, headers %v", c, preflight, refusal, h)
		}
	}
}
