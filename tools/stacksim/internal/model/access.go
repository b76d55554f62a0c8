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

// A Grant is an access rule that lets a client read, and optionally write, a prefix. For a custom state machine, Prefix is empty.
type Grant struct {
	Name, Prefix string
	Writes       bool
}

// An Identity holds the names in a client's certificates, and the time at which its last certificate expires.
type Identity struct {
	Names []string
	Until time.Duration
}

// A Permission is the right to read or write a key, or all keys with the prefix Key.
type Permission struct {
	Key    string
	Writes bool
}

// A ruleSet is one version of the access rules. Servers may enforce it until the last server has loaded the next version.
type ruleSet struct {
	grants []Grant
	until  time.Duration
}

// BeginRuleChange records that the servers are about to receive new access rules.
func (m *Model) BeginRuleChange(grants []Grant) {
	m.ruleSets = append(m.ruleSets, ruleSet{grants, math.MaxInt64})
}

// RuleVersions returns the number of versions of the access rules so far.
func (m *Model) RuleVersions() int { return len(m.ruleSets) }

// EndRuleChange records that all servers have loaded the latest access rules, so the previous rules no longer apply.
func (m *Model) EndRuleChange() { m.ruleSets[len(m.ruleSets)-2].until = m.reporter.Now() }

func (r ruleSet) allows(h *Identity, needs []Permission) bool {
	own := slices.DeleteFunc(slices.Clone(r.grants), func(g Grant) bool { return !slices.Contains(h.Names, g.Name) })
	for _, n := range needs {
		covers := func(g Grant) bool { return strings.HasPrefix(n.Key, g.Prefix) && (g.Writes || !n.Writes) }
		if !slices.ContainsFunc(own, covers) {
			return false
		}
	}
	return len(own) > 0
}

// MayAllow reports whether any server could have granted the permissions at or after the time since. A nil identity has all permissions.
func (m *Model) MayAllow(h *Identity, since time.Duration, needs ...Permission) bool {
	return h == nil || since <= h.Until &&
		slices.ContainsFunc(m.ruleSets, func(r ruleSet) bool { return r.until >= since && r.allows(h, needs) })
}

// MayForbid reports whether any access rules that a server could have enforced at or after the time since deny the permissions.
// While the rules change, MayAllow may be true as well.
func (m *Model) MayForbid(h *Identity, since time.Duration, needs ...Permission) bool {
	return h != nil && slices.ContainsFunc(m.ruleSets, func(r ruleSet) bool { return r.until >= since && !r.allows(h, needs) })
}

// CheckAllowed checks that a client that got a response had permission at some time after its call began. In a run's first cluster,
// the client must also have had permission at some time after the revision in the response was written.
func (m *Model) CheckAllowed(what any, h *Identity, since time.Duration, revision uint64, needs ...Permission) {
	if h == nil {
		return
	}
	steps := m.present().steps
	at := sort.Search(len(steps), func(i int) bool { return steps[i].store.Revision >= revision })
	if m.Generation() == 0 && at < len(steps) {
		since = max(since, steps[at].at)
	}
	if !m.MayAllow(h, since, needs...) {
		m.reporter.Fail(result.Access, "%v was answered, though %+v has not been allowed %+v since %v", what, *h, needs, since)
	}
}

// Permissions returns the permissions that a request requires.
func (r *Request) Permissions() (needs []Permission) {
	if wanted := r.Range; r.Command == nil && wanted.After > wanted.Prefix && !strings.HasPrefix(wanted.After, wanted.Prefix) {
		return nil // No key lies in the range.
	}
	if r.Command == nil {
		return []Permission{{Key: cmp.Or(r.Range.Key, r.Range.Prefix)}}
	}
	for _, c := range r.Command.If {
		needs = append(needs, Permission{c.Key, r.Command.Kind == Renew})
	}
	for _, c := range r.Command.Then {
		needs = append(needs, Permission{c.Key, true})
	}
	return needs
}

// checkSender checks that at least one of the senders of an executed command had permission for the command.
func (m *Model) checkSender(history *commandHistory, s *step) {
	if !slices.ContainsFunc(history.senders, func(r *Request) bool { return m.MayAllow(r.Identity, r.Began, r.Permissions()...) }) {
		m.reporter.Fail(result.Access, "entry %d has carried out what was not allowed: %v", s.index, history.senders)
	}
}
