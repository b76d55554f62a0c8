package httpapi

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/driftless-raft/driftless/api"
)

// These names are for the tests that run whole services, which must be in another package.

const LockWaitersMax = lockWaitersMax

var FreshnessOf = freshnessOf

func (g *Gateway) LockWaiters() *atomic.Int32 { return &g.lockWaiters }

func (g *Gateway) OpenSession(ctx context.Context) (any, error) { return g.openSession(ctx) }

func (g *Gateway) Unapplied(ctx context.Context, freshness api.Freshness) uint64 {
	return g.unapplied(ctx, freshness)
}

func (g *Gateway) Watch(ctx context.Context, w http.ResponseWriter, r *http.Request, cluster uint64) error {
	return g.watch(ctx, w, r, cluster)
}

func (l *jsonLines) End(err error) error { return l.end(err) }

func (l *jsonLines) Send(response *api.WatchResponse) error { return l.send(response) }

func NewJSONLines(w http.ResponseWriter) *jsonLines {
	return &jsonLines{to: w, controller: http.NewResponseController(w), progress: true}
}
