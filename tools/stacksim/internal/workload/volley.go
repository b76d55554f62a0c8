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

// volleyTimeout lets the requests of a volley see the end of most faults.
const volleyTimeout = 4 * time.Second

// Volley sends requests by every route at once, mostly to one server, and does not wait for their answers. Callers that
// choose their own time and server would rarely be there when something happens.
func (l *Workload) Volley(at *world.Machine) {
	if l.hushed || l.world.Plan.Diagnose {
		return
	}
	l.world.Result.Events["volleys"]++
	routes := []plan.Route{plan.GoClient, plan.GRPC, plan.HTTP}
	if l.custom() {
		routes = append(routes, plan.InProcess)
	} else if at.Process != nil {
		l.begin(func(h *host) { h.replayAt(at) })
	}
	for _, via := range routes {
		write, read := l.drawRequest(), l.draw(plan.Page)
		for !write.writes() {
			write = l.drawRequest()
		}
		write.at, read.at = seeded.OneOf(at, seeded.OneOf(l.world.Members()...)), at
		for _, r := range []*request{write, read} {
			if r.at.Process != nil {
				// The model has the error.
				l.begin(func(h *host) {
					_ = l.perform(context.Background(), "a volley", h.newRoute(via), r, volleyTimeout)
				})
			}
		}
	}
}

// tinySessionsMax is the largest table of sessions that the callers fill within seconds.
const tinySessionsMax = 16

func (l *Workload) sessionsMax() int {
	if l.custom() {
		return l.world.Plan.Limits["CustomSessionsMax"]
	}
	return l.world.Plan.Limits["sessionsMax"]
}

// CrowdOutSessions opens so many at a server that all others end, if its table is tiny.
func (l *Workload) CrowdOutSessions(at *world.Machine) {
	count := l.sessionsMax()
	if p := at.Process; p != nil && p.Service != nil && count <= tinySessionsMax {
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		defer cancel()
		for range count {
			request := httptest.NewRequestWithContext(ctx, http.MethodPost, "/v1/sessions", nil)
			p.Service.Handler().ServeHTTP(httptest.NewRecorder(), request)
		}
	}
}

// begin has any host do something that ends by itself.
func (l *Workload) begin(task func(*host)) {
	l.busy++
	l.tasks.Go(func() {
		l.process.Enter()
		task(seeded.OneOf(l.hosts...))
		l.busy--
	})
}

// replayAt reads parts of a server's history. They have one prefix, since a server remembers what it has sent.
func (h *host) replayAt(m *world.Machine) {
	prefix := seeded.OneOf("", prefixes[0], prefixes[0]+"0", h.drawPrefix())
	for count := 1 + rand.N(3); count > 0 && h.world.Cluster != 0; count-- {
		now := h.world.Model.Now().Revision
		after := now - min(now, rand.N(seeded.OneOf[uint64](2, 10, 60)))
		w := &watcher{present: h.world.Model.Watch("a replay at "+m.Name, prefix, h.world.Cluster, after)}
		w.began = h.world.Now()
		ctx, cancel := context.WithTimeout(context.Background(), rand.N(time.Second))
		err := grpcTransport{h}.watch(ctx, destination{address: m.Address(), cluster: h.world.Cluster}, w, now)
		cancel()
		if h.checkEnd(w, err); isForgotten(err) && w.began >= h.world.StrangerUntil {
			w.present.Forgotten(false)
		}
	}
}

// Replay reads parts of the history at a server of the store, and waits for that.
func (l *Workload) Replay(at *world.Machine) {
	if !l.custom() {
		seeded.OneOf(l.hosts...).replayAt(at)
	}
}
