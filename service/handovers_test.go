package service_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// Server 1 leads, and wants to leave for the reason in a row. A column gives the state of the other voters. Run the test with
// -v to see what each cell has measured, and with -tags=slow for all cells.
func TestHandovers(t *testing.T) {
	for i, row := range reasonsToLeave {
		for j, column := range statesOfVoters() {
			if slow.Pick((i+j)%handoverSample != 0, false) {
				continue
			}
			playHandover(t, row, column, time.Minute)
		}
	}
}

// handoverSample is the share of the cells that the quick tests play.
const handoverSample = 19

// Each lasting fault is played at the leader alone, at one other voter, and at all servers.
func TestHandoversEndAlthoughFaultsLastAnHour(t *testing.T) {
	slow.Test(t)
	lasts := slow.Pick(3*time.Minute, time.Hour)
	for _, row := range reasonsToLeave {
		if row.restarts {
			continue
		}
		playHandover(t, row, among(3, "healthy"), lasts)
		if row.isOnlyAtLeader {
			playHandover(t, row, among(3, "all full log", hasFullLog, hasFullLog), lasts)
			playHandover(t, row, among(3, "all hung machine", hasHungMachine, hasHungMachine), lasts)
		} else {
			playHandover(t, row, among(3, "all "+row.name, row.ailment, row.ailment), lasts)
		}
	}
	for _, a := range lastingAilments {
		playHandover(t, leavesWithHungMachine, among(3, "one "+a.name, a), lasts)
	}
	playHandover(t, leavesWithFullLog, among(3, "all slow disk", hasSlowDisk, hasSlowDisk), lasts)
	playHandover(t, leavesWithHungMachine, among(3, "all slow disk", hasSlowDisk, hasSlowDisk), lasts)
}

func playHandover(t *testing.T, row reasonToLeave, column stateOfVoters, lasts time.Duration) {
	t.Run(fmt.Sprintf("%s/%s of %d", row.name, column.name, column.voters), func(t *testing.T) {
		t.Parallel()
		h := &handoverCell{row: row, column: column, lasts: lasts}
		fixtures.WithCluster(t, column.voters, h.configure, h.play)
	})
}

// An ailment is something that is wrong with one server. Its zero value is health.
type ailment struct {
	name  string
	begin func(h *handoverCell, id raft.ID)

	isSudden     bool          // It begins when the leader wants to leave, instead of 15 seconds earlier.
	needsWrites  bool          // It takes effect once enough has been written.
	storesNoVote bool          // The server takes no part in elections.
	storesNone   bool          // The server stores no entries.
	cannotApply  bool          // The server would serve no client as leader.
	syncs        time.Duration // This is how long a sync of the server takes.
}

func (a ailment) canLead() bool { return !a.storesNone && !a.cannotApply }

func slowDisk(name string, syncs time.Duration) ailment {
	return ailment{name: name, syncs: syncs, begin: func(h *handoverCell, id raft.ID) { slowSyncs(syncs)(h.Cluster, id) }}
}

func suddenly(a ailment) ailment {
	a.isSudden = true
	return a
}

