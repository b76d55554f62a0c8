// Package history records what clients ask and are told, and checks it.
//
// Each change of a store raises its revision by one, and no two writes have the same value. So the answers themselves
// say in which order the writes took effect, and what became of most whose callers gave up.
//
// Invariants:
//
//   - The checks are a function of the records.
//   - A history has one generation for each cluster that has served at the addresses. An answer belongs to the
//     generation in which it arrives, so no answer of a lost cluster may be under way when the next one begins.
package history

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	"github.com/driftless-raft/driftless/linearizability"
)

// A moment is when something was recorded. Many things happen at one virtual time, so moments are also numbered.
type moment struct {
	order      int64
	at         time.Duration
	generation int
}

var never = moment{order: linearizability.Open, generation: math.MaxInt}

// A Change is what one revision did. It also describes an item, by the change that stored it.
type Change struct {
	Revision   uint64
	Key, Value string
	Deleted    bool
}

func (c Change) String() string {
	if c.Deleted {
		return fmt.Sprintf("the deletion of %s as revision %d", c.Key, c.Revision)
	}
	return fmt.Sprintf("%s=%s of revision %d", c.Key, c.Value, c.Revision)
}

// Label returns what a history keeps of a value.
func Label(value []byte) string {
	const shown = 12
	if len(value) <= shown {
		return string(value)
	}
	return fmt.Sprintf("%s%08x", value[:shown], crc32.ChecksumIEEE(value))
}

// A Page is the items with a prefix at one revision. A backup is one, too.
type Page struct {
	Prefix, After string
	Items         []Change
	More          bool
	Revision      uint64
	Cluster       uint64 // 0: not named
}

// Add adds an item.
func (p *Page) Add(key string, value []byte, revision uint64) {
	p.Items = append(p.Items, Change{Revision: revision, Key: key, Value: Label(value)})
}

// An Outcome is what a caller knows of an operation.
type Outcome string

// The outcomes.
const (
	Answered Outcome = "answered"
	Refused  Outcome = "refused" // it has no effect, now or later
	Unknown  Outcome = "of unknown outcome"
)

// AnyAge is the staleness of a read without a bound.
const AnyAge = time.Duration(math.MaxInt64)

// An Operation is a request with its answer. One without a key reads a page.
type Operation struct {
	Caller    string
	Key       string
	Input     linearizability.KeyInput
	Staleness time.Duration // that a read accepts
	// Opaque says that the Go client has sent it as a command of a custom machine, and so could not see its condition.
	Opaque bool

	Output linearizability.KeyOutput
	Page   *Page

	outcome           Outcome
	err               error
	invoked, returned moment
}

func (o *Operation) writes() bool { return o.Input.Kind != linearizability.Get }

func (o *Operation) String() string {
	did := fmt.Sprintf("at key %s %s", o.Key, linearizability.Key.Describe(o.Input, o.Output, o.outcome != Answered))
	if p := o.Page; p != nil {
		did = fmt.Sprintf("read %d keys with prefix %q at revision %d", len(p.Items), p.Prefix, p.Revision)
	}
	if o.err != nil {
		did += fmt.Sprintf(" (%s: %v)", o.outcome, o.err)
	}
	return fmt.Sprintf("from %v to %v, %s %s", o.invoked.at, o.returned.at, o.Caller, did)
}

// A sighting is a change as it became known.
type sighting struct {
	Change
	moment
	by string
}

// A Watch is the changes that a watcher got after it had read a page.
type Watch struct {
	read   *Operation
	events []sighting
	// Reached is the revision up to which the watcher was told that it has all changes.
	Reached uint64
}

// A History is the records of one run.
type History struct {
	// ClockSlewed says that a server's clock has run slow, by at most a fifth.
	ClockSlewed bool
	// HasLocks says that clients change keys with LockPrefix, and check those themselves.
	HasLocks bool

	begun      time.Time
	order      int64
	inherited  []Inheritance // by generation
	operations []*Operation
	watches    []*Watch
	applied    []sighting
}

// New returns a history whose first generation begins now, without keys.
func New() *History { return &History{begun: time.Now(), inherited: []Inheritance{{}}} }

func (h *History) now() moment {
	h.order++
	return moment{h.order, time.Since(h.begun), len(h.inherited) - 1}
}

// LockPrefix begins the keys whose writes are not recorded.
const LockPrefix = "c/"

// An Inheritance is what a generation begins with.
type Inheritance struct {
	Items    []Change
	Revision uint64 // at which it first serves
	// Renumbered says that Revision counts from the index of its first snapshot, which must be above all earlier ones.
	Renumbered bool

	first uint64
}

// NextGeneration records that the cluster is lost, and what the next one begins with.
func (h *History) NextGeneration(next Inheritance) { h.inherited = append(h.inherited, next) }

// Generation returns the number of the present one, and of the earliest whose revisions it must exceed.
func (h *History) Generation() (present, ancestor int) {
	present = len(h.inherited) - 1
	for ancestor = present; h.inherited[ancestor].Renumbered; {
		ancestor--
	}
	return present, ancestor
}

// Loaded records that a server has loaded a snapshot.
func (h *History) Loaded(index uint64) {
	if present := &h.inherited[len(h.inherited)-1]; present.Renumbered {
		present.first = min(cmp.Or(present.first, index), index)
	}
}

// Invoke records that an operation begins.
func (h *History) Invoke(o *Operation) {
	o.invoked, o.returned, o.outcome = h.now(), never, Unknown
	h.operations = append(h.operations, o)
}

// Return records that an operation has ended. If it was answered, it has its Output or Page.
func (h *History) Return(o *Operation, outcome Outcome, err error) {
	o.returned, o.outcome, o.err = h.now(), outcome, err
}

// Watch records that a watch begins after the page of an answered read, with its prefix.
func (h *History) Watch(read *Operation) *Watch {
	w := &Watch{read: read, Reached: read.Page.Revision}
	h.watches = append(h.watches, w)
	return w
}

// Deliver records an event of a watch.
func (h *History) Deliver(w *Watch, c Change) {
	w.events, w.Reached = append(w.events, sighting{c, h.now(), w.read.Caller}), c.Revision
}

// Covers reports whether the watch has got as far as an answered write.
func (w *Watch) Covers(write *Operation) bool {
	return w.read.returned.generation == write.returned.generation && w.Reached >= write.Output.Revision
}

// Applied records a change of a custom machine, which has no watches.
func (h *History) Applied(server string, c Change) {
	if c.Revision > h.inherited[len(h.inherited)-1].Revision { // A recovered cluster repeats the commands of the lost one.
		h.applied = append(h.applied, sighting{c, h.now(), server})
	}
}
