package workload

import (
	"bytes"
	"context"
	"net"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

const (
	rareKey   = "u/rare"
	rarePause = 10 * time.Second
)

// WriteRarely starts one client for each of [plan.ApplicationEntries], which writes every ten seconds until the context ends.
// The faults must stay the same meanwhile. The run fails if a client resends its writes more often than the manual allows.
func (wl *Workload) WriteRarely(ctx context.Context) {
	var writers sync.WaitGroup
	for _, entry := range plan.ApplicationEntries() {
		writers.Go(func() { wl.writeRarely(ctx, entry) })
	}
	writers.Wait()
}

func (wl *Workload) writeRarely(ctx context.Context, entry plan.Entry) {
	wl.process.Enter()
	h := *wl.hosts[0]
	h.rareKeysSent = new(int)
	c := h.newClient(wl.world.Endpoints(entry), wl.world.Cluster)
	defer c.Close() //nolint:errcheck // Package world checks that no connection stays open.
	via := func(ctx context.Context, r *request) (model.Outcome, error) { return h.sendWith(ctx, c, r) }
	for repetitions := 0; seeded.Sleep(ctx, rarePause); {
		put := wl.newPut(rareKey, 0)
		*h.rareKeysSent = 0
		begun := time.Now()
		if wl.perform(ctx, "a rare writer", via, put, plan.LongDeadline) != nil {
			continue
		}
		copies := wl.world.Model.Duplicates(put.Command)
		// With slow disks no server refuses a write, so even a resend that never reaches the log is needless.
		if wl.world.HasSlowDisks() {
			copies = max(copies, *h.rareKeysSent-1)
		}
		if time.Since(begun) > longWriteTime {
			copies = max(0, copies-2) // The one more attempt may go to a follower first, which redirects it.
		}
		repetitions += copies
		if repetitions > resendsMax {
			wl.world.Fail(result.SlowStable, "a rare writer with %s has repeated its writes %d times", entry, repetitions)
		}
	}
}

// counting returns a dialer whose connections count how often they send rareKey. With TLS, the key is hidden and never counted.
func counting(dial memnet.Dialer, count *int) memnet.Dialer {
	return func(ctx context.Context, address string) (net.Conn, error) {
		connection, err := dial(ctx, address)
		if err != nil || count == nil {
			return connection, err
		}
		return countingConnection{connection, count}, nil
	}
}

type countingConnection struct {
	net.Conn
	count *int
}

// Write implements [net.Conn].
func (c countingConnection) Write(data []byte) (int, error) {
	*c.count += bytes.Count(data, []byte(rareKey))
	return c.Conn.Write(data)
}
