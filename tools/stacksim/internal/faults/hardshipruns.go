package faults

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// The hardships of a fault begin one after the other, and overlap. The machines are then repaired in any order. Between the
// repairs, the applications must usually be served, unless there is no quorum.

// A faultyMachine is a machine that has hardships, together with the functions that end them.
type faultyMachine struct {
	at   *world.Machine
	ends []func()
	// symptoms lists server states and problems. The status must report at least one of them for the machine.
	symptoms []string
}

// runHardships injects a fault's hardships into a healthy cluster, checks the service and the status, and repairs the machines.
func (f *fault) runHardships() {
	f.HasHardships = true
	f.clients.AwaitService() // Let the clients learn the members' addresses, which they do when first served.
	if f.IsDrill {
		f.clients.AwaitApplications()
	}
	faulty := f.beginHardships(func() { time.Sleep(f.upTo(time.Millisecond, 300*time.Millisecond, 3*time.Second)) })
	checked := slices.Clone(faulty)
	if f.oneIn(3) && !f.HasSlowDisks() { // The manual promises no time for a failover on slow disks.
		hit := f.addTransientFault() // Don't expect symptoms from the server that was hit, because a restart may have ended its pause.
		checked = slices.DeleteFunc(checked, func(b faultyMachine) bool { return b.at == hit })
	}
	f.checkService(checked)
	if len(f.Hardships) == 1 && f.HasQuorum() && f.isSimple() {
		f.clients.AwaitService()
		if f.IsDrill && f.oneIn(2) {
			f.HasHardships = false
			f.testClaims()
			f.AllowFailures(0)
			f.HasHardships = true
		}
	}
	f.repairInTurn(faulty, f.clients.AwaitApplications)
	if len(f.moved) > 0 {
		f.moveBack()
	}
	if f.IsDrill {
		f.expectNoWarning()
	}
}

// isSimple reports whether runHardships may demand a write from the callers' Go clients, and test the status's claims, under the first
// hardship. The excluded kinds may leave a client without a route to the leader, or may fill a log or a disk during those checks.
func (f *fault) isSimple() bool {
	return !slices.Contains([]plan.Kind{plan.AddressChange, plan.ClosedPort, plan.FailingSnapshots, plan.FullDisk}, f.Hardships[0].Kind)
}

func (f *fault) beginHardships(pause func()) (faulty []faultyMachine) {
	for i, h := range f.Hardships {
		if i > 0 {
			pause()
		}
		f.Target = h.Target
		f.resolveTarget()
		f.clients.SendOnAllRoutes(f.servers[0])
		f.Logf("fault", "HARDSHIP %s at %v", h.Kind, hostsOf(f.servers))
		f.Result.Events["hardships: "+string(h.Kind)]++
		kind := hardships[h.Kind]
		cost := f.allowanceFor(h)
		f.NoteHardshipChange(cost)
		unrepaired := len(f.servers)
		for _, m := range f.servers {
			at := slices.IndexFunc(faulty, func(b faultyMachine) bool { return b.at == m })
			if at < 0 {
				at = len(faulty)
				faulty = append(faulty, faultyMachine{at: m})
			}
			decrement := func() {}
			if kind.isOutage {
				decrement = increment(&m.Outages)
			}
			faulty[at].ends = append(faulty[at].ends, kind.begin(f, m), decrement, func() {
				unrepaired--
				// Dead connections stay dead after the repair, so the extra time for them is still allowed.
				if unrepaired == 0 && h.Kind != plan.DeadConnection {
					f.NoteHardshipChange(-cost)
				}
			})
			faulty[at].symptoms = append(faulty[at].symptoms, symptomsOf(h)...)
		}
		f.NoteHardshipChange(0)
	}
	return faulty
}

// transientFaults are the faults that addTransientFault chooses from. They end on time even if their server also has a hardship.
var transientFaults = map[plan.Kind]func(*fault){
	plan.Crash: (*fault).crash, plan.PowerCut: (*fault).cutPower, plan.OneWayLinks: (*fault).cutOneWay,
	plan.ResetLinks: (*fault).resetLinks, plan.SlowLinks: (*fault).slowLinks, plan.Transfer: (*fault).transfer,
}

