// Package callers runs concurrent clients against a key-value store while its servers suffer faults. It checks that
// the clients' results are linearizable, and that no write is lost or applied twice.
package callers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/linearizability"
)

// callersOfKey is how many callers share a key. With more callers, a key's history would be expensive to check.
const callersOfKey = 4

// historyMax is the length of a key's history at which all callers move on to new keys. The limit is needed because a
// history that contains operations of unknown outcome can only be checked as a whole.
const historyMax = 1000

// unknownMax is the number of writes of unknown outcome to one key at which all callers move on to new keys. Each such
// write may double the checker's search for an order, and an outage causes many of them in a row.
const unknownMax = 4

// timeout is how long an operation may take before it counts as hung. It allows for a busy computer.
const timeout = time.Minute

// A Store is the key-value store under test, usually a [client.Client]. Its methods must behave like the client's
// methods of the same names, and must be safe for concurrent use. A failed write counts as possibly applied, unless its
// error is a [*client.Error] whose Unknown field is false.
type Store interface {
	// Put stores a value, as [client.Client.Put] does.
	Put(ctx context.Context, key string, value []byte) (revision uint64, err error)
	// Delete removes a key, as [client.Client.Delete] does.
	Delete(ctx context.Context, key string) (found bool, revision uint64, err error)
	// CompareAndSwap stores a value if the key has the expected revision, as [client.Client.CompareAndSwap] does.
	CompareAndSwap(ctx context.Context, key string, expected uint64, value []byte) (swapped bool, revision uint64, err error)
	// Get reads a key, as [client.Client.Get] does.
	Get(ctx context.Context, key string, freshness client.Freshness) (client.Item, bool, error)
	// Range reads a page of keys, as [client.Client.Range] does.
	Range(ctx context.Context, r client.Range) (client.Page, error)
}

// A Group is a set of callers, which are goroutines that read and write a few shared keys, together with the history of
// their operations. Start a group with [Work], stop it with [Group.End], and then check its history with [Group.Judge].
// Except for Judge and JudgeWithUnknown, its methods are safe for concurrent use.
type Group struct {
	store Store
	stop  context.CancelFunc
	tasks sync.WaitGroup
	clock atomic.Int64 // This logical clock advances whenever an operation begins or returns.
	round atomic.Int64 // It is part of the current keys' names, and Turn increases it.

	mutex        sync.Mutex
	histories    map[string][]linearizability.KeyOperation
	answered     int
	unknown      int
	unknownOfKey map[string]int
	hung         int            // It counts the operations that ran into the timeout.
	changes      map[uint64]int // It counts how often each revision was acknowledged.
	told         time.Time      // It is when the latest write was acknowledged.
	silence      time.Duration  // It is the longest time between two acknowledged writes.
}

// Work starts the given number of callers, and returns at once. Each caller sends random reads, puts, deletions and
// compare-and-swaps to the store, one at a time, until [Group.End] is called. Work uses random only to seed the
// callers.
func Work(store Store, callers int, random *rand.Rand) *Group {
	return WorkAtRate(store, callers, 0, random)
}

// WorkAtRate is like [Work], but the callers together send at most about rate writes per second, and as many reads. A
// rate of 0 sets no limit.
func WorkAtRate(store Store, callers, rate int, random *rand.Rand) *Group {
	g := &Group{
		store: store, histories: map[string][]linearizability.KeyOperation{},
		unknownOfKey: map[string]int{}, changes: map[uint64]int{}, told: time.Now(),
	}
	var ctx context.Context
	ctx, g.stop = context.WithCancel(context.Background())
	for caller := range callers {
		own := rand.New(rand.NewPCG(random.Uint64(), 0))
		g.tasks.Go(func() {
			for pace(ctx, callers, rate, own) {
				kind := linearizability.KeyKind(own.IntN(4))
				if rate > 0 && own.IntN(3) == 0 { // This raises the share of reads from a quarter to a half.
					kind = linearizability.Get
				}
				key := fmt.Sprintf("%d/%d", g.round.Load(), caller/callersOfKey)
				// Some operations get a short timeout, so that their outcome is often unknown.
				limit := timeout
				if own.IntN(50) == 0 {
					limit = time.Duration(1+own.IntN(300)) * time.Millisecond
				}
				g.operate(caller, kind, key, limit, own)
			}
		})
	}
	return g
}