var (
	isDead   = ailment{name: "dead", storesNone: true, storesNoVote: true, begin: func(h *handoverCell, id raft.ID) { h.Kill(id) }}
	isCutOff = ailment{name: "cut off", storesNone: true, storesNoVote: true, begin: func(h *handoverCell, id raft.ID) { h.Isolate(id) }}
	// To its peers, a frozen process looks like one that has just been cut off.
	isFrozen    = ailment{name: "frozen", storesNone: true, storesNoVote: true, isSudden: true, begin: isCutOff.begin}
	isLagging   = slowDisk("lagging", 4*time.Second)
	hasSlowDisk = slowDisk("slow disk", time.Second)
	hasFullDisk = ailment{name: "full disk", storesNone: true, needsWrites: true, begin: func(h *handoverCell, id raft.ID) {
		h.Disk(id).SetFree(0)
	}}
	hasFullLog = ailment{name: "full log", storesNone: true, needsWrites: true, begin: func(h *handoverCell, id raft.ID) {
		h.machines[id].failsSnapshots.Store(true)
	}}
	hasHungDisk = ailment{name: "hung disk", storesNone: true, storesNoVote: true, begin: func(h *handoverCell, id raft.ID) {
		h.Disk(id).SetDelay(func(o memfs.Operation) time.Duration {
			if o.Kind == memfs.Sync && delayOfFile(o, time.Hour) > 0 {
				<-h.over
			}
			return 0
		})
	}}
	hasHungMachine = ailment{name: "hung machine", cannotApply: true, begin: func(h *handoverCell, id raft.ID) {
		h.machines[id].hangs.Store(true)
	}}
	// One sync takes 0.7 seconds.
	stumbles = ailment{name: "stumbles", isSudden: true, begin: func(h *handoverCell, id raft.ID) {
		var once atomic.Bool
		h.Disk(id).SetDelay(func(o memfs.Operation) time.Duration {
			if o.Kind == memfs.Sync && delayOfFile(o, time.Hour) > 0 && !once.Swap(true) {
				return 700 * time.Millisecond
			}
			return 0
		})
		h.write(1, 0)
	}}
	// The server is silent for 1.7 seconds.
	pauses = ailment{name: "pauses", isSudden: true, begin: func(h *handoverCell, id raft.ID) {
		time.AfterFunc(1700*time.Millisecond, h.isolate(id))
	}}

	lastingAilments = []ailment{isDead, isCutOff, isFrozen, isLagging, hasSlowDisk, hasFullDisk, hasHungDisk, hasFullLog, hasHungMachine}
)

// A stateOfVoters is a column of the table.
type stateOfVoters struct {
	name   string
	voters int
	of     map[raft.ID]ailment
}

// among returns a column in which the servers from 2 on have the given ailments.
func among(voters int, name string, ailments ...ailment) stateOfVoters {
	column := stateOfVoters{name, voters, map[raft.ID]ailment{}}
	for i, a := range ailments {
		column.of[raft.ID(2+i)] = a
	}
	return column
}

func statesOfVoters() []stateOfVoters {
	justSlow := suddenly(slowDisk("slow disk", 2*time.Second))
	columns := []stateOfVoters{
		among(3, "healthy"),
		among(3, "stumbles and lagging", stumbles, isLagging),
		among(3, "pauses and lagging", pauses, isLagging),
		among(3, "all suddenly slow", justSlow, justSlow),
		among(3, "hung machine and slow disk", hasHungMachine, hasSlowDisk),
		among(5, "healthy"),
		among(5, "mixed", hasHungMachine, hasFullLog, hasSlowDisk),
		among(5, "three hung machine", hasHungMachine, hasHungMachine, hasHungMachine),
		among(5, "all slow disk", hasSlowDisk, hasSlowDisk, hasSlowDisk, hasSlowDisk),
	}
	for _, a := range lastingAilments {
		columns = append(columns, among(3, "one "+a.name, a), among(3, "all "+a.name, a, a), among(5, "two "+a.name, a, a))
	}
	return columns
}

// A reasonToLeave is a row of the table.
type reasonToLeave struct {
	ailment
	// bound is the time within which docs/program/failover.md and server/README.md promise that writes resume.
	bound          time.Duration
	target         raft.ID // The operator names this voter.
	restarts       bool    // Server 1 stops, and starts again a second later.
	isDiverged     bool    // Server 1 is elected while its data is in doubt.
	isOnlyAtLeader bool    // The reason is no ailment of the columns.
}

const (
	boundAfterStop  = 5 * time.Second
	boundAfterStall = 15 * time.Second
)