// addTransientFault injects an ordinary fault on top of the hardships, and returns the machine that the fault has hit.
func (f *fault) addTransientFault() *world.Machine {
	transient := f.newFault(plan.Fault{
		Kind:     plan.OneOf(f.random, slices.Sorted(maps.Keys(transientFaults))...),
		Target:   plan.OneOf(f.random, plan.Leader, plan.Follower),
		Duration: f.upTo(200*time.Millisecond, 2*time.Second), Seed: f.random.Uint64(),
	})
	transient.resolveTarget()
	f.Logf("fault", "STRIKES %s with %s, for %v", transient.host, transient.Kind, transient.Duration)
	defer increment(&f.ActiveFaults)()
	transientFaults[transient.Kind](transient)
	f.NoteHardshipChange(workload.FailoverTime)
	return transient.servers[0]
}

// checkService checks the invariants result.Served and result.ShowsSymptoms. If the hardships make the cluster
// unavailable, it waits for the fault's full duration.
func (f *fault) checkService(faulty []faultyMachine) {
	end := time.Now().Add(f.Duration)
	for range 2 { // Wait twice, because an application's first call may have avoided the hardship by chance.
		f.clients.AwaitApplications()
	}
	if f.Duration >= plan.LongHardshipTime {
		defer f.expectBoundedCost(end)()
	}
	if f.IsDrill { // Polling the status is too expensive while the callers are active.
		f.expectFaultsNamed(faulty)
	}
	isChecked := false
	for ; time.Now().Before(end) && (!f.HasQuorum() || f.IsLeaderPortClosed()); time.Sleep(time.Second / 4) {
		if !isChecked && f.clients.WaitingApplication() != "" {
			isChecked = true
			f.expectWarning()
		}
		f.RestartAwaitTimeout()
	}
}

// expectBoundedCost checks that elections, logs and retries stay bounded while the hardships remain unchanged until end. The returned
// function waits until end. One election per server is allowed, because a fault such as a full log hits each leader in turn.
// Each restart may cause one more, because a server whose database can't commit stops again and again.
func (f *fault) expectBoundedCost(end time.Time) (finish func()) {
	lasting, cancel := context.WithDeadline(context.Background(), end)
	var writers sync.WaitGroup
	writers.Go(func() { f.clients.WriteRarely(lasting) })
	electionsBefore := f.Result.Events[world.ElectionsWon]
	startsBefore := f.Result.Events[world.ServerStarts]
	return func() {
		defer cancel()
		writers.Wait()
		f.RestartAwaitTimeout()
		f.Evaluate(result.SlowStable)
		restarts := f.Result.Events[world.ServerStarts] - startsBefore
		if won := f.Result.Events[world.ElectionsWon] - electionsBefore; won > len(f.Members())+restarts {
			f.Fail(result.SlowStable, "the servers have won %d elections while the faults stayed the same", won)
		}
		for _, m := range f.Members() {
			// The manual allows twice the limit, because a follower may store that much to help a new leader commit. Each term
			// may also add one entry, the new leader's no-op. Snapshot counts only what is on the disk, so it is compared with
			// Durable: a follower whose disk hangs still replaces its log with snapshots in memory.
			now, err := m.Metrics()
			if err == nil && uint64(now.Durable) > uint64(now.Snapshot)+2*uint64(f.Plan.Cluster.LogEntries)+uint64(now.Term) {
				f.Fail(result.SlowStable, "the log of %s has grown to %d entries", m.Name, now.Durable-now.Snapshot)
			}
		}
	}
}

// repairInTurn ends the hardships of one machine after another. It calls demandService after most repairs, and always after the last.
func (f *fault) repairInTurn(faulty []faultyMachine, demandService func()) {
	if f.oneIn(2) { // Without the shuffle, the machine that has been faulty the longest is repaired first.
		f.random.Shuffle(len(faulty), func(i, j int) { faulty[i], faulty[j] = faulty[j], faulty[i] })
	}
	for turn, b := range faulty {
		f.Logf(b.at.Name, "IS REPAIRED")
		for _, end := range b.ends {
			end()
		}
		f.NoteHardshipChange(0)
		if turn == len(faulty)-1 || !f.oneIn(8) {
			time.Sleep(time.Second) // Give the server time to start, so that it counts towards the quorum.
			demandService()
		}
	}
	f.HasHardships = false
	f.FailoverAllowance = 0
	f.AllowFailures(0)
}

