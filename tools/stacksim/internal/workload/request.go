package workload

import (
	"bytes"
	"context"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// prefixes are those of all keys.
var prefixes = []string{"a/", "b/"}

// A request is an operation with what the history does not keep.
type request struct {
	*history.Operation
	value []byte
	lease bool
	limit int // of a page
}

// A route sends a request in some way, and puts the answer into it.
type route func(context.Context, *request) (history.Outcome, error)

func (l *Workload) newRequest(caller string, kind linearizability.KeyKind, key string) *request {
	r := &request{Operation: &history.Operation{Caller: caller, Key: key}, limit: 100}
	r.Input.Kind = kind
	if kind == linearizability.Put || kind == linearizability.Swap {
		l.values++
		r.setValue(strconv.AppendInt([]byte("v"), int64(l.values), 10))
	}
	if l.custom() { // its answers are limited to 1 MiB
		r.limit = min(r.limit, 1_000_000/l.world.Plan.Load.ValueBytes)
	}
	return r
}

func (r *request) setValue(value []byte) { r.value, r.Input.Value = value, history.Label(value) }

func (r *request) pad(count int) { r.setValue(append(r.value, bytes.Repeat([]byte("."), count)...)) }

func (r *request) writes() bool { return r.Input.Kind != linearizability.Get }

func (l *Workload) drawRequest(caller string) *request {
	const get, put = linearizability.Get, linearizability.Put
	load := &l.world.Plan.Load
	kind := seeded.OneOf(get, get, get, get, put, put, put, linearizability.Swap, linearizability.Delete)
	number := rand.N(load.Keys)
	r := l.newRequest(caller, kind, prefixes[number%len(prefixes)]+strconv.Itoa(number))
	if r.value != nil && rand.N(10+load.ValueBytes/10_000) == 0 {
		r.pad(rand.N(load.ValueBytes))
	}
	if r.writes() {
		return r
	}
	r.Staleness = seeded.OneOf(0, 0, 0, 0, 0, 20*time.Millisecond, 400*time.Millisecond, history.AnyAge)
	r.lease = r.Staleness == 0 && rand.N(2) == 0
	if rand.N(2) == 0 {
		r.Page = &history.Page{Prefix: seeded.OneOf("", prefixes[0], prefixes[1]), After: seeded.OneOf("", "", r.Key)}
		r.Key, r.limit = "", min(r.limit, seeded.OneOf(1, 1, 3, 10))
	}
	return r
}

// bound returns the staleness of a stale read as the product takes it.
func (r *request) bound() time.Duration {
	if r.Staleness == history.AnyAge {
		return 0
	}
	return r.Staleness
}

func (r *request) answerWrite(done bool, revision uint64) {
	r.Output = linearizability.KeyOutput{Failed: !done, Revision: revision}
}

func (r *request) answerGet(found bool, value []byte, revision uint64) {
	r.Output = linearizability.KeyOutput{Failed: !found, Value: history.Label(value), Revision: revision}
}

// encode returns the command or the question for a custom machine.
func (r *request) encode() []byte {
	switch kind := r.Input.Kind; {
	case r.Page != nil:
		from := max(r.Page.Prefix, r.Page.After+"\x00")
		return world.Must(kv.RangeQuestion(from, kv.PrefixEnd(r.Page.Prefix), uint32(r.limit)))
	case kind == linearizability.Put:
		return world.Must(kv.Put(r.Key, r.value))
	case kind == linearizability.Swap:
		return world.Must(kv.CompareAndSwap(r.Key, r.Input.Expected, r.value))
	case kind == linearizability.Delete:
		return world.Must(kv.Delete(r.Key))
	default:
		return kv.GetQuestion(r.Key)
	}
}

// decode takes the answer of a custom machine. Bytes that are no answer count as a failure or as an empty store, which
// the checks then can't explain.
func (r *request) decode(answer []byte) {
	switch {
	case r.Page != nil:
		var items []kv.Item
		items, r.Page.Revision, r.Page.More, _ = kv.ParseRange(answer)
		for _, item := range items {
			r.Page.Add(item.Key, item.Value, item.Revision)
		}
	case r.writes():
		outcome, revision := kv.ParseResponse(answer)
		r.answerWrite(outcome == kv.Done, revision)
	default:
		item, found := kv.ParseGet(r.Key, answer)
		r.answerGet(found, item.Value, item.Revision)
	}
}
