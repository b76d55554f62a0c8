package faults

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// reportTime is how long servers need to tell each other their commit indexes.
const reportTime = 2500 * time.Millisecond

// readSurvivor reads a data directory as `cluster recover` does. It runs in a simulated process, so that coverage is recorded.
func readSurvivor(files environment.FileSystem, before raft.Index) (*operator.Survivor, error) {
	defer seeded.LeaveTemporarily()()
	new(seeded.Process).Enter()
	return operator.ReadSurvivor(environment.Environment{FileSystem: files}, world.Directory, before)
}

// survivor returns what `cluster recover` finds on a machine's disk.
func (f *fault) survivor(m *world.Machine) *operator.Survivor {
	found, err := readSurvivor(m.Files(), 0)
	if err != nil {
		f.Fail(result.Recovers, "the directory of %s can't be read: %v", m.Name, err)
	}
	f.Logf("operator", "%s HAS %+v", m.Name, *found.Report)
	return found
}

// expectRecoveryWarning checks that `cluster recover` would warn about a machine's directory. The reason is for the failure message.
func (f *fault) expectRecoveryWarning(m *world.Machine, reason string) {
	f.Evaluate(result.ReportsTrue)
	if f.survivor(m).Doubt() == nil {
		f.Fail(result.ReportsTrue, "a recovery has no doubt of %s, whose server %s", m.Name, reason)
	}
}

// leaveBehind makes a server lag or removes it from the cluster, in a way that the server notices. `cluster
// recover` must then warn that the server's directory may be outdated.
func (f *fault) leaveBehind() { plan.OneOf(f.random, f.letLag, f.expel)(f.servers[0]) }

// letLag cuts a follower off from the leader, but not from the other followers, which tell it that it lags. A
// recovery from that follower's directory must then warn.
func (f *fault) letLag(m *world.Machine) {
	f.reconnectPeers(m)
	leader := f.Leader()
	if leader == nil || leader == m {
		return
	}
	defer f.impair(bothWays([]direction{{m.Host, leader.Host}}), memnet.Impairment{Cut: true})()
	f.clients.AwaitService()
	ahead, _ := leader.Status()
	time.Sleep(reportTime)
	defer m.Stop()()
	if f.survivor(m).Report.Last < ahead.GetCommit() { // The log may be up to date if another leader has reached the server.
		f.expectRecoveryWarning(m, "knew that it lagged")
	}
}

// expel removes a member that is running or down, checks that it reports its removal, and adds it again with an empty disk.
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
	time.Sleep(time.Second) // Give the server time to record its removal on disk.
	release = plan.OneOf(f.random, m.Stop, m.PowerOff)()
	f.expectRecoveryWarning(m, "knew that it was removed")
	m.Wipe()
	release()
	f.add(m)
}

// checkRecovery compares the keys that a recovery would extract from a disk with the model's result for the same log.
func (f *fault) checkRecovery(m *world.Machine) {
	files := m.Files()
	stored, entries, err := f.ReadLog(files)
	var before raft.Index
	if len(entries) > 0 && f.oneIn(2) {
		kept := f.random.IntN(min(len(entries), plan.OneOf(f.random, 3, math.MaxInt)))
		before, entries = entries[kept].Index, entries[:kept]
	}
	found, unread := readSurvivor(files, before)
	if err = cmp.Or(err, unread); err != nil {
		f.Fail(result.Durable, "the directory of %s can't be read: %v", m.Name, err)
	}
	if !f.Model.ContainsApplied(uint64(stored.Snapshot.Index), entries, min(found.Report.Committed, found.Report.Read)) {
		f.Fail(result.ReportsTrue, "a recovery calls entries of %s committed that are not: %+v", m.Name, *found.Report)
	}
	if stored.Snapshot.Index == 0 && f.Plan.Cluster.Machine != plan.Store {
		if len(entries) > 0 || found.Report.Damage == "" {
			f.Fail(result.ReportsTrue, "%s lacks the founder's snapshot, and has entries or no warning: %+v", m.Name, *found.Report)
		}
		return
	}
	f.Model.CheckRecovery(m.Name, uint64(stored.Snapshot.Index), entries, f.load(found.Write).keys)
}

// bestSurvivor returns the directory that a recovery chooses among all members. That directory must have every committed entry.
func (f *fault) bestSurvivor() *operator.Survivor {
	best, lack := f.chooseSurvivor(f.Members())
	if lack != nil {
		f.Fail(result.Durable, "%v", lack)
	}
	return best
}

// chooseSurvivor returns the directory that a recovery chooses among the machines, and an error if that directory lacks committed entries.
func (f *fault) chooseSurvivor(among []*world.Machine) (_ *operator.Survivor, lack error) {
	hosts, committed := hostsOf(among), f.Model.LastIndex()
	f.random.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	disks, owners := map[string]environment.FileSystem{}, map[*operator.Survivor]string{}
	for _, m := range among {
		disks[m.Host] = m.Files()
	}
	new(seeded.Process).Enter()
	best, err := operator.BestSurvivor(hosts, func(host string) (*operator.Survivor, error) {
		found, err := readSurvivor(disks[host], 0)
		if owners[found] = host; err != nil {
			f.Fail(result.Recovers, "the directory at %s can't be read: %v", host, err)
		}
		return found, nil
	})
	if seeded.Leave(); err != nil {
		f.Fail(result.Recovers, "a recovery chooses no directory: %v", err)
	}
	stored, entries, err := f.ReadLog(disks[owners[best]])
	if err != nil || !f.Model.ContainsApplied(uint64(stored.Snapshot.Index), entries, committed) {
		lack = errors.Join(fmt.Errorf("a recovery chooses %s, which lacks committed entries", owners[best]), err)
	}
	return best, lack
}

// rehearseRecovery checks that a recovery would find all committed data if the cluster were lost now. It changes nothing, and skips
// the check while the operator is creating or repairing the cluster.
func (f *fault) rehearseRecovery() {
	if slices.ContainsFunc(f.Members(), func(m *world.Machine) bool { return m.HasDamagedFile }) {
		return // A directory that a fault has damaged need not be readable. [fault.checkSalvage] covers that case.
	}
	select {
	case f.busy <- struct{}{}:
		f.Result.Events["recoveries rehearsed"]++
		if f.bestSurvivor(); f.servers[0].ID != 0 {
			f.checkRecovery(f.servers[0])
		}
		<-f.busy
	default:
	}
}

// checkSalvage checks that a recovery from a damaged disk yields the keys for the part of the log that it claims to have read,
// and warns if it could not read the whole log. It checks nothing for a custom state machine or an unreadable directory.
func (f *fault) checkSalvage(m *world.Machine, intact environment.FileSystem) {
	stored, entries, err := f.ReadLog(intact)
	found, unread := readSurvivor(m.Files(), 0)
	if err != nil || unread != nil || f.Plan.Cluster.Machine != plan.Store {
		return
	}
	if read, snapshot := found.Report.Read, uint64(stored.Snapshot.Index); read > snapshot {
		f.Model.CheckRecovery(m.Name, snapshot, entries[:min(int(read-snapshot), len(entries))], f.load(found.Write).keys)
	}
	if found.Report.Read < found.Report.Last && found.Doubt() == nil {
		f.Fail(result.ReportsTrue, "a recovery has no doubt of %s: %+v", m.Name, *found.Report)
	}
}
