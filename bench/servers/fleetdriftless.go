package servers

import (
	"context"
	"crypto/tls"
	"path/filepath"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/service"
)

func driftlessForFleet() fleetSystem {
	serve := func(node *nodeConfig) (func() error, error) {
		own, err := fleetCertificates(filepath.Dir(node.directory)).open(serverName)
		if err != nil {
			return nil, err
		}
		return serveDriftlessWith(node, &service.Config{TLS: own.ServerConfig(), ForwardTLS: own.ClientConfig})
	}
	return fleetSystem{
		system: system{name: "driftless, fleet", serve: serve, prepare: prepareFleet},
		label:  "driftless", newClient: newDriftlessClient, newWriter: newDriftlessWriter,
	}
}

func newDriftlessWriter(address string, secure *tls.Config) (store, error) {
	connection, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(credentials.NewTLS(secure)), withProbeReconnect())
	return unaryStore{connection, api.NewKeyValueClient(connection)}, err
}

func newDriftlessClient(config *fleetClientConfig) (fleetClient, error) {
	c, err := client.New(&client.Config{
		Servers: config.addresses, TLS: config.tls, Proxy: "none", Dial: config.counts.dial,
	})
	if config.lock == "" {
		return &driftlessWatcher{Client: c, config: config}, err
	}
	return &driftlessHolder{Client: c, config: config}, err
}

type driftlessWatcher struct {
	*client.Client
	markerView
	config *fleetClientConfig
}

func (w *driftlessWatcher) work(ctx context.Context) error {
	for mirrored, err := range w.Mirror(ctx, watchedPrefix) {
		if err != nil {
			w.config.counts.lost.Add(1)
			return err
		}
		w.see(mirrored.Items[markerKey].Value)
	}
	return nil
}

type driftlessHolder struct {
	*client.Client
	config *fleetClientConfig
	held   atomic.Pointer[client.Lock]
}

func (h *driftlessHolder) work(ctx context.Context) error {
	lock, err := h.Lock(ctx, h.config.lock, nil, lockTTL)
	if err != nil {
		return err
	}
	h.held.Store(lock)
	<-lock.Context().Done()
	h.held.Store(nil)
	h.config.counts.lost.Add(1)
	// The key may have outlived the holder's trust, and the holder would otherwise wait for its own key to expire.
	for ctx.Err() == nil && lock.Unlock(ctx) != nil {
		pauseAfterFailure(ctx)
	}
	return nil
}

// expect recognizes a renewal by the lock's deadline, because the client does not announce renewals. The clock is read
// after the first time left and before the later ones, so that a delay between two readings never looks like a renewal.
func (h *driftlessHolder) expect(int64) func() bool {
	const clockError = 10 * time.Millisecond // The client has a clock of its own.
	var deadline time.Time
	if lock := h.held.Load(); lock != nil {
		left := lock.TimeLeft()
		deadline = time.Now().Add(left + clockError)
	}
	return func() bool {
		lock, now := h.held.Load(), time.Now()
		return lock != nil && lock.Context().Err() == nil && now.Add(lock.TimeLeft()).After(deadline)
	}
}
