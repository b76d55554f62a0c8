package service

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
)

// An httpExchange is a request to the gateway, and what its response must be.
type httpExchange struct {
	request string // the method and the target, and then a line for each header
	body    string
	status  int
	want    string // texts in the response's headers and body, with a bar between them; ! before one that it must lack
}

// expectExchanges sends requests to a service's gateway, in their order.
func expectExchanges(c *VirtualCluster, id raft.ID, exchanges []httpExchange) {
	c.Helper()
	for _, e := range exchanges {
		lines := strings.Split(e.request, "\n")
		method, target, _ := strings.Cut(lines[0], " ")
		ctx, cancel := context.WithTimeout(c.Ctx, 2*gatewayTimeout)
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(e.body))
		for _, header := range lines[1:] {
			name, value, _ := strings.Cut(header, ": ")
			r.Header.Add(name, value)
		}
		c.Services[id].Handler().ServeHTTP(w, r)
		cancel()
		var response strings.Builder
		w.Header().Write(&response)
		got := strings.ReplaceAll(response.String(), "\r", "") + "\n" + w.Body.String()
		matches := w.Code == e.status && r.Method == method && strings.Count(w.Body.String(), "\n") <= 1
		for want := range strings.SplitSeq(e.want, "|") {
			text, lacks := strings.CutPrefix(want, "!")
			matches = matches && strings.Contains(got, text) != lacks
		}
		if !matches {
			c.Errorf("%s: got %d to a %s, want %d and %q\n%.600s", e.request, w.Code, r.Method, e.status, e.want, got)
		}
	}
}

func TestEachPathOfTheGatewayServesOnlyItsOwnMethods(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		var exchanges []httpExchange
		for path, allowed := range map[string]string{
			"/v1/keys/a": "GET, HEAD, PUT, DELETE", "/v1/keys": "GET, HEAD", "/health": "GET, HEAD", "/v1/watch": "GET",
			"/v1/sessions": "POST", "/v1/apply": "POST", "/v1/query": "POST", "/nowhere": "",
		} {
			for _, method := range []string{"GET", "HEAD", "PUT", "DELETE", "POST", "OPTIONS"} {
				request := method + " " + path
				if allowed == "" {
					exchanges = append(exchanges, httpExchange{request, "", 404, "!Allow|" + request + " is not served: the paths are /v1/keys/KEY"})
				} else if !strings.Contains(allowed, method) {
					exchanges = append(exchanges, httpExchange{request, "", 405, "Allow: " + allowed + "\n|WRONG_METHOD|" + request + " is not served"})
				}
			}
		}
		expectExchanges(c, 1, exchanges)
	})
}

func TestAWrongPathCanBeToldFromAMissingKey(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		expectExchanges(c, 1, []httpExchange{
			{"GET /v1/keys/a", "", 404, `NOT_FOUND|!"path"`},
			{"GET //v1/keys/a", "", 404, `NOT_FOUND|"metadata":{"path":"//v1/keys/a"}`},
			{"GET /v1/key/%FF", "", 404, `NOT_FOUND|"metadata":{"path":"/v1/key/%FF"}`},
		})
	})
}

