package server

import (
	"slices"
	"sync"

	"github.com/driftless-raft/driftless/internal/recording"
)

// turnedAway counts the requests that a service has refused before they have reached the loop. Any goroutine may use it.
type turnedAway struct {
	mutex sync.Mutex
	signs []recording.Sign // one of each kind, without times
}

func (t *turnedAway) add(why recording.Kind) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if at := slices.IndexFunc(t.signs, func(s recording.Sign) bool { return s.Kind == why }); at >= 0 {
		t.signs[at].Count++
	} else {
		t.signs = append(t.signs, recording.Sign{Kind: why, Count: 1})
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
func (s ownedServer) TurnedAway(why recording.Kind) { s.loop.summaries.turnedAway.add(why) }
