package soak

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
)

// lateWriteTime is how long a write of unknown outcome may still be applied, for example from the buffer of a socket.
const lateWriteTime = 10 * time.Minute

// errClusterEnded is the error of a request that is not sent, because its cluster is lost.
var errClusterEnded = &client.Error{Message: "the cluster has ended"}

// A write stores a value under a key. An empty value stands for a deletion.
type write struct{ key, value string }

// A tally is what is known about the attempts of one write.
type tally struct {
	possible  int       // This many attempts were not rejected, so the write may be applied that often.
	inFlight  int       // This many attempts have not returned.
	openUntil time.Time // Until then, an attempt of unknown outcome may still be applied.
	revisions []uint64  // Watchers have seen the write at these revisions.
}

// A ledger knows which recent writes one cluster may have applied. It is safe for concurrent use.
type ledger struct {
	mutex        sync.Mutex
	writes       map[write]*tally
	acknowledged uint64 // This is the highest revision that a write has returned.
	ended        bool
}

func newLedger() *ledger { return &ledger{writes: map[write]*tally{}} }

// begin notes that a write is about to be sent, and returns false if it must not be, because the cluster has ended.
func (l *ledger) begin(w write) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.ended {
		return false
	}
	if l.writes[w] == nil {
		l.writes[w] = &tally{}
	}
	l.writes[w].possible++
	l.writes[w].inFlight++
	return true
}

// finish notes the result of an attempt, whose revision is 0 unless it has changed the store. It returns a finding if a
// watcher has already seen a write that is now rejected.
func (l *ledger) finish(w write, revision uint64, err error) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	t := l.writes[w]
	t.inFlight--
	refusal, isRefusal := errors.AsType[*client.Error](err)
	switch {
	case l.ended: // The result may come from the next cluster.
	case err != nil && (!isRefusal || refusal.Unknown):
		t.openUntil = time.Now().Add(lateWriteTime)
	case err != nil || revision == 0:
		t.possible--
	default:
		l.acknowledged = max(l.acknowledged, revision)
	}
	return t.check(w)
}

// allowUnknown notes an attempt whose outcome the ledger will not be told.
func (l *ledger) allowUnknown(w write) {
	if l.begin(w) {
		_ = l.finish(w, 0, &client.Error{Unknown: true}) // Only a rejection can cause a finding.
	}
}

func (t *tally) check(w write) error {
	if len(t.revisions) > t.possible {
		return finding("invented: %.40q was written to %s at the revisions %v, but %d such writes were sent and not rejected",
			w.value, w.key, t.revisions, t.possible)
	}
	return nil
}

// checkApplied notes that a watcher has seen a write. It returns a finding if the write was never sent, was rejected,
// or is applied twice.
func (l *ledger) checkApplied(w write, revision uint64) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	t := l.writes[w]
	if t == nil {
		return finding("invented: no client has written %.40q to %.40q", w.value, w.key)
	}
	if !slices.Contains(t.revisions, revision) {
		t.revisions = append(t.revisions, revision)
	}
	return t.check(w)
}

// allows reports whether a write was sent and not rejected.
func (l *ledger) allows(w write) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.writes[w] != nil && l.writes[w].possible > 0
}

// state returns the highest acknowledged revision, and whether the cluster has ended.
func (l *ledger) state() (acknowledged uint64, ended bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.acknowledged, l.ended
}

func (t *tally) isOpen() bool { return t.inFlight > 0 || time.Now().Before(t.openUntil) }

// forgetSettled bounds the ledger's memory. Call it when all watchers have seen all acknowledged writes.
func (l *ledger) forgetSettled() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for w, t := range l.writes {
		if !t.isOpen() {
			delete(l.writes, w)
		}
	}
}

// countOpen returns how many writes may still be applied.
func (l *ledger) countOpen() (count uint64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, t := range l.writes {
		if t.isOpen() {
			count += uint64(t.possible - len(t.revisions))
		}
	}
	return count
}

// end marks the cluster as lost, and returns the ledger of the next cluster. Clients retry their writes in flight
// there, so either cluster may apply those writes, or both.
func (l *ledger) end() *ledger {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.ended = true
	next := newLedger()
	for w, t := range l.writes {
		if t.isOpen() {
			next.writes[w] = &tally{possible: t.possible, openUntil: time.Now().Add(lateWriteTime)}
		}
	}
	return next
}
