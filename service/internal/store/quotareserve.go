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
	// reservedTTLMax is the longest TTL of a lock that is admitted beyond the quota. A key that lives longer is probably
	// ordinary data, and would occupy a slot of the [quotaReserve] for too long.
	reservedTTLMax = time.Hour
	// reservationTime is how long after its admission a key keeps its slot even if the store lacks the key, because the
	// command that creates it may still be pending.
	reservationTime = 10 * time.Second
	// reserveSweepInterval is the shortest time between two searches for free slots in a full reserve. Without it, each
	// refused request would look up all keys of the reserve.
	reserveSweepInterval = time.Second
)

// A quotaReserve records the locks that this server has admitted beyond the quota. It is safe for concurrent use.
//
// Applications must be able to acquire locks in a full store, for example to run a leader election. A margin of bytes
// above the quota would not ensure that, because any margin may already be used up: by writes that were admitted
// together, or because the quota was lowered. So the reserve counts keys instead, and has [protocol.ReservedLocksMax]
// slots. A slot is freed only when the reserve is full and the slot's key is found to be gone. The reserve is not
// replicated, and is empty after a restart.
type quotaReserve struct {
	mutex sync.Mutex
	// admitted holds, for each key with a slot, when a write of the key was last admitted.
	admitted map[string]time.Time
	sweptAt  time.Time
}

// reservableKey returns the key of a write that counts as acquiring a lock: a transaction that only creates one small
// key with a short TTL, on the condition that the key is missing.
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

// take reports whether a write may exceed the quota, because it acquires a lock that has a slot in the reserve. It
// gives the lock a slot if necessary and possible.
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

// makeRoom reports whether the reserve has a free slot. If the reserve is full, it first frees the slots of locks that
// no longer exist. The caller must hold the mutex.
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