var (
	leavesWithFullLog     = reasonToLeave{ailment: hasFullLog, bound: boundAfterStall}
	leavesWithHungMachine = reasonToLeave{ailment: hasHungMachine, bound: boundAfterStall}

	reasonsToLeave = []reasonToLeave{
		{bound: boundAfterStop, restarts: true, ailment: ailment{name: "server closes", begin: func(h *handoverCell, _ raft.ID) {
			h.closeAndRestart(h.Services[1].Server().Close)
		}}},
		{bound: boundAfterStop, restarts: true, ailment: ailment{name: "service closes", begin: func(h *handoverCell, _ raft.ID) {
			h.closeAndRestart(h.Services[1].Close)
		}}},
		leavesWithFullLog,
		leavesWithHungMachine,
		{bound: boundAfterStall, ailment: hasFullDisk},
		{bound: boundAfterStall, ailment: hasHungDisk},
		{ailment: slowDisk("slow disk", 2*time.Second)},
		{bound: boundAfterStop, isOnlyAtLeader: true, isDiverged: true, ailment: ailment{
			name: "diverged", cannotApply: true, begin: func(*handoverCell, raft.ID) {},
		}},
		{bound: boundAfterStop, isOnlyAtLeader: true, ailment: ailment{name: "operator", begin: (*handoverCell).requestTransfer}},
		{bound: boundAfterStop, isOnlyAtLeader: true, target: 2, ailment: ailment{name: "operator names 2", begin: (*handoverCell).requestTransfer}},
	}
)

func (h *handoverCell) ailmentOf(id raft.ID) ailment {
	if id == 1 {
		return h.row.ailment
	}
	return h.column.of[id]
}

// syncsNeeded reports whether some majority can serve, and returns the longest sync that a handover to that majority waits for.
func (h *handoverCell) syncsNeeded() (syncs time.Duration, canServe bool) {
	var stores, leads []time.Duration // These are the syncs of the servers that store entries, and that can lead.
	for id := range raft.ID(h.column.voters) {
		if a := h.ailmentOf(id + 1); !a.storesNone {
			stores = append(stores, a.syncs)
			if a.canLead() {
				leads = append(leads, a.syncs)
			}
		}
	}
	quorum := h.column.voters/2 + 1
	if len(stores) < quorum || len(leads) == 0 {
		return 0, false
	}
	if h.row.restarts { // The others must do without server 1 for a while.
		quorum = min(quorum+1, len(stores))
	}
	slices.Sort(stores)
	if h.row.canLead() && len(leads) > 1 { // Server 1 could stay, but does not want to.
		leads = leads[1:]
	}
	return max(stores[quorum-1], slices.Min(leads), h.row.syncs, h.ailmentOf(h.row.target).syncs), true
}

// judge checks what a cell has measured.
func (h *handoverCell) judge(m handoverMeasures) {
	h.Logf("resumed after %v, failed for %v, leader %d, %d terms, last error: %v", m.resumed, m.failed, m.leader, m.terms, m.lastErr)
	if m.terms > 6 || m.lateTerms > 0 {
		h.Errorf("got %d terms, %d of them late, want at most 6 and none", m.terms, m.lateTerms)
	}
	syncs, canServe := h.syncsNeeded()
	if !canServe {
		return
	}
	outage := m.resumed
	if h.row.isOnlyAtLeader && h.row.canLead() { // The leader serves between the attempts that an operator has asked for.
		outage = m.failed
	}
	if limit := h.row.bound + 10*syncs; outage > limit {
		h.Errorf("got an outage of %v, want at most %v", outage, limit)
	}
	target, hasHealthyVoter := h.ailmentOf(h.row.target), len(h.column.of) < h.column.voters-1
	switch {
	case m.leader == 0 || !h.ailmentOf(m.leader).canLead():
		h.Errorf("got the leader %d, want one that can serve", m.leader)
	case h.row.target == 0 && hasHealthyVoter && m.leader == 1, h.row.target != 0 && target.name == "" && m.leader != h.row.target:
		h.Errorf("got the leader %d, want a healthy successor", m.leader)
	case !target.canLead() && !target.isSudden && m.failed > 0:
		h.Errorf("writes failed for %v, want no attempt to transfer to server %d", m.failed, h.row.target)
	}
}
