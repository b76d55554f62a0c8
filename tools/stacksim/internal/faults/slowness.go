package faults

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A slowness is a set of added latencies, each within the bounds that docs/reference/limits.md tolerates.
type slowness struct{ Sync, RoundTrip, ByteTime, Machine, Commit time.Duration }

func (f *fault) drawSlowness() slowness {
	upTo := func(most time.Duration) time.Duration { return plan.OneOf(f.random, 0, f.upTo(most), most) }
	s := slowness{
		Sync: upTo(2 * time.Second), RoundTrip: upTo(300 * time.Millisecond), ByteTime: upTo(4 * time.Microsecond),
		Machine: upTo(2 * time.Second),
	}
	// An on-disk state machine syncs twice per commit, and a commit must stay within the limit for one call.
	if f.Plan.Cluster.Machine == plan.Durable {
		s.Sync /= 2
		s.Commit = 2 * s.Sync
	}
	return s
}

// writeTime returns the time limit for a write, which may have to open a session, and wait behind other writes and a long value.
func (s slowness) writeTime() time.Duration {
	return 2*time.Second + 8*(s.Sync+s.RoundTrip) + 4*(s.Machine+s.Commit) + 1_000_000*s.ByteTime
}

// degrade makes servers slow, and may also kill one. Unlike most faults, it demands that the cluster makes progress meanwhile.
func (f *fault) degrade() {
	f.inQuiet(func() {})
	s := f.drawSlowness()
	defer f.slowDown(s)()
	defer f.writeSteadily(s)()
	if f.Plan.Cluster.Servers < 3 || f.oneIn(3) {
		f.expectSteadyService(s)
		return
	}
	dead := plan.OneOf(f.random, f.Members()...)
	restart := dead.Kill()
	f.expectSteadyService(s)
	if f.oneIn(2) {
		f.snapshot()
	}
	f.AllowFailures(3 * s.writeTime())
	if f.oneIn(2) {
		dead.Wipe()
		restart()
		f.rejoin(dead)
	} else {
		restart()
	}
	f.expectCaughtUpVoter(dead)
}

func (f *fault) slowDown(s slowness) (repair func()) {
	f.Logf("fault", "SLOW %+v", s)
	var links []direction
	for _, m := range f.servers {
		m.SyncDelay, m.StateMachineDelay = s.Sync, s.Machine
		for _, other := range without(f.Members(), m) {
			links = append(links, direction{m.Host, other.Host})
		}
	}
	if f.Target != plan.All {
		links = bothWays(links)
	}
	repairLinks := f.impair(links, memnet.Impairment{Delay: s.RoundTrip / 2, ByteTime: s.ByteTime})
	return func() {
		repairLinks()
		for _, m := range f.servers {
			m.SyncDelay, m.StateMachineDelay = 0, 0
		}
	}
}

// writeSteadily keeps writing until stop is called, so that a slow server has to catch up with a log that keeps growing.
func (f *fault) writeSteadily(s slowness) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	writer.Go(func() {
		for seeded.Sleep(ctx, max(50*time.Millisecond, (s.Sync+s.RoundTrip)/3)) {
			_ = f.clients.Write(ctx, plan.GoClient, 0, s.writeTime()) // The model has already checked the outcome.
		}
	})
	return func() {
		cancel()
		writer.Wait()
	}
}

// expectSteadyService waits for the leadership to settle, and then demands that a few writes succeed in time.
// The leader must stay, except that a slow leader may hand over once to a fast server.
func (f *fault) expectSteadyService(s slowness) {
	long := f.Plan.Load.ValueBytes
	write := func(bytes int) error {
		return f.clients.Write(context.Background(), plan.GoClient, bytes, s.writeTime())
	}
	for range 2 { // Wait twice, because the first leader may be slow and hand over to a faster server.
		f.Await(result.SlowServes, "a write", func() error { return write(0) })
		time.Sleep(time.Second + s.Sync)
	}
	before, wasSlow := f.highestTerm(), slices.Contains(f.servers, f.Leader())
	for _, bytes := range []int{0, long, 0, 0} {
		if err := write(bytes); err != nil {
			f.Fail(result.SlowServes, "a write has failed, with slowness %+v: %v", s, err)
		}
		time.Sleep(f.Duration / 4)
	}
	f.expectForwarding(s)
	now, leader := f.highestTerm(), f.Leader()
	// One late handover is allowed, because over a high-latency link a slow leader may take long to learn of a faster voter.
	hasYielded := now == before+1 && s.Sync > 0 && wasSlow && leader != nil && !slices.Contains(f.servers, leader)
	f.Evaluate(result.SlowStable)
	if now != before && !hasYielded {
		f.Fail(result.SlowStable, "the term has risen from %d to %d, with slowness %+v", before, now, s)
	}
	f.expectSlowDisksNamed(s)
}

func (f *fault) expectSlowDisksNamed(s slowness) {
	for _, m := range f.servers {
		now, err := m.Metrics()
		if err == nil && s.Sync > 100*time.Millisecond &&
			!slices.ContainsFunc(now.Impairments, func(one server.Impairment) bool { return one.Kind == protocol.SlowDisk }) {
			f.Fail(result.ReportsTrue, "%s reports %v, with slowness %+v", m.Name, now.Impairments, s)
		}
	}
}

func (f *fault) highestTerm() (term raft.Term) {
	f.Await(result.Recovers, "a server that tells its term", func() (err error) {
		for _, m := range f.Members() {
			if now, failure := m.Metrics(); failure == nil {
				term = max(term, now.Term)
			} else if m.Process != nil {
				err = failure
			}
		}
		return err
	})
	return term
}

// expectCaughtUpVoter waits until a server is a voter, and has applied what was committed when it became one.
func (f *fault) expectCaughtUpVoter(m *world.Machine) {
	var goal raft.Index
	f.Await(result.SlowCatchesUp, m.Name+" to catch up", func() error {
		own, err := m.Metrics()
		if err == nil {
			err = m.CheckMembers(&own.Status)
		}
		if err != nil {
			return err
		}
		if leader := f.Leader(); goal == 0 && leader != nil {
			now, _ := leader.Status() // If this call fails, the goal stays 0 and the next attempt asks again.
			goal = raft.Index(now.GetCommit())
		}
		if goal == 0 || own.Applied < goal {
			return fmt.Errorf("it has applied %d of %d entries", own.Applied, goal)
		}
		return nil
	})
}

// expectForwarding demands that random servers accept a short and a very long write over HTTP, which they may have to forward.
// It skips the check for a custom state machine, or if the slowness could make such a write exceed the server's own timeout.
func (f *fault) expectForwarding(s slowness) {
	if s.writeTime()+2_000_000*s.ByteTime > 10*time.Second || f.Plan.Cluster.Machine != plan.Store {
		return
	}
	f.Quiet = true
	defer func() { f.Quiet = false }()
	for _, bytes := range []int{0, 1_000_000} {
		if err := f.clients.Write(context.Background(), plan.HTTP, bytes, time.Minute); err != nil {
			f.Fail(result.SlowServes, "a write of %d bytes over HTTP has failed, with slowness %+v: %v", bytes, s, err)
		}
	}
}
