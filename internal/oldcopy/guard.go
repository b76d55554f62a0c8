package oldcopy

import "github.com/driftless-raft/driftless/raft"

// Settings are the limits of a [Guard].
type Settings struct {
	// MaxBoots is how many boots the history holds, at least one.
	MaxBoots int
	// ElectionTimeout limits the wait for peers. The core would not campaign earlier anyway.
	ElectionTimeout raft.Duration
	// GenerationInterval is the shortest time between two generations.
	GenerationInterval raft.Duration
	// ReportInterval is the shortest time between two reports of committed entries.
	ReportInterval raft.Duration
}

// Effects are what the caller of a [Guard] must do.
type Effects struct {
	Save    bool // make [Guard.State] durable
	Advance bool // make [Guard.NextGeneration] durable, and call [Guard.Advanced] or [Guard.AdvanceFailed]
	Report  bool // send [Guard.Report] to all peers
}

// A Report is what a server tells its peers about its store.
type Report struct {
	// Generation is zero if the server's release has no generations, or the server could never save one.
	Generation Generation
	Index      raft.Index // Index is the last committed entry that is durable in the store.
}

// Never is the deadline of a guard that has nothing to do.
const Never = ^raft.Instant(0)

// A Guard keeps one process out of the cluster if its store is an old copy, and remembers the stores of its peers.
type Guard struct {
	settings Settings
	state    State
	log      Log       // log is the log as of the last Start or Update.
	ledTerm  raft.Term // the last term in which this process was the leader

	unsavedBoot uint64 // the number of this boot, until it is in the history
	starting    bool   // the first attempt to save this boot has not ended, so nothing was sent yet

	silent    map[raft.ID]bool // the peers whose answers are awaited
	waitUntil raft.Instant     // waitUntil ends the wait, and is 0 until the wait has begun.

	advancedFor logVersion   // advancedFor is the version of the log when the present generation began.
	advanceAt   raft.Instant // advanceAt is the earliest time for the next generation.
	reported    Report
	reportAt    raft.Instant // reportAt is the earliest time for the next report of entries.
}

// NewGuard returns the guard of a process that has found a state in its store.
func NewGuard(settings Settings, stored *State) Guard {
	return Guard{settings: settings, state: stored.clone(settings.MaxBoots)}
}

// Start begins a boot. bootID must be random and not zero. peers are the servers whose answers must be awaited. A new
// member passes none, because it has nothing that it could have forgotten. The caller must send nothing until it has
// carried out the effects.
func (g *Guard) Start(now raft.Instant, bootID uint64, log Log, peers []raft.ID) Effects {
	g.log, g.unsavedBoot, g.starting = log, bootID, true
	g.reported.Generation = g.state.History.Generation()
	g.silent = map[raft.ID]bool{}
	for _, peer := range peers {
		g.silent[peer] = true
	}
	g.advancedFor, g.advanceAt = log.version(), now+raft.Instant(g.settings.GenerationInterval)
	return Effects{Advance: !g.state.Refused}
}

// Admitted reports whether the server may exchange messages and serve requests.
func (g *Guard) Admitted() bool { return len(g.silent) == 0 && !g.state.Refused }

// Awaits reports whether the server still waits for a peer's answer.
func (g *Guard) Awaits(peer raft.ID) bool { return g.silent[peer] }

// Wait tells the guard the time while the server is not admitted. The first call starts the timeout, so it should come
// as soon as peers can answer, and no earlier.
func (g *Guard) Wait(now raft.Instant) {
	switch {
	case g.waitUntil == 0:
		g.waitUntil = now + raft.Instant(g.settings.ElectionTimeout)
	case now >= g.waitUntil:
		g.silent = nil
	}
}

// Update tells the guard the time and the state of the log once the server is admitted.
func (g *Guard) Update(now raft.Instant, log Log) (do Effects) {
	g.log = log
	report := g.Report(log)
	g.state.Committed = max(g.state.Committed, report.Index)
	if report.Index > g.reported.Index && now >= g.reportAt {
		g.reported.Index, g.reportAt = report.Index, now+raft.Instant(g.settings.ReportInterval)
		do.Report = true
	}
	if report.Generation != g.reported.Generation {
		g.reported.Generation = report.Generation
		do.Report = true
	}
	if log.version() != g.advancedFor && now >= g.advanceAt {
		g.advancedFor, g.advanceAt = log.version(), now+raft.Instant(g.settings.GenerationInterval)
		do.Advance = true
	}
	return do
}

// Deadline returns when Wait or Update must be called, even if the log stays as it is.
func (g *Guard) Deadline() raft.Instant {
	if !g.Admitted() {
		return g.waitUntil
	}
	deadline := Never
	if g.log.durableCommit() > g.reported.Index {
		deadline = g.reportAt
	}
	if g.log.version() != g.advancedFor {
		deadline = min(deadline, g.advanceAt)
	}
	return deadline
}

// Report returns what peers may be told now.
func (g *Guard) Report(log Log) Report {
	return Report{Generation: g.state.History.Generation(), Index: log.durableCommit()}
}

// State returns a copy of what the store should hold.
func (g *Guard) State() State { return g.state.clone(g.settings.MaxBoots) }

// NextGeneration is State with a later generation. Nothing else may be saved until the guard knows the outcome.
func (g *Guard) NextGeneration() State {
	next := g.State()
	g.advance(&next.History)
	return next
}

func (g *Guard) advance(h *History) {
	if g.unsavedBoot != 0 {
		h.Start(g.unsavedBoot)
	} else {
		h.Advance()
	}
}

// Advanced tells the guard that the next generation is durable. The next Update reports that generation.
func (g *Guard) Advanced() (do Effects) {
	g.advance(&g.state.History)
	if g.starting {
		// What a boot found in the log counts only if the boot was saved before it sent anything. Otherwise peers
		// attribute its acknowledgements to the previous boot. A failed write may still reach the disk, so the finding
		// is saved by a second write, after the first has succeeded.
		g.state.Found[g.unsavedBoot] = g.log.LogEnd
		g.reported.Generation = g.state.History.Generation() // each connection begins with a report
		do.Save = true
	}
	g.unsavedBoot, g.starting = 0, false
	return do
}

// AdvanceFailed tells the guard that the next generation could not be saved, as on a full disk. The present generation
// stays in use. The guard tries again even if the log does not change, since the saved state would otherwise never
// cover the last entries.
func (g *Guard) AdvanceFailed() { g.advancedFor, g.starting = logVersion{}, false }
