package workload

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
)

// Put writes a value of some length to a key of its own. Unlike Write, it fails for a full quota.
func (l *Workload) Put(name string, valueBytes int, timeout time.Duration) error {
	return l.perform(context.Background(), name, l.hosts[0].viaClient, l.newPut(prefixes[1]+name, valueBytes), timeout)
}

// Reader returns the read of a further client, which has its own certificate. The model does not judge it.
func (l *Workload) Reader(settings *tls.Config, via plan.Route, timeout time.Duration) (read func() error, end func()) {
	h := l.newHost(Hosts[1], settings)
	send := h.newRoute(via)
	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		_, err := send(ctx, newRead(model.Range{Key: l.drawKey()}))
		return err
	}, h.close
}
