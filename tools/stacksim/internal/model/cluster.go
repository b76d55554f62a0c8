package model

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A cluster holds the applied log of one cluster, and the state after each entry.
type cluster struct {
	*Model
	origin          Origin
	number          uint64 // number is the cluster ID, or 0 until a server has reported the ID.
	earlierRevision uint64 // earlierRevision is the highest revision of the lost clusters that this cluster was restored from.

	machine          machine
	steps            []*step // steps[0] holds the state before the first entry.
	events           []Event
	release, version uint32
	hasOldSessions   bool
	loaded           uint64 // loaded is the highest revision that any server has loaded from a snapshot or database.
	expiryTracker
	membership
}

// A step is a log entry, together with its effect and the state after it.
type step struct {
	entry
	effect
	store      Store
	at, served time.Duration // at is when the entry was first applied, and served is Model.HealthyTime at that moment.
	// first names the first server that reached this state, and hidden holds the checksums of its internal state. Every other
	// server must have the same checksums after this entry.
	first  string
	hidden InternalState
}

// A Replica describes the replicated state of one server, for comparison with the model.
type Replica struct {
	Name                  string
	Cluster, Index        uint64
	FeatureLevel, Version uint32
	// Keys holds all of the server's keys, or is nil if they were not sampled for this check.
	Keys *Page

	Internal InternalState
	// Began is the time at which the server last started or loaded a snapshot.
	Began time.Duration
}

// InternalState holds checksums of the replicated state that clients can't read.
type InternalState struct {
	Metadata, Sessions uint32
	Digests            uint32 // Digests covers the session table and the digest of each session's last command.
}

func (c *cluster) begin(index uint64, s Store) {
	c.machine = machine{settings: &c.settings, store: s}
	c.steps = []*step{{entry: entry{index: index}, store: s, at: c.reporter.Now(), served: c.HealthyTime}}
}

func (c *cluster) last() *step { return c.steps[len(c.steps)-1] }

// step returns the step of the entry with the given index, or nil if the model has no such step.
func (c *cluster) step(index uint64) *step {
	if len(c.steps) == 0 || index < c.steps[0].index || index > c.last().index {
		return nil
	}
	return c.steps[index-c.steps[0].index]
}

// clusterOf checks that a server belongs to the current cluster, and returns that cluster with its feature level and version updated.
func (m *Model) clusterOf(r *Replica) *cluster {
	c := m.present()
	if c.number = cmp.Or(c.number, r.Cluster); c.number != r.Cluster {
		m.reporter.Fail(result.OneCluster, "%s applies the log of cluster %016x, beside %016x", r.Name, r.Cluster, c.number)
	}
	c.release, c.version = max(c.release, r.FeatureLevel), max(c.version, r.Version)
	return c
}

// Loaded compares a server with the model after the server has loaded a snapshot or its database.
func (m *Model) Loaded(r *Replica, snapshotTerm uint64) {
	c := m.clusterOf(r)
	if len(c.steps) == 0 {
		c.restore(r.Index)
	}
	// A founder stores the keys with which the cluster begins as a snapshot of entry 1, which no server applies.
	if c.origin.Kind == Empty && c.last().index == 0 && r.Index == 1 {
		c.begin(1, c.machine.store)
		c.last().term = snapshotTerm
	}
	s := c.step(r.Index)
	if s == nil {
		m.reporter.Fail(result.ReplicasEqual, "%s has loaded entry %d, which no server has applied", r.Name, r.Index)
		return
	}
	c.loaded = max(c.loaded, s.store.Revision)
	c.compare(r, s, "loading")
}

// restore sets the initial state of a cluster that was restored from a backup, and checks that the cluster's revisions continue
// above the revisions of the lost cluster. first is the index of the first snapshot that a server loaded.
func (c *cluster) restore(first uint64) {
	backup := c.origin.Backup
	c.reporter.Evaluate(result.RevisionsRise)
	if lost := c.origin.Time.UnixMicro(); int64(first) < lost {
		c.reporter.Fail(result.RevisionsRise, "a cluster that was lost at microsecond %d continues at %d", lost, first)
	}
	if c.origin.Kind == Renumbered {
		if first < c.earlierRevision {
			c.reporter.Fail(result.RevisionsRise, "a restored cluster begins at %d, after revision %d", first, c.earlierRevision)
		}
		backup = Page{Revision: first}
		for _, item := range c.origin.Backup.Items {
			backup.Revision++
			item.Revision = backup.Revision
			backup.Items = append(backup.Items, item)
			item.TTL = 0
			c.events = append(c.events, Event{Item: item})
		}
	}
	c.begin(first, StoreOf(backup))
}

// Applying checks that the entry that a server is about to apply equals the entry that other servers have applied at that index. If
// no server has reached the index before, the model applies the entry to its own state.
func (m *Model) Applying(r *Replica, e *raft.Entry) {
	c := m.clusterOf(r)
	if c.step(r.Index) == nil || uint64(e.Index) != r.Index+1 {
		m.reporter.Fail(result.Linearizable, "%s applies entry %d after entry %d", r.Name, e.Index, r.Index)
	}
	if r.Index == c.last().index {
		c.advance(r, m.settings.decodeEntry(e))
	}
	s := c.step(r.Index + 1)
	if s.term != uint64(e.Term) || s.sum != checksumOf(e) {
		m.reporter.Fail(result.Linearizable, "entry %d is %v of term %d at %s, and %v of term %d at %s",
			s.index, m.settings.decodeEntry(e).command, e.Term, r.Name, s.command, s.term, s.first)
	}
}

