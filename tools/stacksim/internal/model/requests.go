package model

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// An Outcome is what a caller knows of a request.
type Outcome string

// The outcomes.
const (
	Answered Outcome = "answered"
	Refused  Outcome = "refused" // it has no effect, now or later
	Unknown  Outcome = "of unknown outcome"
)

// AnyAge is the staleness of a read without a bound.
const AnyAge = time.Duration(math.MaxInt64)

// LockPrefix begins the keys of locks. The Go client writes to them by itself.
const LockPrefix = "lock/"

// A Request is a write or a read, with its answer.
type Request struct {
	Caller string
	// Holder is nil for a caller that may use all data.
	Holder *Holder

	Command *Command // nil for a read
	// Term, unless 0, is the only one in which the command may enter the log.
	Term uint64
	// Bound says that the command may take effect only in the cluster that is there when it is sent.
	Bound bool
	// Done and Number are those of the response, as far as the caller is told them.
	Done   *bool
	Number *uint64

	Range     Range
	Staleness time.Duration
	Page      Page

	Began      time.Duration
	generation int
	steps      int // of its cluster, when it began
	account    *account
	execution  *execution
}

func (r *Request) String() string {
	if r.Command != nil {
		return fmt.Sprintf("%s, from %v: %v", r.Caller, r.Began, r.Command)
	}
	return fmt.Sprintf("%s, from %v: read %+v", r.Caller, r.Began, r.Range)
}

// An account is what has become of all requests with one command. Most commands have a value of their own, but
// deletions and renewals can only be counted.
type account struct {
	open       int // the requests that were not refused
	refusal    string
	senders    []*Request
	executions []*execution
}

type execution struct {
	*step
	generation, position int
	claimed              bool // by an answer
}

// Invoke records that a request begins.
func (m *Model) Invoke(r *Request) {
	r.Began, r.generation, r.steps = m.judge.Now(), m.Generation(), len(m.present().steps)
	if r.Command != nil {
		r.account = m.accountOf(r.Command)
		r.account.open++
		r.account.senders = append(r.account.senders, r)
	}
}

func (m *Model) accountOf(c *Command) *account {
	name := c.String()
	if m.accounts[name] == nil {
		m.accounts[name] = &account{}
	}
	return m.accounts[name]
}

// MayAdd says that an operator restores a backup into the living cluster, which adds the missing keys.
func (m *Model) MayAdd(backup Page) { m.present().adding = append(m.present().adding, backup.Items...) }

// checkCause checks that a command was wanted, and reports whether by a recorded request.
func (c *cluster) checkCause(before Store, s *step) (requested bool) {
	command := s.command
	restores := func(item Item) bool {
		return command.Kind == Swap && command.If[0] == Condition{Key: item.Key} && command.Then[0].Value == item.Value
	}
	switch {
	case command.Kind == Tick || command.Kind == Invalid:
		return false
	case slices.ContainsFunc(c.adding, restores):
		c.Invoke(&Request{Caller: "the operator", Command: command})
	case c.origin.Kind == KeyByKey && slices.ContainsFunc(c.origin.Backup.Items, restores):
		if !c.isWhole(before) {
			return false
		}
		// A caller may send an equal command, since empty values are not unique. The operator's must have no effect now.
		if a := c.accountOf(command); len(s.events) == 0 {
			c.Invoke(&Request{Caller: "the operator", Command: command})
		} else if len(a.executions) >= a.open {
			c.judge.Fail(result.AppliedOnce, "entry %d, %v, restores a key again", s.index, command)
		}
	case !c.isWhole(before):
		c.judge.Fail(result.AllOrNothing, "entry %d, %v, comes before the end of the restore", s.index, command)
	case command.isOfLock():
		return false
	}
	a := c.accountOf(command)
	a.executions = append(a.executions, &execution{step: s, generation: c.Generation(), position: len(c.steps) - 1})
	c.balance(a)
	c.checkSender(a, s)
	return true
}

// isOfLock reports whether a command takes, renews or frees a lock.
func (c *Command) isOfLock() bool {
	return c.Kind != Swap && len(c.If) == 1 && strings.HasPrefix(c.If[0].Key, LockPrefix) &&
		(c.Kind == Renew || len(c.Then) == 1 && c.Then[0].Key == c.If[0].Key)
}

// isWhole reports whether a state has all of the cluster's backup.
func (c *cluster) isWhole(s Store) bool {
	return c.origin.Kind != KeyByKey || s.Revision >= uint64(len(c.origin.Backup.Items))
}