// pace waits until a caller's next operation is due, and reports whether the group still runs.
func pace(ctx context.Context, callers, rate int, random *rand.Rand) bool {
	if rate > 0 {
		mean := time.Duration(callers) * time.Second / time.Duration(2*rate)
		select {
		case <-time.After(mean/2 + time.Duration(random.Int64N(int64(mean)))):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// Turn makes all callers move on to new keys, so that no key's history grows too long to check. The group also does
// this by itself when a history gets long.
func (g *Group) Turn() { g.round.Add(1) }

// operate carries out an operation on a key, and records it.
func (g *Group) operate(caller int, kind linearizability.KeyKind, key string, limit time.Duration, random *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	in := linearizability.KeyInput{Kind: kind, Value: fmt.Sprint(random.Uint64())}
	if in.Kind == linearizability.Swap {
		if item, _, err := g.store.Get(ctx, key, client.Stale(0)); err == nil {
			in.Expected = item.Revision
		}
	}
	o := linearizability.KeyOperation{Client: caller, Invoked: g.clock.Add(1), Input: in}
	var err error
	o.Output, err = carryOut(ctx, g.store, key, &in, random)
	o.Returned = g.clock.Add(1)
	if limit == timeout && errors.Is(err, context.DeadlineExceeded) {
		g.mutex.Lock()
		g.hung++
		g.mutex.Unlock()
	}
	g.recordResult(key, &o, err)
}

// carryOut sends one operation to the store.
func carryOut(ctx context.Context, c Store, key string, in *linearizability.KeyInput, random *rand.Rand) (out linearizability.KeyOutput, err error) {
	done := true
	switch in.Kind {
	case linearizability.Put:
		out.Revision, err = c.Put(ctx, key, []byte(in.Value))
	case linearizability.Delete:
		done, out.Revision, err = c.Delete(ctx, key)
	case linearizability.Swap:
		done, out.Revision, err = c.CompareAndSwap(ctx, key, in.Expected, []byte(in.Value))
	default:
		var item client.Item
		item, done, err = c.Get(ctx, key, []client.Freshness{client.Linearizable, client.Lease}[random.IntN(2)])
		out.Value, out.Revision = string(item.Value), item.Revision
	}
	out.Failed = !done
	return out, err
}

// recordResult adds a finished operation to its key's history. A failed operation is recorded only if it may have
// changed the store.
func (g *Group) recordResult(key string, o *linearizability.KeyOperation, err error) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	var failure *client.Error
	changes := o.Input.Kind != linearizability.Get
	switch {
	case err == nil:
		g.answered++
		if changes && !o.Output.Failed {
			g.recordChange(o.Output.Revision)
		}
	case errors.As(err, &failure) && !failure.Unknown || !changes:
		return // The operation has no effect, now or later.
	default:
		g.unknown++
		o.Unknown, o.Returned = true, linearizability.Open
		if g.unknownOfKey[key]++; g.unknownOfKey[key] == unknownMax {
			g.Turn()
		}
	}
	g.histories[key] = append(g.histories[key], *o)
	if len(g.histories[key]) == historyMax {
		g.Turn()
	}
}

// recordChange records an acknowledged write. The caller holds the mutex.
func (g *Group) recordChange(revision uint64) {
	g.changes[revision]++
	now := time.Now()
	g.silence, g.told = max(g.silence, now.Sub(g.told)), now
}

// Silence returns the longest period in which no write was acknowledged, among the periods that have ended since the
// previous call of Silence and the period that is still going on.
func (g *Group) Silence() time.Duration {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	longest := max(g.silence, time.Since(g.told))
	g.silence = 0
	return longest
}

// Write stores a value and returns its revision, as Put does. The group records the write, so don't include it in the
// count that you pass to [Group.Judge]. The key must not be one of the callers' keys, which look like "0/1".
func (g *Group) Write(ctx context.Context, key string, value []byte) (uint64, error) {
	revision, err := g.store.Put(ctx, key, value)
	g.mutex.Lock()
	defer g.mutex.Unlock()
	var failure *client.Error
	switch {
	case err == nil:
		g.recordChange(revision)
	case !errors.As(err, &failure) || failure.Unknown:
		g.unknown++
	}
	return revision, err
}

// Progress returns how many of the callers' operations have completed without an error.
func (g *Group) Progress() int {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return g.answered
}

// Unknown returns how many writes have failed with an unknown outcome, so that they may have been applied.
func (g *Group) Unknown() int {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return g.unknown
}

// Hung returns how many operations got no response within a minute.
func (g *Group) Hung() int {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return g.hung
}

// End stops the callers, and waits until their current operations have returned, which can take a minute.
func (g *Group) End() {
	g.stop()
	g.tasks.Wait()
}

// Judge checks that the history of each key is linearizable, and that no write was lost or applied twice. Call it after
// [Group.End], while the store is available, because it reads the final state.
//
// The argument others is the exact number of changes that were made to the store outside the group, including any
// changes before the group started. Judge returns an error if it finds a violation, if it can't read the store within a
// minute, or if a history has too many possible orders to check.
func (g *Group) Judge(ctx context.Context, others uint64) error {
	return g.JudgeWithUnknown(ctx, others, 0)
}

// JudgeWithUnknown is like [Group.Judge], but allows for up to unsure further changes from outside the group, whose
// outcome is unknown.
func (g *Group) JudgeWithUnknown(ctx context.Context, others, unsure uint64) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var undecided error // An undecided history is no violation, so the other checks still run.
	for key, history := range g.histories {
		// A read at the end reveals a change that was lost after the last read of the callers.
		last := linearizability.KeyOperation{Invoked: g.clock.Add(1), Input: linearizability.KeyInput{Kind: linearizability.Get}}
		item, there, err := g.store.Get(ctx, key, client.Linearizable)
		if err != nil {
			return verdict.FindingError(fmt.Sprintf("silent: the store can't be read at the end: %v", err))
		}
		last.Returned = g.clock.Add(1)
		last.Output = linearizability.KeyOutput{Value: string(item.Value), Revision: item.Revision, Failed: !there}
		history = append(history, last)
		switch report := linearizability.Check(&linearizability.Key, history); report.Verdict {
		case linearizability.Undecided:
			undecided = fmt.Errorf("no verdict: the %d operations on the key %s have too many orders to check", len(history), key)
		case linearizability.Violated:
			return verdict.FindingError(fmt.Sprintf("%s: %d operations on the key %s, with a read at the end: %+v",
				violationOf(history), len(history), key, report))
		}
	}
	for revision, count := range g.changes {
		if count > 1 {
			return verdict.FindingError(fmt.Sprintf("invented: revision %d was acknowledged %d times", revision, count))
		}
	}
	// Each change raises the revision by one, so the store's revision reveals a lost or repeated change.
	page, err := g.store.Range(ctx, client.Range{Limit: 1})
	if err != nil {
		return verdict.FindingError(fmt.Sprintf("silent: the store can't be read at the end: %v", err))
	}
	made, told, perhaps := page.Revision-others, uint64(len(g.changes)), uint64(g.unknown)+unsure
	var kind string
	switch {
	case made < told:
		kind = "lost"
	case made > told+perhaps:
		kind = "invented"
	default:
		return undecided
	}
	return verdict.FindingError(fmt.Sprintf("%s: %d changes were acknowledged and %d may have been made, and the store has had %d", kind, told, perhaps, made))
}

// violationOf names what is wrong with a history that is not linearizable. If the writes and the read at the end are
// linearizable by themselves, then the store has kept every write, and only a read was wrong.
func violationOf(history []linearizability.KeyOperation) string {
	last := len(history) - 1
	writes := slices.DeleteFunc(slices.Clone(history[:last]), func(o linearizability.KeyOperation) bool {
		return o.Input.Kind == linearizability.Get
	})
	if linearizability.Check(&linearizability.Key, append(writes, history[last])).Verdict == linearizability.Violated {
		return "lost"
	}
	return "stale"
}
