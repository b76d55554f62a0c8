package faults

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// These are the time limits of the checks that run while the callers are paused. tools/stacksim/README.md explains most of them.
const (
	promptTime   = time.Second
	handOverTime = 2 * time.Second
	silenceTime  = 6 * time.Second
	// successionTime is the time limit for replacing a crashed leader. It is below the election timeout, but allows a split vote.
	successionTime = 350 * time.Millisecond
	// electionTimeout is the servers' default election timeout.
	electionTimeout = 500 * time.Millisecond
	// callTimeMax is how long one call of a custom state machine may block the leader before another server takes over.
	callTimeMax = 10 * time.Second
)

// inQuiet calls do while the cluster is healthy and the callers are paused. It first resets all connections, because an earlier
// fault may have left some of them silently dead.
func (f *fault) inQuiet(do func()) {
	defer f.clients.PauseCallers()()
	f.clients.AwaitService()
	f.resetAll()
	troubles := f.ActiveFaults
	f.ActiveFaults, f.Quiet = 0, true
	time.Sleep(reportTime)
	f.AwaitHealth()
	f.clients.AwaitService()
	f.Logf("fault", "QUIET")
	do()
	f.ActiveFaults, f.Quiet = troubles, false
}

// demandService demands that a cluster without faults responds promptly and keeps its leader. It may then test a failover.
func (f *fault) demandService() {
	term := f.highestTerm()
	for range 6 {
		f.setTraps(false)
		f.clients.QuietRound(workload.RoundLimit{Within: promptTime})
	}
	if f.clients.CheckLockHandover(handOverTime); f.oneIn(4) {
		f.clients.WriteExpiringKeys()
	}
	if len(f.Plan.Load.TTLs) > 0 { // Stay idle for a while, so that the model checks that keys expire without any traffic.
		time.Sleep(f.upTo(3*time.Second, 12*time.Second))
	}
	if f.Plan.Cluster.Machine != plan.Store {
		// Allow symptoms for a moment, because the server may rightly report the panic together with earlier failed requests.
		f.AllowDelays(time.Second)
		f.clients.SendPanickingQuery()
	}
	f.misleadMinority()
	if now := f.highestTerm(); now != term {
		f.Fail(result.SlowStable, "the term has risen from %d to %d without any fault", term, now)
	}
	if leader := f.Leader(); leader != nil && len(f.Members()) >= 3 && f.oneIn(2) {
		defer f.clients.LeaveDeadWaiters(handOverTime)()
		f.failOver(leader)
	}
}

func (f *fault) quiet() {
	if form := f.Plan.Cluster.Machine; form != plan.Store && form != plan.Typed && f.oneIn(5) {
		f.inQuiet(f.sendSlowQueries)
	} else {
		f.inQuiet(f.demandService)
	}
}

// failOver takes a server out of a quiet cluster, and demands that clients are served in time without it.
func (f *fault) failOver(m *world.Machine) {
	d, end := workload.RoundLimit{Within: workload.FailoverTime, AfterFailover: true}, plan.OneOf(f.random, m.Kill, m.Stop)
	if f.oneIn(3) {
		d.Within, d.AfterPowerLoss, end = silenceTime, true, m.PowerOff
	}
	leaderless := successionTime
	if f.Plan.Cluster.Leases || d.AfterPowerLoss {
		leaderless += electionTimeout
	}
	f.running.Go(func() { f.expectSuccessor(leaderless) })
	f.setTraps(false)
	f.ActiveFaults++
	defer end()()
	f.ActiveFaults--
	for range 3 {
		f.clients.QuietRound(d)
	}
	f.clients.AwaitService()
}

// expectSuccessor demands that, during the next second, the cluster is never without a leader for longer than the given time.
func (f *fault) expectSuccessor(within time.Duration) {
	led := f.Now() - f.Stalled
	for range 100 {
		if time.Sleep(10 * time.Millisecond); f.HasLeader() || !f.Quiet {
			led = f.Now() - f.Stalled
		} else if f.Now()-f.Stalled-led > within {
			f.Fail(result.Prompt, "no server leads, %v after the leader was lost", within)
		}
	}
}

// misleadMinority resets the connections between all servers. For a moment, a minority of followers may also
// find the other servers' ports closed, as if the leader had crashed.
func (f *fault) misleadMinority() {
	members := f.Members()
	for i, m := range without(members, f.Leader()) {
		if i < (len(members)-1)/2 && f.oneIn(2) {
			m.RefusedUntil = time.Now().Add(f.upTo(200 * time.Millisecond))
		}
		for _, other := range without(members, m) {
			f.Network.Reset(m.Host, other.Host)
		}
	}
	f.AllowFailures(time.Second)
	time.Sleep(time.Second)
}

// sendSlowQueries keeps a custom state machine busy with slow queries, and demands that a write still succeeds
// in time. If each query takes less than callTimeMax, the leader must stay. With ConcurrentQueries, the leader
// must stay in any case, and the write must not wait for the queries.
func (f *fault) sendSlowQueries() {
	cost, count, term := f.upTo(callTimeMax-time.Second), 1+f.random.IntN(3), f.highestTerm()
	via := plan.OneOf(f.random, plan.GoClient, plan.GRPC, plan.HTTP)
	before, within := f.SlowQueries, time.Duration(count)*cost+workload.FailoverTime
	if f.Plan.Cluster.Servers >= 3 && f.oneIn(3) {
		cost, count, within = 2*callTimeMax, 1, callTimeMax+silenceTime
	}
	if f.Plan.Cluster.ConcurrentQueries {
		within = handOverTime
	}
	f.Logf("fault", "ASKS %d questions that take %v, by %s", count, cost, via)
	f.SlowQueriesUntil = time.Now().Add(time.Duration(count)*cost + time.Second)
	ctx, cancel := context.WithDeadline(context.Background(), f.SlowQueriesUntil)
	defer cancel()
	for range count {
		f.running.Go(func() { f.clients.SendSlowQuery(ctx, via, cost) })
	}
	time.Sleep(100 * time.Millisecond)
	err := f.clients.Write(context.Background(), plan.GoClient, 0, within)
	<-ctx.Done()
	switch worked := f.SlowQueries - before; {
	case err != nil:
		f.Fail(result.Prompt, "a write has failed beside a question of %v: %v", cost, err)
	case worked > 1 && count == 1:
		f.Fail(result.Prompt, "one question of %v has occupied %d machines", cost, worked)
	case (cost < callTimeMax || f.Plan.Cluster.ConcurrentQueries) && f.highestTerm() != term:
		f.Fail(result.SlowStable, "%d calls of %v have deposed the leader", count, cost)
	}
}
