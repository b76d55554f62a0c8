package soak

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
)

// A requestKind is a kind of request whose successes are counted separately.
type requestKind int

const (
	writing requestKind = iota
	reading
	readingStale // Such a read succeeds without a quorum, so it shows no progress.
	requestKinds
)

// experience is what the clients have noticed. It is safe for concurrent use.
type experience struct {
	mutex        sync.Mutex
	succeeded    [connections][requestKinds]int
	failingSince [requestKinds]time.Time // It is when the first request began that has failed since the last success.
	impact       ClientImpact
}

// noteResult notes how a request has ended. A success ends a wait that includes the failed requests before it.
func (e *experience) noteResult(connection int, kind requestKind, began time.Time, err error) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	began = cmp.Or(e.failingSince[kind], began)
	if err != nil {
		e.failingSince[kind] = began
		// The soak itself closes clients, and gives some requests a deadline of milliseconds.
		if !errors.Is(err, client.ErrClosed) && !errors.Is(err, context.DeadlineExceeded) {
			e.impact.add(ClientImpact{Errors: map[string]int{reasonOf(err): 1}})
		}
		return
	}
	e.failingSince[kind] = time.Time{}
	e.succeeded[connection][kind]++
	switch waitedMs := time.Since(began).Milliseconds(); kind {
	case writing:
		e.impact.add(ClientImpact{Writes: 1, LongestWriteMs: waitedMs})
	case reading:
		e.impact.add(ClientImpact{Reads: 1, LongestReadMs: waitedMs})
	}
}

func (e *experience) successes() [connections][requestKinds]int {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return e.succeeded
}

func (e *experience) count(reason string) {
	e.addImpact(ClientImpact{Errors: map[string]int{reason: 1}})
}

func (e *experience) addImpact(more ClientImpact) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	e.impact.add(more)
}

// takeImpact returns what clients have noticed since the last call.
func (e *experience) takeImpact() ClientImpact {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	noticed := e.impact
	e.impact = ClientImpact{}
	return noticed
}

func reasonOf(err error) string {
	if failure, is := errors.AsType[*client.Error](err); is && failure.Reason != "" {
		return failure.Reason
	}
	return "NO_ANSWER"
}
