package httpapi_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/httpapi"
)

func TestARequestWithAnInvalidParameterIsRefusedAndChangesNothing(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		var exchanges []fixtures.Exchange
		for request, want := range map[string]string{
			"PUT /v1/keys/a?revision=0;cluster=1":        "can't be parsed",
			"PUT /v1/keys/a?revision=0%":                 "can't be parsed",
			"GET /v1/keys?after=a;":                      "can't be parsed",
			"GET /v1/watch?prefix=a&prefix=b":            "prefix has several values",
			"GET /v1/keys/a?stale&stale=1s":              "stale has several values",
			"PUT /v1/keys/a?sequence=1&sequence=2":       "sequence has several values",
			"PUT /v1/keys/a?Revision=0":                  "unknown parameter",
			"PUT /v1/keys/a?match=1":                     "takes only revision, ttl, session, sequence, cluster",
			"GET /v1/keys/a?revision=1":                  "only the latest revision",
			"GET /v1/list?key=a":                         "unknown parameter",
			"GET /v1/list?keys":                          "unknown parameter",
			"GET /v1/keys?prefix=a&exact":                "unknown parameter",
			"POST /v1/sessions?ttl=5":                    "unknown parameter",
			"GET /v1/list?exact=a":                       "must be true, false",
			"GET /v1/list?prefix=a&exact=no":             "must be true, false",
			"GET /v1/keys/a?raw=null":                    "must be true, false",
			"PUT /v1/keys/a?rev=1":                       "unknown parameter",
			"PUT /v1/keys/a??revision=1":                 "unknown parameter",
			"PUT /v1/keys/a?revision%3D1":                "unknown parameter",
			"PUT /v1/keys/a?revision=0&lease=30":         "lets keys expire",
			"DELETE /v1/keys/a?prefix":                   "concerns one key",
			"PUT /v1/keys/a\nContent-Range: bytes 1-1/2": "send the whole value",
			"PUT /v1/keys/a?session=1":                   "both must be numbers",
			"DELETE /v1/keys/a?sequence=1":               "both must be numbers",
			"PUT /v1/keys/a?revision=":                   "is not a revision",
			"PUT /v1/keys/a\nIf-Match: \"\"":             "is not a revision",
			"PUT /v1/keys/a\nIf-None-Match: ":            "can only be *",
			"PUT /v1/keys/a?revision=3&revision=0":       "several values",
			"PUT /v1/keys/a?revision=3\nIf-Match: 2":     "both demanded",
			"DELETE /v1/keys/a?revision=3":               "needs /v1/transact",
			"DELETE /v1/keys/a\nIf-None-Match: *":        "nothing was deleted",
			"GET /v1/keys/a?stale=never":                 "must be a time",
			"GET /v1/keys/a?stale=999us":                 "must be a time",
			"GET /v1/keys?stale=24h1ms":                  "must be a time",
			"GET /v1/keys?limit=0":                       "must be a number above 0",
			"GET /v1/keys?limit=4294967296":              "must be a number above 0",
			"GET /v1/watch?after=-1":                     "must be a revision",
			"GET /v1/watch?revision=1":                   "?after=REVISION",
			"GET /v1/watch?after=&revision=1":            "?after=REVISION",
			"GET /v1/watch?startRevision=1":              "?after=REVISION",
			"GET /v1/watch?wait=true&waitIndex=1":        "?after=REVISION",
			"GET /v1/watch?prefix=a&After=1":             "?after=REVISION",
		} {
			exchanges = append(exchanges, fixtures.Exchange{request, "", 400, "BAD_REQUEST|" + want})
		}
		fixtures.ExpectExchanges(c, 1, append(exchanges, []fixtures.Exchange{
			{"PUT /v1/keys/a", strings.Repeat("x", protocol.ValueBytesMax+1), 413, "VALUE_TOO_LONG|the body is longer than 1048576 bytes"},
			{"GET /v1/list?exact", "", 400, "BAD_KEY|?prefix=KEY"},
			{"GET /v1/list\nContent-Type: application/x-www-form-urlencoded", "prefix=a", 400, "BAD_REQUEST|give curl -G"},
			{"GET /v1/watch\nContent-Type: application/x-www-form-urlencoded", "after=1", 400, "BAD_REQUEST|give curl -G"},
			{"GET /health?serializable=true", "", 200, "SERVING"},
			{"GET /v1/keys", "", 200, `{"items":[],"revision":0,"more":false}`},
			{"GET /v1/keys?prefix=a&prefix=a", "", 200, `"items"`},
			{"GET /v1/keys?stale=1ms", "", 200, `"items"`},
			{"GET /v1/keys?stale=24h", "", 200, `"items"`},
		}...))
	})
}

