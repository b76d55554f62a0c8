package httpapi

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

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hostcheck"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/service/internal/guard"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/service/internal/port"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/service/internal/store"
	"github.com/driftless-raft/driftless/service/internal/tracing"
)

// A Config has all that a [Gateway] uses.
type Config struct {
	Server    *server.Server
	Requests  *requests.Handler
	Store     store.API
	Guard     *guard.Guard
	Forwarder *forwarding.Forwarder
	Origins   []string
	Traces    *tracing.Tracer // or nil
	Causes    failures.Causes
	Failures  failures.Counter
}

// A Gateway converts the requests of HTTP and their answers.
type Gateway struct {
	server    *server.Server
	requests  *requests.Handler
	store     store.API
	guard     *guard.Guard
	forwarder *forwarding.Forwarder
	origins   allowedOrigins
	traces    *tracing.Tracer
	causes    failures.Causes
	failures  failures.Counter

	lockWaiters atomic.Int32
}

// New returns a gateway.
func New(c *Config) *Gateway {
	return &Gateway{
		server: c.Server, requests: c.Requests, store: c.Store, guard: c.Guard, forwarder: c.Forwarder,
		origins: c.Origins, traces: c.Traces, causes: c.Causes, failures: c.Failures,
	}
}

// gatewayTimeout limits each HTTP request, except for watches that have begun and the wait for a lock.
const gatewayTimeout = 10 * time.Second

const usage = `the paths are /v1/keys/KEY (GET, PUT, DELETE), /v1/keys?prefix=P (GET), /v1/watch?prefix=P (GET), ` +
	`/v1/list?prefix=P (GET), /v1/transact, /v1/lock, /v1/renew, /v1/sessions, /v1/apply, /v1/query (POST) and /health (GET)`

// ServeHTTP implements [http.Handler]. It does not clean paths, because keys may contain any slashes.
func (g *Gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if g.origins.answerPreflight(w, r) {
		return
	}
	begun := time.Now()
	if err := g.admitAndRoute(w, r); err != nil {
		g.countFailure(r, err, begun)
		if !errors.As(err, new(lastLineError)) {
			respondError(w, err)
		}
	}
}

// admitAndRoute answers a request, or returns the error to answer it with.
func (g *Gateway) admitAndRoute(w http.ResponseWriter, r *http.Request) error {
	caller, allowed := port.HTTPCaller(r), guard.ByRequest
	if r.URL.Path == "/health" {
		allowed = guard.AnyClient
	}
	ctx, err := g.guard.Admit(r.Context(), caller, r.Method, allowed)
	if err != nil {
		if caller == nil { // The next connection may have a renewed certificate.
			w.Header().Set("Connection", "close")
		}
		return err
	}
	defer guard.PermitOf(ctx).Close()
	// A program's own server does not end the connection with the certificate.
	if g.guard.HasRules() && caller != nil && !port.HasAccepted(r) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, caller.NotAfter)
		defer cancel()
	}
	return g.route(w, r.WithContext(ctx))
}

// route serves a caller that is admitted. Each handler has its request allowed, most through [forwarding.Serve].
func (g *Gateway) route(w http.ResponseWriter, r *http.Request) error {
	var answer any
	var err error
	if g.traces != nil {
		ctx, end := g.traces.Start(r.Context(), r.Method, r.Header.Get(tracing.Header), r.Header.Values(tracing.StateHeader)...)
		r = r.WithContext(ctx)
		defer func() { end(err) }()
	}
	ctx, cancel := context.WithTimeout(r.Context(), gatewayTimeout)
	defer cancel()
	w.Header().Set("Cache-Control", "no-store") // a cached read would not be linearizable
	if r.Method == http.MethodHead && strings.Contains(AllowedMethods(r.URL.Path), http.MethodHead) {
		r = r.WithContext(r.Context()) // a copy: net/http omits the body because of the original's method
		r.Method = http.MethodGet
	}
	cluster, err := g.requestedCluster(ctx, w, r)
	if err == nil {
		err = cmp.Or(g.origins.checkPost(r), checkParameters(r))
	}
	if err == nil && cluster != 0 && r.URL.Path != "/v1/watch" { // a watch is refused with FORGOTTEN
		_, err = g.requests.ClusterFor(ctx, cluster)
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
	if allowed := AllowedMethods(r.URL.Path); allowed != "" {
		w.Header().Set("Allow", allowed)
		return apierror.New(protocol.WrongMethod, message)
	}
	return apierror.New(protocol.NotFound, message, "path", r.URL.EscapedPath()) // a missing key has the same reason
}

// WithHostCheck refuses requests for foreign hosts.
func WithHostCheck(next http.Handler, listener net.Addr, allowed []string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := hostcheck.Check(listener, allowed, r); err != nil {
			respondError(w, apierror.New(protocol.WrongHost, err.Error()))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// AllowedMethods returns the methods of a path, or an empty string if there is no such path.
func AllowedMethods(path string) string {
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
func (g *Gateway) requestedCluster(ctx context.Context, w http.ResponseWriter, r *http.Request) (uint64, error) {
	if own, err := g.requests.Cluster(ctx); err == nil { // otherwise the request fails where it needs the cluster
		w.Header().Set(clusterHeader, fmt.Sprintf("%016x", own))
	}
	values := append(r.URL.Query()["cluster"], r.Header.Values(clusterHeader)...)
	first := uint64(0)
	for _, value := range values {
		cluster, err := strconv.ParseUint(value, 16, 64)
		if err != nil || cluster == 0 {
			return 0, apierror.New(protocol.BadRequest,
				fmt.Sprintf("cluster is %q, but must be a hexadecimal number, as in the header %s", value, clusterHeader))
		}
		first = cmp.Or(first, cluster)
		if cluster != first {
			return 0, apierror.New(protocol.BadRequest, fmt.Sprintf("clusters %s and %s are both demanded", values[0], value))
		}
	}
	return first, nil
}

// An openedSession is the answer to a POST of /v1/sessions.
type openedSession struct {
	Session uint64 `json:"session"`
}

func (g *Gateway) openSession(ctx context.Context) (any, error) {
	opened, err := forwarding.Serve(ctx, g.forwarder, &api.OpenSessionRequest{}, g.requests.OpenSession,
		forwarding.Member.OpenSession)
	// Until release 2 is in force, members may run 0.6.0, which ignores a session's parameters and applies a repeated
	// change again.
	if err == nil && (!requests.IsEncoded(opened.GetId()) || !g.awaitRelease(ctx, protocol.SessionNumbersFeatureLevel)) {
		if _, stopped := g.server.Status(ctx); stopped != nil { // Then nothing is known about the release.
			return nil, apierror.Of(stopped)
		}
		err = apierror.New(protocol.NotUpgraded,
			"sessions over HTTP need a finalized upgrade, or a new cluster whose members have all answered: "+
				"see 'driftless cluster finalize-upgrade'")
	}
	return openedSession{opened.GetId()}, err
}

// releaseTimeout is how long a new cluster may take to put its first release in force, and this server to learn of it.
const releaseTimeout = 3 * time.Second

// awaitRelease reports whether a release is in force, or comes into force soon.
func (g *Gateway) awaitRelease(ctx context.Context, release uint32) bool {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	return poll.Until(ctx, func() (bool, error) {
		status, err := g.server.Status(ctx)
		return status.Release >= release, err
	}) == nil
}

func (g *Gateway) health(ctx context.Context) (any, error) {
	if !g.requests.IsHealthy(ctx) {
		return nil, apierror.New(protocol.NoLeader, "this server has no leader, or lags behind it")
	}
	return map[string]string{"status": "SERVING"}, nil
}