// runCreationHardships injects hardships into a cluster that is being created. The initial state is transferred within
// milliseconds, so the hardships are triggered by the first election and by disk writes instead of a timer.
func (f *fault) runCreationHardships() {
	for !f.HasLeader() { // If no leader is ever elected, the creation command fails the run.
		time.Sleep(time.Millisecond)
	}
	repairLinks := f.slowTransfers()
	f.running.Go(func() { _ = f.clients.WriteWithNewClient() }) // The model has already checked the outcome.
	switch {
	case len(f.Hardships) > 1: // Begin at once, so that the later hardships still come before the first snapshot.
	case f.oneIn(2):
		f.awaitDiskStep()
	default:
		f.awaitFirstSuccess(plan.OneOf(f.random, (*world.Machine).Ready, (*world.Machine).CatchUp))
	}
	f.HasHardships = true
	f.NoteHardshipChange(creationTime)
	faulty := f.beginHardships(f.awaitDiskStep)
	repairLinks()
	time.Sleep(f.Duration)
	f.awaitNewClient()
	f.repairInTurn(faulty, f.awaitNewClient)
}

// awaitDiskStep waits, for a limited time, until a working server is between two disk writes, often while it is storing a snapshot.
func (f *fault) awaitDiskStep() {
	const limit = 6 * time.Second
	working := slices.DeleteFunc(f.Members(), func(m *world.Machine) bool { return m.Outages > 0 })
	if len(working) == 0 {
		return
	}
	m, writes := plan.OneOf(f.random, working...), f.random.IntN(50)
	if f.oneIn(2) {
		m.AwaitSnapshot(limit)
		writes = f.random.IntN(4)
	}
	m.AwaitDiskWrites(writes, limit)
}

// creationTime is the extra time that docs/program/failover.md allows a new cluster.
const creationTime = 10 * time.Second

// awaitNewClient demands that a newly started client and all applications are served, provided that there is a quorum.
func (f *fault) awaitNewClient() {
	for f.HasQuorum() {
		began := f.Now()
		err := f.clients.WriteWithNewClient()
		if err == nil {
			f.Result.Events["new clusters that served under hardships"]++
			break
		}
		if began > f.FailoverStart()+f.FailoverAllowance {
			f.Fail(result.Served, "a quorum of the new cluster does not serve: %v", err)
		}
		f.RestartAwaitTimeout()
		time.Sleep(100 * time.Millisecond)
	}
	f.clients.AwaitApplications()
}

// slowTransfers limits the bandwidth between the members, and slows the next snapshot of an on-disk state machine. The few
// kilobytes of existing data then take as long to save and to transfer as a real database would.
func (f *fault) slowTransfers() (repair func()) {
	var links []direction
	for _, m := range f.Members() {
		links = append(links, fromOne(m.Host, hostsOf(without(f.Members(), m)))...)
		m.SlowCalls = map[string]time.Duration{"write": f.upTo(2 * time.Second)}
	}
	repairLinks := f.impair(links, memnet.Impairment{ByteTime: f.upTo(50 * time.Microsecond)})
	return func() {
		repairLinks()
		for _, m := range f.Machines {
			m.SlowCalls = nil
		}
	}
}

// awaitFirstSuccess repeats a call for each member, and returns when one of these calls has succeeded, or after world.RecoveryTime.
func (f *fault) awaitFirstSuccess(call func(*world.Machine) error) {
	waiting, end := context.WithTimeout(context.Background(), world.RecoveryTime)
	defer end()
	for _, m := range f.Members() {
		f.running.Go(func() {
			for seeded.Sleep(waiting, rand.N(5*time.Millisecond)) {
				if call(m) == nil {
					end()
				}
			}
		})
	}
	<-waiting.Done()
}
