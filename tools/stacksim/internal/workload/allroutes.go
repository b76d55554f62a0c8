package workload

import (
	"context"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// allRoutesTimeout is long enough for the requests of [Workload.SendOnAllRoutes] to outlast most faults.
const allRoutesTimeout = 4 * time.Second

// SendOnAllRoutes starts a write and a read through the Go client, gRPC and HTTP, and also in-process for a custom state machine.
// Where the route allows it, most of these requests go to the given server, because the callers would rarely have a request in
// flight where a fault hits. It does not wait for the responses, and does nothing while the callers are paused or with --diagnose.
func (wl *Workload) SendOnAllRoutes(at *world.Machine) {
	if wl.paused || wl.world.Plan.Diagnose {
		return
	}
	wl.world.Result.Events["volleys"]++
	routes := []plan.Route{plan.GoClient, plan.GRPC, plan.HTTP}
	if wl.custom() {
		routes = append(routes, plan.InProcess)
	} else if at.Process != nil {
		wl.begin(func(h *host) { h.replayAt(at) })
	}
	for _, via := range routes {
		write, read := wl.drawRequest(), wl.draw(plan.Page)
		for !write.writes() {
			write = wl.drawRequest()
		}
		write.at, read.at = seeded.OneOf(at, seeded.OneOf(wl.world.Members()...)), at
		for _, r := range []*request{write, read} {
			if r.at.Process != nil {
				wl.begin(func(h *host) {
					_ = wl.perform(context.Background(), "a volley", h.newRoute(via), r, allRoutesTimeout)
				})
			}
		}
	}
}

// tinySessionsMax is the largest size at which a session table counts as tiny, because the callers fill it within seconds.
const tinySessionsMax = 16

func (wl *Workload) sessionsMax() int {
	if wl.custom() {
		return wl.world.Plan.Limits["CustomSessionsMax"]
	}
	return wl.world.Plan.Limits["sessionsMax"]
}

// EvictSessions tries to evict all sessions by opening new sessions at a server. It does nothing unless the session table is tiny.
func (wl *Workload) EvictSessions(at *world.Machine) {
	count := wl.sessionsMax()
	if p := at.Process; p != nil && p.Service != nil && count <= tinySessionsMax {
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		defer cancel()
		for range count {
			request := httptest.NewRequestWithContext(ctx, http.MethodPost, "/v1/sessions", nil)
			p.Service.Handler().ServeHTTP(httptest.NewRecorder(), request)
		}
	}
}

// begin runs a task in the background on a random host. The task must end by itself.
func (wl *Workload) begin(task func(*host)) {
	wl.busy++
	wl.tasks.Go(func() {
		wl.process.Enter()
		task(seeded.OneOf(wl.hosts...))
		wl.busy--
	})
}

// replayAt runs up to three watches from old revisions on one server, one after the other, and has the model check their events.
// The watches use the same prefix, because a server keeps state for each watched prefix that a later watch could get wrong.
func (h *host) replayAt(m *world.Machine) {
	prefix := seeded.OneOf("", prefixes[0], prefixes[0]+"0", h.drawPrefix())
	for count := 1 + rand.N(3); count > 0 && h.world.Cluster != 0; count-- {
		now := h.world.Model.CurrentState().Revision
		after := now - min(now, rand.N(seeded.OneOf[uint64](2, 10, 60)))
		w := &watcher{tracked: h.world.Model.Watch("a replay at "+m.Name, prefix, h.world.Cluster, after)}
		w.began = h.world.Now()
		ctx, cancel := context.WithTimeout(context.Background(), rand.N(time.Second))
		err := grpcTransport{h}.watch(ctx, destination{address: m.Address(), cluster: h.world.Cluster}, w, now)
		cancel()
		if h.checkEnd(w, err); isForgotten(err) && w.began >= h.world.ForeignServerUntil {
			w.tracked.CheckHistoryLost(false)
		}
	}
}

// CheckWatchHistory replays recent changes from a server's watch history, and compares them with the model. It
// does nothing for a custom state machine.
func (wl *Workload) CheckWatchHistory(at *world.Machine) {
	if !wl.custom() {
		seeded.OneOf(wl.hosts...).replayAt(at)
	}
}
