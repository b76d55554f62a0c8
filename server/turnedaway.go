package server

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/recording"
)

// turnedAway counts the requests that a service has refused or failed. Any goroutine may use it.
type turnedAway struct {
	mutex sync.Mutex
	signs []recording.Sign // one of each kind and reason, without From and To

	certificates atomic.Uint64 // all that were refused since the start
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

// take returns those since the last call.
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
