package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hostcheck"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// An httpGateway serves the store, or a custom machine, to clients that speak HTTP and JSON, such as curl. Clients may use any server: a
// follower forwards requests that only the leader can serve.
type httpGateway struct {
	host        *host
	connections *memberConnections
	origins     allowedOrigins
	started     time.Time
	lockWaiters atomic.Int32
}

// gatewayTimeout limits each HTTP request, except for watches that have begun and the wait for a lock.
const gatewayTimeout = 10 * time.Second

const usage = `the paths are /v1/keys/KEY (GET, PUT, DELETE), /v1/keys?prefix=P (GET), /v1/watch?prefix=P (GET), ` +
	`/v1/list?prefix=P (GET), /v1/transact, /v1/lock, /v1/renew, /v1/sessions, /v1/apply, /v1/query (POST) and /health (GET)`

// ServeHTTP implements [http.Handler]. It does not clean paths, because keys may contain any slashes.
func (g *httpGateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if g.origins.answerPreflight(w, r) {
		return
	}
	begun := time.Now()
	if err := g.admitAndRoute(w, r); err != nil {
		g.host.failures.countHTTP(r, err, begun)
		if !errors.As(err, new(lastLineError)) {
			respondError(w, err)
		}
	}
}

// admitAndRoute answers a request, or returns the error to answer it with.
func (g *httpGateway) admitAndRoute(w http.ResponseWriter, r *http.Request) error {
	caller, allowed := httpCaller(r), byRequest
	if r.URL.Path == "/health" {
		allowed = anyClient
	}
	ctx, err := g.host.guard.admit(r.Context(), caller, r.Method, allowed)
	if err != nil {
		if caller == nil { // The next connection may have a renewed certificate.
			w.Header().Set("Connection", "close")
		}
		return err
	}
	defer permitOf(ctx).close()
	// A program's own server does not end the connection with the certificate.
	if g.host.guard.file != nil && caller != nil && ctx.Value(callerKey{}) == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, caller.NotAfter)
		defer cancel()
	}
	return g.route(w, r.WithContext(ctx))
}

// route serves a caller that is admitted. Each handler has its request allowed, most through [serveOrForward].
func (g *httpGateway) route(w http.ResponseWriter, r *http.Request) error {
	var answer any
	var err error
	if g.host.traces != nil {
		ctx, end := g.host.traces.start(r.Context(), r.Method, r.Header.Get(traceHeader), r.Header.Values(traceStateHeader)...)
		r = r.WithContext(ctx)
		defer func() { end(err) }()
	}
	ctx, cancel := context.WithTimeout(r.Context(), gatewayTimeout)
	defer cancel()
	w.Header().Set("Cache-Control", "no-store") // a cached read would not be linearizable
	if r.Method == http.MethodHead && strings.Contains(allowedMethods(r.URL.Path), http.MethodHead) {
		r = r.WithContext(r.Context()) // a copy: net/http omits the body because of the original's method
		r.Method = http.MethodGet
	}
	cluster, err := g.requestedCluster(ctx, w, r)
	if err == nil {
		err = cmp.Or(g.origins.checkPost(r), checkParameters(r))
	}
	if err == nil && cluster != 0 && r.URL.Path != "/v1/watch" { // a watch is refused with FORGOTTEN
		_, err = g.host.clusterFor(ctx, cluster)
	}
	key, one := strings.CutPrefix(r.URL.Path, "/v1/keys/")
	switch {
	case err != nil:
	case r.URL.Path == "/v1/watch" && r.Method == http.MethodGet:
		return g.watch(ctx, w, r, cluster)
	case one && r.Method == http.MethodGet:
		answer, err = g.get(ctx, w, r, key)
	case one && r.Method == http.MethodPut:
		answer, err = g.put(ctx, w, r, key)
	case one && r.Method == http.MethodDelete:
		answer, err = g.delete(ctx, w, r, key)
	case r.URL.Path == "/v1/keys" && r.Method == http.MethodGet:
		answer, err = g.list(ctx, r)
	case r.URL.Path == "/v1/list" && r.Method == http.MethodGet:
		err = g.listAll(ctx, w, r)
	case r.URL.Path == "/v1/transact" && r.Method == http.MethodPost:
		answer, err = g.transact(ctx, w, r)
	case r.URL.Path == "/v1/lock" && r.Method == http.MethodPost:
		answer, err = g.lock(w, r)
	case r.URL.Path == "/v1/renew" && r.Method == http.MethodPost:
		answer, err = g.renew(ctx, w, r)
	case r.URL.Path == "/v1/sessions" && r.Method == http.MethodPost:
		answer, err = g.openSession(ctx)
	case r.URL.Path == "/v1/apply" && r.Method == http.MethodPost:
		err = g.apply(ctx, w, r)
	case r.URL.Path == "/v1/query" && r.Method == http.MethodPost:
		err = g.query(ctx, w, r)
	case r.URL.Path == "/health" && r.Method == http.MethodGet:
		answer, err = g.health(ctx)
	default:
		err = refuseRoute(w, r)
	}
	if err == nil && answer != nil {
		respondJSON(w, http.StatusOK, answer)
	}
	return err
}

