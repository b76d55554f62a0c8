package workload

import (
	"bytes"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// prefixes are the two prefixes under which the callers keep their keys.
var prefixes = []string{"a/", "b/"}

// oddKeys are edge cases: they lie at the boundaries of the prefixes, need escaping, or have the maximum length.
var oddKeys = []string{"a", "a/", "a0", "a/0\x00", "b//é %2F?+", "b/\U0010FFFF", strings.Repeat("b", protocol.KeyBytesMax)}

// A request is a [model.Request] together with the details that are needed to send it, but that the model does not keep.
type request struct {
	model.Request
	values [][]byte // These are the full values of the command's changes. The model keeps only their fingerprints.
	lease  bool
	drawn  bool // The request is a caller's random request, so CancelCalls may cancel it.

	// at, unless it is nil, is the server to which a directCaller or an inProcessCaller sends the request, without a session.
	at *world.Machine
	// pageItems is the page size if the request lists all pages of a range, and 0 for any other request.
	pageItems int
}

// A route sends a request through one of the APIs, and stores the response in the request.
type route func(context.Context, *request) (model.Outcome, error)

func (r *request) writes() bool { return r.Command != nil }

// kind returns the kind of the request's command, or "" for a read.
func (r *request) kind() model.Kind {
	if r.writes() {
		return r.Command.Kind
	}
	return ""
}

func newRead(wanted model.Range) *request { return &request{Request: model.Request{Range: wanted}} }

func newWrite(kind model.Kind, conditions ...model.Condition) *request {
	return &request{Request: model.Request{Command: &model.Command{Kind: kind, If: conditions}}}
}

// with adds a change, which is a deletion if the value is nil.
func (r *request) with(key string, value []byte, ttl time.Duration) *request {
	change := model.Change{Key: key, Value: model.Fingerprint(value), Delete: value == nil, TTL: ttl}
	r.Command.Then, r.values = append(r.Command.Then, change), append(r.values, value)
	return r
}

func (wl *Workload) newValue(padding int) []byte {
	wl.values++
	return append(strconv.AppendInt([]byte("v"), int64(wl.values), 10), bytes.Repeat([]byte("."), padding)...)
}

func (wl *Workload) newPut(key string, padding int) *request {
	return newWrite(model.Put).with(key, wl.newValue(padding), 0)
}

func (wl *Workload) drawValue(bytesMax int) []byte {
	switch form := wl.world.Plan.Cluster.Machine; {
	case rand.N(wl.world.Plan.Load.LongOneIn) == 0:
		return wl.newValue(rand.N(bytesMax))
	case rand.N(30) == 0:
		return []byte{}
	case rand.N(min(10, wl.world.Plan.Load.LongOneIn)) == 0 && form != plan.Typed:
		return append([]byte(seeded.OneOf("\xff\x00", " \n", world.LongestResponse, world.TooLongResponse)), wl.newValue(0)...)
	}
	return wl.newValue(0)
}

func (wl *Workload) drawKey() string {
	if rand.N(16) == 0 {
		return seeded.OneOf(oddKeys...)
	}
	number := rand.N(wl.world.Plan.Load.Keys)
	return prefixes[number%len(prefixes)] + strconv.Itoa(number)
}

func (wl *Workload) drawPrefix() string {
	return seeded.OneOf("", "", prefixes[0], prefixes[1], wl.drawKey())
}

// drawCondition returns a condition on a random key's revision. The condition is usually true at the moment.
func (wl *Workload) drawCondition() model.Condition {
	key := wl.drawKey()
	now := wl.world.Model.CurrentState().Get(key).Revision
	return model.Condition{Key: key, Revision: seeded.OneOf(now, now, now, now, now, 0, now+1, max(now, 1)-1)}
}

func (wl *Workload) drawRequest() *request {
	r := wl.draw(seeded.OneOf(wl.world.Plan.Load.Calls...))
	r.drawn = true
	return r
}

func (wl *Workload) draw(call plan.Call) *request {
	load, key, condition := &wl.world.Plan.Load, wl.drawKey(), wl.drawCondition()
	switch call {
	case plan.Put:
		return newWrite(model.Put).with(key, wl.drawValue(load.ValueBytes), 0)
	case plan.Delete:
		if load.DeletesLockKeys && rand.N(8) == 0 {
			key = lockKeys[0]
		}
		return newWrite(model.Delete).with(key, nil, 0)
	case plan.Swap:
		return newWrite(model.Swap, condition).with(condition.Key, wl.drawValue(load.ValueBytes), 0)
	case plan.Renew:
		return newWrite(model.Renew, condition)
	case plan.Transact:
		return wl.drawTransaction()
	}
	r := newRead(model.Range{Prefix: wl.drawPrefix(), After: seeded.OneOf("", "", key), KeysOnly: rand.N(5) == 0})
	switch items := seeded.OneOf(1, 2, 3, 10); {
	case call == plan.Get:
		r.Range = model.Range{Key: key}
	case call == plan.List:
		r.pageItems = items
	case wl.custom(): // The result of a custom state machine's query is limited to 1 MiB.
		r.Range.Limit, r.Range.KeysOnly = min(items, 900_000/load.ValueBytes), false
	default:
		r.Range.Limit = seeded.OneOf(items, items, 0)
	}
	r.Staleness = seeded.OneOf(0, 0, 0, 0, 0, 20*time.Millisecond, 400*time.Millisecond, model.AnyAge)
	r.lease = r.Staleness == 0 && rand.N(2) == 0
	return r
}

func (wl *Workload) drawTransaction() *request {
	load, r := &wl.world.Plan.Load, newWrite(model.Transact)
	for range seeded.OneOf(0, 0, 1, 2, 3) {
		r.Command.If = append(r.Command.If, wl.drawCondition())
	}
	for range 1 + rand.N(plan.ChangesMax) {
		key, ttl := wl.drawKey(), time.Duration(0)
		if len(load.TTLs) > 0 {
			longest := seeded.OneOf(load.TTLs...)
			ttl = (time.Second + rand.N(longest-time.Second)).Round(time.Millisecond)
			ttl = seeded.OneOf(ttl, ttl, longest, longest, 0, model.Forever)
		}
		switch {
		case slices.ContainsFunc(r.Command.Then, func(c model.Change) bool { return c.Key == key }):
		case rand.N(4) == 0:
			r.with(key, nil, 0)
		default:
			r.with(key, wl.drawValue(load.ValueBytes/plan.ChangesMax), ttl)
		}
	}
	return r
}

// isConditional reports whether a write depends on a revision, and is therefore meaningful only in the cluster that issued it.
func (r *request) isConditional() bool {
	return r.writes() && slices.ContainsFunc(r.Command.If, func(c model.Condition) bool { return c.Revision != 0 })
}

// bound returns the request's staleness bound in the form of the product's API, in which 0 means any age.
func (r *request) bound() time.Duration {
	if r.Staleness == model.AnyAge {
		return 0
	}
	return r.Staleness
}

func (r *request) answerWrite(done bool, number uint64) { r.Done, r.Number = &done, &number }

// beginPage records a page's header. If the pages of a list differ in revision, it records a revision that the model will reject.
func (r *request) beginPage(revision, cluster uint64, more bool) {
	if r.Page.More && r.Page.Revision != revision {
		revision = math.MaxUint64
	}
	r.Page.Revision, r.Page.Cluster, r.Page.More = revision, cluster, more
}
