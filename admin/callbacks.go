package admin

import (
	"cmp"
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
)

// The admin port calls the application in goroutines of its own, where a panic would end the whole process. Monitoring
// must not take down the server that it monitors, so each such call is shielded.

// shield calls a function of the application, and reports its panic as a problem and as the result.
func (c *Config) shield(function string, call func()) error {
	err := hosting.Shield(function, call)
	hosting.ReportPanic(c.problems(), err)
	return err
}

// shieldStatusAt replaces StatusAt by a function that returns a panic as its error.
func (c *Config) shieldStatusAt() {
	statusAt := c.StatusAt
	if statusAt == nil {
		return
	}
	c.StatusAt = func(ctx context.Context, address string) (status *api.StatusResponse, err error) {
		panicked := c.shield("admin.Config.StatusAt", func() { status, err = statusAt(ctx, address) })
		return status, cmp.Or(panicked, err)
	}
}

// A shieldedCollector can't be registered if its Describe panics. Prometheus itself recovers only in Collect.
type shieldedCollector struct{ prometheus.Collector }

// Describe implements [prometheus.Collector].
func (c shieldedCollector) Describe(to chan<- *prometheus.Desc) {
	if err := hosting.Shield("Describe", func() { c.Collector.Describe(to) }); err != nil {
		to <- prometheus.NewInvalidDesc(err)
	}
}