// refuseRoute returns the error for an unknown path, or a method that its path does not support.
func refuseRoute(w http.ResponseWriter, r *http.Request) error {
	message := fmt.Sprintf("%s %s is not served: %s", r.Method, r.URL.EscapedPath(), usage)
	if allowed := allowedMethods(r.URL.Path); allowed != "" {
		w.Header().Set("Allow", allowed)
		return refuse(protocol.WrongMethod, message)
	}
	return refuse(protocol.NotFound, message, "path", r.URL.EscapedPath()) // a missing key has the same reason
}

// withHostCheck refuses requests for foreign hosts, unless certificates name the host.
func withHostCheck(next http.Handler, c *Config, listener net.Addr) http.Handler {
	if c.TLS != nil {
		return next
	}
	allowed := append([]string{c.Address, c.Server.ClientAddress}, c.Hosts...)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := hostcheck.Check(listener, allowed, r); err != nil {
			respondError(w, refuse(protocol.WrongHost, err.Error()))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// allowedMethods returns the methods of a path, or an empty string if there is no such path.
func allowedMethods(path string) string {
	switch {
	case strings.HasPrefix(path, "/v1/keys/"):
		return "GET, HEAD, PUT, DELETE"
	case path == "/v1/keys", path == "/health":
		return "GET, HEAD"
	case path == "/v1/watch", path == "/v1/list":
		return "GET"
	case path == "/v1/sessions", path == "/v1/apply", path == "/v1/query", path == "/v1/transact", path == "/v1/renew",
		path == "/v1/lock":
		return "POST"
	}
	return ""
}

// clusterHeader names the server's cluster in responses. In a request it stands for ?cluster=.
const clusterHeader = "Driftless-Cluster"

// requestedCluster returns the cluster of the parameter ?cluster=, or 0 if the request is for any. It also sets the
// header that names the server's own cluster.
func (g *httpGateway) requestedCluster(ctx context.Context, w http.ResponseWriter, r *http.Request) (uint64, error) {
	if own, err := g.host.cluster(ctx); err == nil { // otherwise the request fails where it needs the cluster
		w.Header().Set(clusterHeader, fmt.Sprintf("%016x", own))
	}
	values := append(r.URL.Query()["cluster"], r.Header.Values(clusterHeader)...)
	first := uint64(0)
	for _, value := range values {
		cluster, err := strconv.ParseUint(value, 16, 64)
		if err != nil || cluster == 0 {
			return 0, refuse(protocol.BadRequest, fmt.Sprintf("cluster is %q, but must be a hexadecimal number, as in the header %s", value, clusterHeader))
		}
		if first = cmp.Or(first, cluster); cluster != first {
			return 0, refuse(protocol.BadRequest, fmt.Sprintf("clusters %s and %s are both demanded", values[0], value))
		}
	}
	return first, nil
}

// An openedSession is the answer to a POST of /v1/sessions.
type openedSession struct {
	Session uint64 `json:"session"`
}

func (g *httpGateway) openSession(ctx context.Context) (any, error) {
	opened, err := serveOrForward(ctx, g, &api.OpenSessionRequest{}, g.host.OpenSession, memberClient.OpenSession)
	// Until release 2 is in force, members may run 0.6.0, which ignores a session's parameters and applies a repeated change again.
	if err == nil && (!isEncoded(opened.GetId()) || !g.awaitRelease(ctx, encodingRelease)) {
		if _, stopped := g.host.server.Status(ctx); stopped != nil { // Then nothing is known about the release.
			return nil, clientError(stopped)
		}
		err = refuse(protocol.NotUpgraded, "sessions over HTTP need a final upgrade, or a new cluster whose members have all answered: see 'driftless cluster finalize-upgrade'")
	}
	return openedSession{opened.GetId()}, err
}

// releaseTimeout is how long a new cluster may take to put its first release in force, and this server to learn of it.
const releaseTimeout = 3 * time.Second

// awaitRelease reports whether a release is in force, or comes into force soon.
func (g *httpGateway) awaitRelease(ctx context.Context, release uint32) bool {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	return poll(ctx, func() (bool, error) {
		status, err := g.host.server.Status(ctx)
		return status.Release >= release, err
	}) == nil
}

func (g *httpGateway) health(ctx context.Context) (any, error) {
	server := healthServer{host: g.host}
	if server.status(ctx) != grpc_health_v1.HealthCheckResponse_SERVING {
		return nil, refuse(protocol.NoLeader, "this server has no leader, or lags behind it")
	}
	return map[string]string{"status": "SERVING"}, nil
}
