package store

import (
	"maps"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

const (
	// reservedTTLMax keeps out data that only looks like a lock, and would hold its place for long.
	reservedTTLMax = time.Hour
	// reservationTime is how long a place is kept for a key that the store lacks: its command may still be pending.
	reservationTime = 10 * time.Second
	// reserveSweepInterval limits how often refused requests have all keys of a full reserve looked up.
	reserveSweepInterval = time.Second
)

// A quotaReserve has the locks that this server has admitted beyond the quota, so that a full store still elects a
// primary. It counts those keys, and is no margin above the quota. Any margin may be used up already: by writes that
// were admitted together, or because the quota was lowered.
type quotaReserve struct {
	mutex    sync.Mutex
	admitted map[string]time.Time
	sweptAt  time.Time
}

// reservableKey returns the key of a write that does nothing but create one small key that expires, if it is missing.
func reservableKey(w operations.Write) (key string, is bool) {
	t, is := w.(operations.Transact)
	if !is || len(t.GetConditions()) != 1 || len(t.GetChanges()) != 1 {
		return "", false
	}
	condition, change := t.GetConditions()[0], t.GetChanges()[0]
	creates := condition.GetKey() == change.GetKey() && condition.GetRevision() == 0
	expires := change.GetTtlMs() > 0 && change.GetTtlMs() <= reservedTTLMax.Milliseconds()
	isSmall := len(change.GetKey())+len(change.GetValue()) <= protocol.ReservedLockBytesMax
	return change.GetKey(), creates && expires && isSmall
}

// take reports whether a write acquires a lock that has a place in the reserve, or gets one now.
func (r *quotaReserve) take(w operations.Write, view kv.View, now time.Time) bool {
	key, is := reservableKey(w)
	if !is {
		return false
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if _, has := r.admitted[key]; !has && !r.makeRoom(view, now) {
		return false
	}
	if r.admitted == nil {
		r.admitted = map[string]time.Time{}
	}
	r.admitted[key] = now
	return true
}

// makeRoom reports whether there is a free place, if need be by forgetting locks that are gone.
func (r *quotaReserve) makeRoom(view kv.View, now time.Time) bool {
	if len(r.admitted) == protocol.ReservedLocksMax && now.Sub(r.sweptAt) >= reserveSweepInterval {
		r.sweptAt = now
		maps.DeleteFunc(r.admitted, func(key string, at time.Time) bool {
			_, found := view.Get(key)
			return !found && now.Sub(at) >= reservationTime
		})
	}
	return len(r.admitted) < protocol.ReservedLocksMax
}