func TestNoResponseCanBeLoadedAsAScript(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		fixtures.PutKeys(c.T, c.Services[1], "a")
		for _, target := range []string{"/v1/keys/a?raw", "/v1/keys/a", "/v1/list", "/v1/keys/missing", "/unknown"} {
			response := httptest.NewRecorder()
			c.Services[1].Handler().ServeHTTP(response, httptest.NewRequestWithContext(c.Ctx, http.MethodGet, target, nil))
			if got := response.Header().Get("X-Content-Type-Options"); got != "nosniff" {
				c.Errorf("%s: got %q, want nosniff", target, got)
			}
		}
	})
}

func TestADeleteWithAConditionInItsBodyIsRefused(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{
			{"PUT /v1/keys/a", "x", 200, `"revision":1`},
			{"DELETE /v1/keys/a", "revision=7", 400, "BAD_REQUEST|nothing was deleted"},
			{"DELETE /v1/keys/a", "session=1&sequence=2", 400, "BAD_REQUEST|nothing was deleted"},
			{"DELETE /v1/keys/a", "&tags[]=x&revision=7", 400, "BAD_REQUEST|nothing was deleted"},
			{"DELETE /v1/keys/a", "cluster=1", 400, "BAD_REQUEST|nothing was deleted"},
			{
				"DELETE /v1/keys/a", "--b\r\nContent-Disposition: form-data; name=\"revision\"\r\n\r\n7\r\n--b--", 400,
				"BAD_REQUEST|nothing was deleted",
			},
			{"DELETE /v1/keys/a", `{"key":"a","value":"/?x=1&revision=3","revision":1}`, 200, `"found":true`},
			{"DELETE /v1/keys/a", `{"key":"a","value":"` + strings.Repeat("x", 1<<20) + `"}`, 200, `"found":false`},
			{"DELETE /v1/keys/a\nContent-Range: bytes 0-0/2", "x", 200, `"found":false`},
		})
		request, response := httptest.NewRequestWithContext(c.Ctx, http.MethodDelete, "/v1/keys/a", nil), httptest.NewRecorder()
		request.Body = nil // as from http.NewRequest
		if c.Services[1].Handler().ServeHTTP(response, request); response.Code != http.StatusOK {
			t.Errorf("without a body: %d %s", response.Code, response.Body)
		}
	})
}

func TestABodyThatAnotherHandlerHasReadIsNotStored(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		for name, read := range map[string]func(*http.Request){
			"as a form":         func(r *http.Request) { r.FormValue("token") },
			"as a chunked form": func(r *http.Request) { r.ContentLength = -1; r.FormValue("token") },
			"in part":           func(r *http.Request) { _, _ = r.Body.Read(make([]byte, 1)) },
		} {
			request, response := httptest.NewRequestWithContext(c.Ctx, http.MethodPut, "/v1/keys/a",
				strings.NewReader("Ada")), httptest.NewRecorder()
			request.Header.Set("Content-Type", "application/x-www-form-urlencoded") // curl's default
			read(request)
			if c.Services[1].Handler().ServeHTTP(response, request); !strings.Contains(response.Body.String(), "has read the body") {
				t.Errorf("%s: %d %s", name, response.Code, response.Body)
			}
		}
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{{"GET /v1/keys/a", "", 404, "NOT_FOUND"}})
	})
}

func TestTheParametersOfAReadChooseHowFreshItMustBe(t *testing.T) {
	for query, want := range map[string]string{
		"": "LINEARIZABLE 0", "lease": "LEASE 0", "lease=false": "LINEARIZABLE 0", "stale": "STALE 0", "stale=5s": "STALE 5000",
		"stale=false": "LINEARIZABLE 0", "stale=True": "STALE 0",
	} {
		freshness, staleMs, err := httpapi.FreshnessOf(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/?"+query, nil))
		if got := fmt.Sprint(freshness, " ", staleMs); got != want || err != nil {
			t.Errorf("%q: got %s and %v, want %s", query, got, err, want)
		}
	}
}

func TestASwitchOfAReadIsOffOnlyIfItsValueMeansFalse(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		fixtures.PutKeys(c.T, c.Services[1], "a", "ab")
		bodyOf := func(target string) string {
			_, body := fixtures.ServeHTTP(c.T, c.Services[1], http.MethodGet, target, "")
			return body
		}
		for target, name := range map[string]string{"/v1/list?prefix=a&": "exact", "/v1/keys?": "keys", "/v1/keys/a?": "raw"} {
			off := bodyOf(target)
			on := bodyOf(target + name)
			for value, want := range map[string]string{"false": off, "False": off, "0": off, "": on, "1": on, "true": on} {
				if got := bodyOf(target + name + "=" + value); got != want || on == off {
					c.Errorf("%s%s=%s: got %q, want %q", target, name, value, got, want)
				}
			}
		}
	})
}
