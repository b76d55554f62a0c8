// Package model says what the service promises, as one sequential program, and checks a run against that at each step.
//
// The model applies each entry of the log when the first server does, and so knows every state that the cluster has
// had, and since when. That leaves nothing to search for:
//
//   - Each server must give the model's response to each entry, and have the model's state after each entry and load.
//   - Each command that takes effect must be one that a caller has sent, and that caller gets the model's response.
//   - Each read, list, mirror and backup must show a state that was present at some time that its freshness allows.
//   - Each watch must deliver the model's events.
//
// It shares no code with the product's state machines, and decodes their commands itself. It does no I/O, and reads no
// clock but its judge's.
package model

import (
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A Judge tells the time, and takes the verdicts.
type Judge interface {
	Now() time.Duration
	// Fail does not return.
	Fail(rule result.Rule, format string, values ...any)
	// Evaluate says that the conditions of some rules hold, so that the check that follows could break them.
	Evaluate(rules ...result.Rule)
	Exempt(exemption result.Exemption)
}

// Settings are those of the servers that decide what is answered.
type Settings struct {
	Sessions, Events                int
	StartsPerTick, DeletionsPerTick int
	// Decode and Encode translate the commands and responses of the machine.
	Decode func([]byte) Command
	Encode func(*Command, Response) []byte
	// Needs returns the release and the machine's version that must be in force for a command.
	Needs func(*Command) (release, version uint32)
}

// A Model is that of one run.
type Model struct {
	// SlewedUntil is when a server's clock has last run fast or slow, by at most a fifth.
	SlewedUntil time.Duration
	// Served is for how long the cluster has had a leader that works, and no fault.
	Served time.Duration
	// Changed, unless nil, is told of each event, and whether a recorded request has caused it.
	Changed func(e Event, requested bool)

	judge    Judge
	settings Settings
	clusters []*cluster          // all that have served at the addresses, one after the other
	accounts map[string]*account // by command
	rulings  []ruling
}

// New returns the model of a cluster that is about to be created, without keys.
func New(judge Judge, settings Settings) *Model {
	m := &Model{judge: judge, settings: settings, accounts: map[string]*account{}}
	m.Replace(Origin{})
	return m
}

// An Origin is what a cluster begins with.
type Origin struct {
	Kind   OriginKind
	Backup Page
	// Time is the true one, from which a restored cluster counts on whatever a single clock says.
	Time time.Time
}

// An OriginKind says how a cluster gets its backup.
type OriginKind int

// The kinds.
const (
	Empty      OriginKind = iota
	Renumbered            // the store's items get the revisions after the first index
	Verbatim              // a custom machine's state stays as it is
	KeyByKey              // commands put the items
)

// Replace says that the cluster is lost, and what the next one begins with.
func (m *Model) Replace(origin Origin) {
	c := &cluster{Model: m, origin: origin}
	c.leaders, c.disks = map[raft.Term]raft.Member{}, map[raft.Member]int{}
	if origin.Kind == Renumbered {
		c.exceeds = max(m.present().exceeds, m.Now().Revision)
	}
	if origin.Kind == Empty || origin.Kind == KeyByKey {
		c.begin(0, Store{})
	}
	m.clusters = append(m.clusters, c)
}

// BeginWith says that the machines of a new cluster hold some keys before its first entry.
func (m *Model) BeginWith(keys Page) { m.present().begin(0, StoreOf(keys)) }

func (m *Model) present() *cluster { return m.clusters[len(m.clusters)-1] }

// Generation counts the clusters before the present one.
func (m *Model) Generation() int { return len(m.clusters) - 1 }

// Now returns the present state.
func (m *Model) Now() Store { return m.present().machine.store }

// LastIndex returns the last entry that any server has applied.
func (m *Model) LastIndex() uint64 { return m.present().last().index }

// Versions returns the release and the machine's version that are in force.
func (m *Model) Versions() (release, version uint32) { return m.present().release, m.present().version }

// KeepsDigests reports whether all sessions were opened under a release that refuses a number's second use for good.
func (m *Model) KeepsDigests() bool {
	return m.present().release >= protocol.CoordinationFeatureLevel && !m.present().hasOldSessions
}

// HasEndedSessions reports whether any session of the run has ended.
func (m *Model) HasEndedSessions() bool { return m.Generation() > 0 || m.present().machine.hasEvicted }
