package httpapi

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// A route is a method and a path that the gateway serves.
type route struct {
	method, path string
	parameters   string // Every route also takes "cluster".
	hint         string // It is for those who have tried a parameter of another store.
}

// keyPath stands for all paths that name a key.
const keyPath = "/v1/keys/KEY"

var routes = []route{
	{http.MethodGet, keyPath, "raw stale lease", "; only the latest revision of a key is kept"},
	{http.MethodHead, keyPath, "raw stale lease", ""},
	{http.MethodPut, keyPath, "revision ttl session sequence", "; ?ttl=30s lets keys expire"},
	{http.MethodDelete, keyPath, "session sequence", "; it concerns one key, and a condition needs /v1/transact"},
	{http.MethodGet, "/v1/keys", "prefix after limit keys stale lease", ""},
	{http.MethodHead, "/v1/keys", "prefix after limit keys stale lease", ""},
	{http.MethodGet, "/v1/list", "prefix exact follow stale lease", ""},
	{http.MethodGet, "/v1/watch", "prefix exact after progress", "; it starts by ?after=REVISION"},
	{http.MethodPost, "/v1/transact", "session sequence", "; a condition belongs in the body"},
	{http.MethodPost, "/v1/lock", "", "; all else belongs in the body, and only /v1/transact can take a lock in a session"},
	{http.MethodPost, "/v1/renew", "session sequence", "; a condition belongs in the body"},
	{http.MethodPost, "/v1/sessions", "", ""},
	{http.MethodPost, "/v1/apply", "session sequence", "; a condition belongs in the command"},
	{http.MethodPost, "/v1/query", "stale lease", ""},
	{http.MethodGet, healthPath, "", ""},
	{http.MethodHead, healthPath, "", ""},
}

// healthPath ignores unknown parameters. They can't make its answer wrong, and a refusal would make a load balancer drop
// every server.
const healthPath = "/health"

const usage = `the paths are /v1/keys/KEY (GET, PUT, DELETE), /v1/keys?prefix=P (GET), /v1/watch?prefix=P (GET), ` +
	`/v1/list?prefix=P (GET), /v1/transact, /v1/lock, /v1/renew, /v1/sessions, /v1/apply, /v1/query (POST) and /health (GET)`

func (route *route) has(path string) bool {
	return route.path == path || route.path == keyPath && strings.HasPrefix(path, "/v1/keys/")
}

// checkRoute refuses an unknown path, a method that its path does not support, and parameters that its route does not
// understand.
func checkRoute(w http.ResponseWriter, r *http.Request) error {
	for _, route := range routes {
		switch {
		case route.method != r.Method || !route.has(r.URL.Path):
		case route.path == healthPath:
			return nil
		default:
			return route.check(r)
		}
	}
	message := fmt.Sprintf("%s %s is not served: %s", r.Method, r.URL.EscapedPath(), usage)
	if allowed := AllowedMethods(r.URL.Path); allowed != "" {
		w.Header().Set("Allow", allowed)
		return apierror.New(protocol.WrongMethod, message)
	}
	// The metadata "path" distinguishes this error from that for a missing key, which has the same reason.
	return apierror.New(protocol.NotFound, message, "path", r.URL.EscapedPath())
}

// AllowedMethods returns the HTTP methods that a path supports, as the value of an Allow header. It returns an empty
// string if the gateway has no such path.
func AllowedMethods(path string) string {
	var methods []string
	for _, route := range routes {
		if route.has(path) {
			methods = append(methods, route.method)
		}
	}
	return strings.Join(methods, ", ")
}
