package admin

import (
	"context"
	"net/http"
	"time"
)

const (
	// aliveTimeout limits the liveness check. No step of a server takes nearly as long, unless its machine has
	// stalled.
	aliveTimeout = 10 * time.Second
	// readyTimeout limits the readiness check, which may have to reach the leader.
	readyTimeout = 2 * time.Second
	// staleness is how far a ready server may lag behind.
	staleness = 2 * time.Second
)

// alive reports whether the server's loop runs. A server without a leader is alive: a restart would not help.
func (a *Admin) alive(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), aliveTimeout)
	defer cancel()
	if _, err := a.config.Server.Status(ctx); err != nil {
		respond(w, http.StatusServiceUnavailable, "this server is not running: "+err.Error()+"\n")
		return
	}
	respond(w, http.StatusOK, "ok\n")
}

// ready says whether clients should be sent here.
func (a *Admin) ready(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), readyTimeout)
	defer cancel()
	if err := a.config.Server.ReadWithin(ctx, staleness, nil); err != nil {
		respond(w, http.StatusServiceUnavailable, "this server has no leader, or lags behind it: "+err.Error()+"\n")
		return
	}
	respond(w, http.StatusOK, "ok\n")
}
