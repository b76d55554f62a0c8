package faults

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// reportTime is after how long servers have told each other what they have committed.
const reportTime = 2500 * time.Millisecond

// survivor returns what `cluster recover` finds on a machine's disk.
func (f *fault) survivor(m *world.Machine) *operator.Survivor {
	found, err := operator.ReadSurvivor(environment.Environment{FileSystem: copyOf(m)}, world.Directory, 0)
	if err != nil {
		f.Fail(result.Recovers, "the directory of %s can't be read: %v", m.Name, err)
	}
	f.Logf("operator", "%s HAS %+v", m.Name, *found.Report)
	return found
}

// expectDoubt checks that a recovery warns of a directory that is damaged or outdated.
func (f *fault) expectDoubt(m *world.Machine, reason string) {
	if f.survivor(m).Doubt() == nil {
		f.Fail(result.ReportsTrue, "a recovery has no doubt of %s, whose server %s", m.Name, reason)
	}
}

// leaveBehind has the cluster go on without a server that can know it. The operator then tries to save that one's data.
func (f *fault) leaveBehind() { plan.OneOf(f.random, f.letLag, f.expel)(f.servers[0]) }

// letLag cuts a server off from the leader, but not from the other followers.
func (f *fault) letLag(m *world.Machine) {
	f.relink(m)
	leader := f.Leader()
	if leader == nil || leader == m {
		return
	}
	defer f.impair(bothWays([]direction{{m.Host, leader.Host}}), memnet.Impairment{Cut: true})()
	f.clients.AwaitService()
	ahead, _ := leader.Status()
	time.Sleep(reportTime)
	defer m.Stop()()
	if f.survivor(m).Report.Last < ahead.GetCommit() { // unless another leader has reached it
		f.expectDoubt(m, "knew that it lagged")
	}
}

// expel removes a server while it runs or is down, and adds it again with an empty disk.
func (f *fault) expel(m *world.Machine) {
	keepRunning := func() func() { return func() {} }
	release := plan.OneOf(f.random, m.Stop, m.PowerOff, keepRunning)()
	f.remove(m)
	release()
	f.Await(result.ReportsTrue, m.Name+" to report its removal", func() error {
		if now, err := m.Status(); !now.GetRemoved() {
			return cmp.Or(err, errors.New("it does not"))
		}
		return nil
	})
	if f.tryBackup(m.Address()) == nil {
		f.Fail(result.ReportsTrue, "a backup has no doubt of %s, whose server knew that it was removed", m.Name)
	}
	time.Sleep(time.Second) // for its disk
	release = plan.OneOf(f.random, m.Stop, m.PowerOff)()
	f.expectDoubt(m, "knew that it was removed")
	m.Wipe()
	release()
	f.insist("add", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Add(ctx, serversOf(m)[0], false))
	})
}

// cutAfterReport cuts the power as soon as a server's status calls more durable than before. The disk must then hold
// it.
func (f *fault) cutAfterReport() {
	m := f.servers[0]
	var snapshots sync.WaitGroup
	defer snapshots.Wait()
	snapshots.Go(f.snapshot)
	entries := func(s *server.Metrics) raft.Index { return min(s.Durable, s.Commit) }
	snapshot := func(s *server.Metrics) raft.Index { return s.Snapshot }
	watched := plan.OneOf(f.random, entries, snapshot)
	before, err := m.Metrics()
	now := before
	for end := time.Now().Add(time.Second); err == nil && watched(now) == watched(before) && time.Now().Before(end); {
		m.AwaitDiskWrites(1, 20*time.Millisecond)
		now, err = m.Metrics()
	}
	if err != nil {
		return
	}
	defer m.PowerOff()()
	env := environment.Environment{FileSystem: copyOf(m)}
	found, err := environment.In(env, service.ReadForRecovery)(world.Directory)
	if err != nil {
		f.Fail(result.Recovers, "the directory of %s can't be read: %v", m.Name, err)
	}
	if found.Snapshot < snapshot(now) || found.Applied < entries(now) {
		f.Fail(result.ReportsTrue, "%s has reported snapshot %d and entry %d as durable, and a power cut has left %+v",
			m.Name, snapshot(now), entries(now), found.RecoveredData)
	}
}
