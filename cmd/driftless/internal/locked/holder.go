package locked

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/environment"
)

const (
	// A lock is trusted for three fifths of its time to live, as in package client. The fourth is the job's grace.
	trustedShares, ttlShares = 3, 5

	retryPause = 50 * time.Millisecond
	signalsMax = 8 // that wait to be passed on
)

// A holder has a lock, and reports its state to a job's supervision.
type holder struct {
	client    *client.Client
	lock      *client.Lock
	name      string
	share     time.Duration // a fifth of the time to live
	renewedAt instant       // the key's time to live began no earlier
}

// run runs a job until all its processes have ended.
func (h *holder) run(j job, s cli.Streams, signals <-chan os.Signal) result {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, end := context.WithCancel(context.Background())
	defer end()
	held, stopRenewing := context.WithCancel(h.lock.Context())
	defer stopRenewing()
	if now() > h.renewedAt+h.share && !h.awaitRenewal(held) {
		return result{Lost: true}
	}
	j.Grace, j.TrustedUntil = h.share, h.trustedUntil()
	updates := make(chan update)
	tasks.Go(func() { reportSignals(ctx, signals, updates) })
	tasks.Go(func() {
		for h.awaitRenewal(held) {
			report(ctx, updates, update{TrustedUntil: h.trustedUntil()})
		}
		report(ctx, updates, update{Lost: true})
	})
	return j.run(s, updates)
}

func (h *holder) trustedUntil() instant { return h.renewedAt + trustedShares*h.share }

// awaitRenewal renews the key when that is due, and returns false if the lock is lost. The supervisor needs a deadline
// in advance, in case this process is paused, and a [client.Lock] does not reveal the time of its own renewals.
func (h *holder) awaitRenewal(ctx context.Context) bool {
	for pause := h.renewedAt + h.share - now(); environment.Sleep(ctx, pause); pause = retryPause {
		sent := now()
		if held, err := h.client.Renew(ctx, h.name, h.lock.Token()); err == nil {
			h.renewedAt = sent
			return held
		}
	}
	return false
}

func report(ctx context.Context, updates chan<- update, u update) {
	select {
	case updates <- u:
	case <-ctx.Done():
	}
}

func reportSignals(ctx context.Context, signals <-chan os.Signal, updates chan<- update) {
	for {
		select {
		case received := <-signals:
			report(ctx, updates, update{Signal: numberOf(received)})
		case <-ctx.Done():
			return
		}
	}
}