func TestTheGatewayChecksTheClusterAndTheOriginOfARequest(t *testing.T) {
	WithCluster(t, 1, func(_ raft.ID, c *Config) { c.Origins = []string{"https://app.example"} }, func(c *VirtualCluster) {
		expectExchanges(c, 1, []httpExchange{
			{"GET /health", "", 200, "Cache-Control: no-store|Content-Type: application/json|Driftless-Cluster: 0000000000000007|" + `{"status":"SERVING"}`},
			{"HEAD /health?cluster=7", "", 200, "SERVING"},
			{"PUT /v1/keys/a?cluster=f", "", 421, `!Retry-After|{"error":{"code":"FailedPrecondition","reason":"WRONG_CLUSTER","message":"this server belongs to cluster 0000000000000007`},
			{"PUT /v1/keys/a\nDriftless-Cluster: 000000000000000f", "", 421, "WRONG_CLUSTER"},
			{"PUT /v1/keys/a?cluster=7\nDriftless-Cluster: f", "", 400, "both demanded"},
			{"GET /health?cluster=7\nDriftless-Cluster: 0000000000000007", "", 200, "SERVING"},
			{"GET /health?cluster=0", "", 400, "must be a hexadecimal number"},
			{"GET /health?cluster=10000000000000000", "", 400, "must be a hexadecimal number"},
			{"OPTIONS /v1/keys/a\nOrigin: https://app.example\nAccess-Control-Request-Method: PUT", "", 204, "!error"},
			{"POST /v1/sessions\nOrigin: https://other.example", "", 400, "add it to the setting origins"},
			{"POST /v1/sessions\nOrigin: https://app.example", "", 200, `{"session":`},
			{"PUT /v1/keys/a\nOrigin: https://other.example", "", 200, `!Access-Control|"revision":1`}, // a browser has asked before
		})
		c.Kill(1)
		expectExchanges(c, 1, []httpExchange{{"GET /v1/keys/a", "", 503, `Driftless-Cluster: 0000000000000007|Retry-After: 1|STOPPED|"retryAfterMs":50`}})
	})
}

func TestEachRouteOfAServerWithoutAClusterSaysSo(t *testing.T) {
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		c.Start()
		exchanges := []httpExchange{{"GET /health", "", 503, "NO_LEADER"}}
		for _, request := range []string{
			"GET /v1/keys/a", "PUT /v1/keys/", "PUT /v1/keys/a?revision=1", "DELETE /v1/keys/a", "GET /v1/keys", "GET /v1/watch", "POST /v1/sessions", "GET /health?cluster=7",
		} {
			exchanges = append(exchanges, httpExchange{request, "", 503, "NO_CLUSTER|!Driftless-Cluster"})
		}
		expectExchanges(c, 1, exchanges)
		c.Services[1].cluster.host.awaitsVoters.Store(true)
		expectExchanges(c, 1, []httpExchange{{"GET /v1/keys/a", "", 503, "NO_LEADER|is joining its cluster"}})
		c.Kill(1)
		expectExchanges(c, 1, []httpExchange{{"GET /v1/keys/a", "", 503, "STOPPED"}})
	})
}

// A leaderOfFirstRelease opens sessions with unencoded numbers.
type leaderOfFirstRelease struct {
	api.UnimplementedKeyValueServer
}

func (leaderOfFirstRelease) OpenSession(context.Context, *api.OpenSessionRequest) (*api.OpenSessionResponse, error) {
	return &api.OpenSessionResponse{Id: 5}, nil
}

func TestNoSessionIsOpenedOverHTTPUntilTheUpgradeIsFinal(t *testing.T) {
	WithCluster(t, 2, nil, func(c *VirtualCluster) {
		old := grpc.NewServer()
		defer old.Stop()
		api.RegisterKeyValueServer(old, leaderOfFirstRelease{})
		go old.Serve(c.Network.Listen(memhosts.Address(c.Leader())))
		expectExchanges(c, c.Follower(), []httpExchange{{"POST /v1/sessions", "", 409, "NOT_UPGRADED|finalize-upgrade"}})
	})
}

func TestAForeignHostIsRefusedOnALoopbackPortWithoutTLS(t *testing.T) {
	served := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "served") })
	for _, c := range []struct {
		config Config
		status int
	}{{Config{}, 403}, {Config{Hosts: []string{"example.com"}}, 200}, {Config{TLS: &tls.Config{}}, 200}} {
		w := httptest.NewRecorder()
		withHostCheck(served, &c.config, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil))
		if w.Code != c.status || strings.Contains(w.Body.String(), "served") != (c.status == 200) {
			t.Errorf("%v, with TLS %v: got %d %s", c.config.Hosts, c.config.TLS != nil, w.Code, w.Body)
		}
	}
}
