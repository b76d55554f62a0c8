package server

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/recording"
)

// turnedAway counts the requests that a service has refused or failed, until the summaries collect them. It is safe for
// concurrent use.
type turnedAway struct {
	mutex sync.Mutex
	signs []recording.Sign // There is one sign for each kind and reason, whose From and To are not set.

	certificates atomic.Uint64 // This counts all client certificates that were refused since the start.
}

func (t *turnedAway) add(sign recording.Sign) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if at := slices.IndexFunc(t.signs, sign.IsLike); at >= 0 {
		t.signs[at].Count++
		t.signs[at].Worst = max(t.signs[at].Worst, sign.Worst)
	} else {
		sign.Count = 1
		t.signs = append(t.signs, sign)
	}
}

// take returns the signs that were added since the last call, and forgets them.
func (t *turnedAway) take() (signs []recording.Sign) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	signs, t.signs = t.signs, nil
	return signs
}

// TurnedAway implements [hosting.Server].
func (s ownedServer) TurnedAway(why recording.Kind) {
	s.loop.summaries.turnedAway.add(recording.Sign{Kind: why})
}

// RefusedCertificates implements [hosting.Server].
func (s ownedServer) RefusedCertificates() *atomic.Uint64 {
	return &s.loop.summaries.turnedAway.certificates
}

// FailedAnswer implements [hosting.Server].
func (s ownedServer) FailedAnswer(reason string, took time.Duration) {
	sign := recording.Sign{Kind: recording.FailedAnswer, Reason: reason, Worst: took.Milliseconds()}
	s.loop.summaries.turnedAway.add(sign)
}
