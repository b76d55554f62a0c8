package model

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A Grant lets a name read a prefix, or write it too. For a custom machine the prefix is empty.
type Grant struct {
	Name, Prefix string
	Writes       bool
}

// A Holder has certificates with some names, of which the last expires at some time.
type Holder struct {
	Names []string
	Until time.Duration
}

// A Need is the right to read or write a key, or all keys with that prefix.
type Need struct {
	Key    string
	Writes bool
}

// A ruling is the content of the file, from when the first server has it until the last has taken in another.
type ruling struct {
	grants []Grant
	until  time.Duration
}

// Rule says that servers are about to get new rules.
func (m *Model) Rule(grants []Grant) { m.rulings = append(m.rulings, ruling{grants, math.MaxInt64}) }

// Rulings counts the calls of Rule.
func (m *Model) Rulings() int { return len(m.rulings) }

// RulesArrived says that all servers have the last rules.
func (m *Model) RulesArrived() { m.rulings[len(m.rulings)-2].until = m.judge.Now() }

func (r ruling) allows(h *Holder, needs []Need) bool {
	own := slices.DeleteFunc(slices.Clone(r.grants), func(g Grant) bool { return !slices.Contains(h.Names, g.Name) })
	for _, n := range needs {
		covers := func(g Grant) bool { return strings.HasPrefix(n.Key, g.Prefix) && (g.Writes || !n.Writes) }
		if !slices.ContainsFunc(own, covers) {
			return false
		}
	}
	return len(own) > 0
}

// MayAllow reports whether any server can have allowed something since a time. A nil holder may do all.
func (m *Model) MayAllow(h *Holder, since time.Duration, needs ...Need) bool {
	return h == nil || since <= h.Until &&
		slices.ContainsFunc(m.rulings, func(r ruling) bool { return r.until >= since && r.allows(h, needs) })
}

// MayForbid is the same for a refusal. While rules change, both can be true.
func (m *Model) MayForbid(h *Holder, since time.Duration, needs ...Need) bool {
	return h != nil && slices.ContainsFunc(m.rulings, func(r ruling) bool { return r.until >= since && !r.allows(h, needs) })
}

// CheckAllowed checks that a holder may have got an answer to a call that began at some time. If that shows a revision,
// the right must have lasted until then.
func (m *Model) CheckAllowed(what any, h *Holder, since time.Duration, revision uint64, needs ...Need) {
	if h == nil {
		return
	}
	steps := m.present().steps
	at := sort.Search(len(steps), func(i int) bool { return steps[i].store.Revision >= revision })
	if m.Generation() == 0 && at < len(steps) {
		since = max(since, steps[at].at)
	}
	if !m.MayAllow(h, since, needs...) {
		m.judge.Fail(result.Access, "%v was answered, though %+v has not been allowed %+v since %v", what, *h, needs, since)
	}
}

// Needs returns the rights that a request needs.
func (r *Request) Needs() (needs []Need) {
	if wanted := r.Range; r.Command == nil && wanted.After > wanted.Prefix && !strings.HasPrefix(wanted.After, wanted.Prefix) {
		return nil // No key lies in the range.
	}
	if r.Command == nil {
		return []Need{{Key: cmp.Or(r.Range.Key, r.Range.Prefix)}}
	}
	for _, c := range r.Command.If {
		needs = append(needs, Need{c.Key, r.Command.Kind == Renew})
	}
	for _, c := range r.Command.Then {
		needs = append(needs, Need{c.Key, true})
	}
	return needs
}

// checkSender checks that a command, which has taken effect, was allowed to one of those who have sent it.
func (m *Model) checkSender(a *account, s *step) {
	if !slices.ContainsFunc(a.senders, func(r *Request) bool { return m.MayAllow(r.Holder, r.Began, r.Needs()...) }) {
		m.judge.Fail(result.Access, "entry %d has carried out what was not allowed: %v", s.index, a.senders)
	}
}
