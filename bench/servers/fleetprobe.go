package servers

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const (
	probeKey = "probe" // Nobody watches it, so the probe's many attempts cost the clients nothing.

	// probePause is between two attempts to write probeKey, and between two dials of the probe.
	probePause = 20 * time.Millisecond
	// markerPause is between two attempts to write the marker. It is longer, because each may reach all watchers.
	markerPause = 250 * time.Millisecond
	// attemptTimeout limits how many attempts pile up at a cluster that does not answer.
	attemptTimeout = 5 * time.Second
)

// A probe finds out when a cluster serves. It has a connection to each server and never backs off, because a probe that
// noticed the cluster late would make the clients look fast.
type probe struct {
	writers []store
	latest  int // the writer that has succeeded last
}

func withProbeReconnect() grpc.DialOption {
	pause := backoff.Config{BaseDelay: probePause, Multiplier: 1, MaxDelay: probePause}
	return grpc.WithConnectParams(grpc.ConnectParams{Backoff: pause, MinConnectTimeout: timeout})
}

func (p *probe) connect(s *fleetSystem, addresses []string, secure *tls.Config) error {
	for _, address := range addresses {
		writer, err := s.newWriter(address, secure)
		if err != nil {
			return err
		}
		p.writers = append(p.writers, writer)
	}
	return nil
}

func (p *probe) awaitService(ctx context.Context) error {
	return p.write(ctx, probeKey, nil, probePause)
}

func (p *probe) writeMarker(ctx context.Context, marker int64) error {
	return p.write(ctx, markerKey, fmt.Append(nil, marker), markerPause)
}

// write tries the servers in turn, beside the attempts that still wait, until one attempt succeeds or the context ends.
func (p *probe) write(ctx context.Context, key string, value []byte, pause time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var attempts sync.WaitGroup
	var mutex sync.Mutex
	var succeeded bool
	var failure error
	for next := p.latest; ctx.Err() == nil; next = (next + 1) % len(p.writers) {
		attempts.Go(func() {
			limited, release := context.WithTimeout(ctx, attemptTimeout)
			defer release()
			err := p.writers[next].put(limited, key, value)
			mutex.Lock()
			defer mutex.Unlock()
			if err == nil {
				succeeded, p.latest = true, next
				cancel()
			} else if ctx.Err() == nil {
				failure = err
			}
		})
		_ = sleep(ctx, pause)
	}
	if attempts.Wait(); succeeded {
		return nil
	}
	return errors.Join(errors.New("no write has succeeded"), failure)
}

func (p *probe) close() {
	for _, writer := range p.writers {
		_ = writer.close() // All is measured.
	}
}
