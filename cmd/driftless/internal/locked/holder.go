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
	// A lock is trusted for three fifths of its TTL, as in package client. The fourth fifth is the job's grace period.
	trustedShares, ttlShares = 3, 5

	retryPause = 50 * time.Millisecond
	signalsMax = 8 // signalsMax is how many signals can wait to be passed on.
)

// A holder holds a lock, and reports the lock's state to the code that supervises the job.
type holder struct {
	lock *client.Lock

	share time.Duration // a fifth of the time to live
}

// run runs a job until all its processes have ended.
func (h *holder) run(j job, s cli.Streams, signals <-chan os.Signal) result {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, end := context.WithCancel(context.Background())
	defer end()
	held, stopFollowing := context.WithCancel(h.lock.Context())
	defer stopFollowing()
	if h.lock.Context().Err() != nil {
		return result{Lost: true}
	}
	j.Grace, j.TrustedUntil = h.share, h.trustedUntil()
	updates := make(chan update)
	tasks.Go(func() { reportSignals(ctx, signals, updates, update{}) })
	tasks.Go(func() {
		for h.awaitRenewal(held) {
			report(ctx, updates, update{TrustedUntil: h.trustedUntil()})
		}
		report(ctx, updates, update{Lost: true})
	})
	return j.run(s, updates)
}

func (h *holder) trustedUntil() instant { return now() + h.lock.TimeLeft() }

// awaitRenewal waits until the client may have renewed the lock, and returns false if the lock is lost. The supervisor
// needs each deadline in advance, in case this process is paused.
func (h *holder) awaitRenewal(ctx context.Context) bool {
	return environment.Sleep(ctx, max(0, h.lock.TimeLeft()-(trustedShares-1)*h.share)+retryPause)
}

func report(ctx context.Context, updates chan<- update, u update) {
	select {
	case updates <- u:
	case <-ctx.Done():
	}
}

// reportSignals sends an update for each signal until the context ends. Each update is a copy of u with Signal set.
func reportSignals(ctx context.Context, signals <-chan os.Signal, updates chan<- update, u update) {
	for {
		select {
		case received := <-signals:
			u.Signal = numberOf(received)
			report(ctx, updates, u)
		case <-ctx.Done():
			return
		}
	}
}
