package workload

import (
	"context"
	"crypto/tls"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// Put writes a value of about valueBytes to a key that is derived from name. Unlike Write, it fails if the quota is full.
func (wl *Workload) Put(name string, valueBytes int, timeout time.Duration) error {
	return wl.perform(context.Background(), name, wl.hosts[0].viaClient, wl.newPut(prefixes[1]+name, valueBytes), timeout)
}

// PutBehindBalancer writes over HTTP to a random running server, as a load balancer would, and retries once in case the leader has
// changed. Its errors show an outage, unlike those of the ordinary HTTP callers, which also cancel requests and dial stopped servers.
func (wl *Workload) PutBehindBalancer(name string, timeout time.Duration) error {
	put := func() error {
		r := wl.newPut(prefixes[1]+name, 0)
		running := slices.DeleteFunc(wl.world.Members(), func(m *world.Machine) bool {
			_, downOrPaused := m.Metrics()
			return downOrPaused != nil
		})
		if len(running) > 0 {
			r.at = seeded.OneOf(running...)
		}
		return wl.perform(context.Background(), name, wl.hosts[0].newRoute(plan.HTTP), r, timeout)
	}
	if put() == nil {
		return nil
	}
	time.Sleep(100 * time.Millisecond)
	return put()
}

// NewReader creates an extra client with its own TLS settings. The function read reads a random key without
// having the model check the result, and end closes the client.
func (wl *Workload) NewReader(settings *tls.Config, via plan.Route, timeout time.Duration) (read func() error, end func()) {
	h := wl.newHost(Hosts[1], settings)
	send := h.newRoute(via)
	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		_, err := send(ctx, newRead(model.Range{Key: wl.drawKey()}))
		return err
	}, h.close
}