// Applied compares a server's reply and state with the model after the server has applied an entry.
func (m *Model) Applied(r *Replica, reply []byte) {
	c := m.clusterOf(r)
	s := c.step(r.Index)
	if s.command != nil {
		m.reporter.Evaluate(s.rule())
	}
	if !bytes.Equal(reply, s.reply) {
		m.reporter.Fail(s.rule(), "%s answers entry %d, %v, with %.40q, and the model with %.40q",
			r.Name, s.index, s.command, reply, s.reply)
	}
	c.compare(r, s, "applying")
}

// rule returns the invariant that a wrong reply to this step's entry would violate.
func (s *step) rule() result.Rule {
	switch {
	case !s.executed:
		return result.AppliedOnce
	case s.response.Outcome == Mismatch:
		return result.Fenced
	case s.command.Kind == Tick && len(s.events) == 0:
		return result.NeverEarly
	case s.command.Kind == Tick:
		return result.Expires
	}
	return result.Linearizable
}

// advance applies a new entry to the model, and checks that the entry's command was allowed to take effect.
func (c *cluster) advance(r *Replica, e entry) {
	before := c.machine.store
	s := &step{entry: e, effect: c.machine.apply(&e), at: c.reporter.Now(), served: c.HealthyTime}
	s.store = c.machine.store
	c.steps, c.events = append(c.steps, s), append(c.events, s.events...)
	c.hasOldSessions = c.hasOldSessions || e.opens && r.FeatureLevel < protocol.CoordinationFeatureLevel
	if !s.executed {
		return
	}
	if release, version := c.settings.RequiredVersions(e.command); release > r.FeatureLevel || version > r.Version {
		c.reporter.Fail(result.ReplicasEqual, "entry %d is %v, which members of release %d and version %d can't apply",
			e.index, e.command, r.FeatureLevel, r.Version)
	}
	c.checkExpiry(r, before, s)
	requested := c.checkCause(s)
	for _, event := range s.events {
		if c.Changed != nil {
			c.Changed(event, requested)
		}
	}
}

// compare checks a server's keys against the model. The model can't predict the checksums of internal state, so compare checks the
// checksums against the first server that reached the same entry.
func (c *cluster) compare(r *Replica, s *step, doing string) {
	if r.Keys != nil {
		c.reporter.Evaluate(result.ReplicasEqual)
	}
	if r.Keys != nil && !s.store.shows(Range{}, r.Keys) {
		c.reporter.Fail(result.ReplicasEqual, "%s is wrong after %s entry %d, %v: %s",
			r.Name, doing, s.index, s.command, difference(*r.Keys, s.store.Read(Range{})))
	}
	if s.first == "" {
		s.first, s.hidden = r.Name, r.Internal
	}
	if !c.KeepsDigests() {
		r.Internal.Digests = s.hidden.Digests
	}
	if r.Internal != s.hidden {
		c.reporter.Fail(result.ReplicasEqual, "after %s entry %d, %s has %+v, and %s had %+v",
			doing, s.index, r.Name, r.Internal, s.first, s.hidden)
	}
}

// ContainsApplied reports whether log, which starts after the snapshot's index, contains every applied entry up to the index upTo.
func (m *Model) ContainsApplied(snapshot uint64, log []raft.Entry, upTo uint64) bool {
	for index := snapshot + 1; index <= upTo && m.present().step(index) != nil; index++ {
		at, s := int(index-snapshot-1), m.present().step(index)
		if at >= len(log) || uint64(log[at].Term) != s.term || checksumOf(&log[at]) != s.sum {
			return false
		}
	}
	return true
}

// CheckRecovery checks the keys that a disaster recovery built from a snapshot and the log after it. The log may be uncommitted.
func (m *Model) CheckRecovery(name string, snapshot uint64, log []raft.Entry, got Page) {
	c := m.present()
	if c.step(snapshot) == nil { // The server had not yet loaded the backup from which its cluster was restored.
		return
	}
	replayed := machine{settings: &m.settings, store: c.steps[0].store}
	for index := c.steps[0].index + 1; index <= snapshot; index++ {
		replayed.apply(&c.step(index).entry)
	}
	for i := range log {
		replayed.apply(new(m.settings.decodeEntry(&log[i])))
	}
	if !replayed.store.shows(Range{}, &got) {
		m.reporter.Fail(result.Durable, "a recovery misreads the snapshot of entry %d and %d further entries at %s: %s",
			snapshot, len(log), name, difference(got, replayed.store.Read(Range{})))
	}
}

// TermOf returns the term of an applied entry, or 0 if no server has applied the entry.
func (m *Model) TermOf(index uint64) uint64 {
	if s := m.present().step(index); s != nil {
		return s.term
	}
	return 0
}

// Duplicates counts the duplicates of a put that reached the log, and that a session prevented from being executed again.
func (m *Model) Duplicates(put *Command) (count int) {
	for _, s := range m.present().steps {
		if s.inSession && !s.executed && s.reply[0] != sessionEnded && slices.Equal(s.command.Then, put.Then) {
			count++
		}
	}
	return count
}