func (m *Model) balance(a *account) {
	if len(a.executions) <= a.open {
		return
	}
	switch last := a.executions[len(a.executions)-1]; {
	case a.refusal != "":
		m.judge.Fail(result.RefusedNever, "entry %d has carried out a request that was refused: %s", last.index, a.refusal)
	case a.open == 0:
		m.judge.Fail(result.Linearizable, "entry %d is %v, which no caller has sent", last.index, last.command)
	default:
		m.judge.Fail(result.AppliedOnce, "%v was sent %d times, and carried out once more: first as entry %d, last as %d",
			last.command, a.open, a.executions[0].index, last.index)
	}
}

// Return checks how a request has ended. One in a session may be answered again later.
func (m *Model) Return(r *Request, outcome Outcome, err error) {
	if !m.MayAllow(r.Holder, r.Began, r.Needs()...) { // Only a forbidden request puts the access rules to the test.
		m.judge.Evaluate(result.Access)
	}
	if outcome == Answered || r.Page.More {
		m.CheckAllowed(r, r.Holder, r.Began, r.Page.Revision, r.Needs()...)
	}
	switch {
	case r.Command == nil && (outcome == Answered || r.Page.More): // The pages before an error count, too.
		m.checkRead(r)
	case outcome == Answered:
		m.checkWrite(r)
	case outcome == Refused && r.Command != nil:
		m.judge.Evaluate(result.RefusedNever)
		r.account.open--
		r.account.refusal = fmt.Sprintf("%v: %v", r, err)
		m.balance(r.account)
	}
}

func (m *Model) checkWrite(r *Request) {
	var responses []Response
	for _, e := range r.account.executions {
		isEarlier := e.generation < r.generation || e.generation == r.generation && e.position < r.steps
		// An equal command that names no term may have claimed the execution of one that does.
		if e != r.execution && (isEarlier || e.claimed && r.Term == 0 || r.execution != nil) {
			continue
		}
		responses = append(responses, e.response)
		if r.Done != nil && *r.Done != (e.response.Outcome == Done) || r.Number != nil && *r.Number != e.response.Number ||
			r.Term != 0 && r.Term != e.term {
			continue
		}
		if r.Number != nil { // Without it, the answer may as well be that to another execution.
			e.claimed, r.execution = true, e
		}
		if r.Bound && e.generation != r.generation {
			m.judge.Fail(result.OneCluster, "%v was carried out by a later cluster", r)
		}
		return
	}
	m.judge.Fail(result.Linearizable, "%v was answered with done=%t and %d, for term %d; the model has the responses %+v",
		r, r.Done != nil && *r.Done, *cmp.Or(r.Number, new(uint64)), r.Term, responses)
}

// shown returns the latest step that explains a read, with its cluster and the time at which it ceased to be present.
func (m *Model) shown(r *Request) (_ *cluster, _ *step, until time.Duration) {
	for _, c := range slices.Backward(m.clusters[r.generation:]) {
		until = AnyAge
		for _, s := range slices.Backward(c.steps) {
			if s.store.shows(r.Range, &r.Page) && (r.Page.Cluster == 0 || c.number == 0 || r.Page.Cluster == c.number) {
				return c, s, until
			}
			until = s.at
		}
	}
	return nil, nil, 0
}

func (m *Model) checkRead(r *Request) {
	c, s, until := m.shown(r)
	if until < r.Began && r.Staleness > 0 && r.Staleness != AnyAge {
		m.judge.Evaluate(result.StaleBound)
	}
	switch age := r.Began - until; {
	case s == nil:
		m.failView(r.String(), r.Range, r.Page)
	case !c.isWhole(s.store) && r.Staleness == AnyAge:
		m.judge.Exempt(result.PartlyRestored)
	case !c.isWhole(s.store) && c == m.clusters[r.generation]:
		m.judge.Fail(result.AllOrNothing, "%v shows a part of the backup: %+v", r, r.Page)
	case age <= r.Staleness:
	case until < m.SlewedUntil && age <= r.Staleness*5/4:
		m.judge.Exempt(result.BoundStretched)
	case r.Staleness > 0:
		m.judge.Fail(result.StaleBound, "%v shows entry %d, outdated for %v instead of %v", r, s.index, age, r.Staleness)
	default:
		m.judge.Fail(result.Linearizable, "%v shows entry %d, outdated since %v: %+v", r, s.index, until, r.Page)
	}
}

// failView explains a page that fits no state.
func (m *Model) failView(who string, r Range, got Page) {
	c := m.present()
	if got.Cluster != 0 && got.Cluster != c.number {
		m.judge.Fail(result.OneCluster, "%s is served by cluster %016x instead of %016x", who, got.Cluster, c.number)
	}
	for _, s := range slices.Backward(c.steps) {
		if r.Key != "" || s.store.Revision == got.Revision {
			m.judge.Fail(result.Linearizable, "%s fits no state: %s", who, difference(got, s.store.Read(r)))
		}
	}
	m.judge.Fail(result.AllOrNothing, "%s shows revision %d, with which no command has ended", who, got.Revision)
}
