package faults

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A repairAction is something that an operator does at a machine to repair it.
type repairAction string

const (
	startServer  repairAction = "starts the server"
	fixNetwork   repairAction = "mends the network"
	fixDisk      repairAction = "mends the disk"
	mountVolume  repairAction = "mounts the volume"
	installEmpty repairAction = "starts an empty server"
)

// A defect is damage that lasts until the operator performs the right repairAction at its machine.
type defect struct {
	at     *world.Machine
	needs  repairAction
	repair func()
}

// A damagedCluster is a cluster with defects. The operator can't see the defects, and learns only whether an action helped.
type damagedCluster struct {
	*fault
	defects []defect
	losses  int                 // losses counts the members that may have lost their data or their membership.
	before  watermarks          // All members had reached these values before the damage.
	now     *clusterview.Status // now is the latest status that the operator has read.
	summary string              // summary is the summary line of the latest status.
	since   time.Time
}

// leaveDamage damages any number of servers in ways that only the operator can repair. At least one server keeps its data.
func (f *fault) leaveDamage() {
	f.awaitSecondOperators()
	w := &damagedCluster{fault: f, before: f.watermarks()}
	f.AwaitHealth()
	members, lossOneIn := f.Members(), plan.OneOf(f.random, 1, 2, 2, 4)
	for turn, i := range f.random.Perm(len(members)) {
		// revertReplacement needs a working majority, so it is used only as the first damage.
		if m := members[i]; m != f.servers[0] && turn == 0 && f.oneIn(6) {
			w.losses++
			w.revertReplacement(m)
		} else if m != f.servers[0] && f.oneIn(lossOneIn) {
			w.losses++
			plan.OneOf(f.random, (*world.Machine).Wipe, w.destroy, w.loseLog, w.beginReplacing, w.beginRemoving)(m)
		} else if !f.oneIn(3) {
			plan.OneOf(f.random, w.shutDown, w.shutDown, w.disconnect, w.blockDisk, w.unmount)(m)
		}
		f.clients.Burst()
		time.Sleep(f.upTo(time.Millisecond, 100*time.Millisecond, f.Duration))
	}
	if f.oneIn(4) {
		doAll(members, (*world.Machine).PowerOff)()
	}
	f.awaitSecondOperators()
	time.Sleep(f.upTo(time.Millisecond, f.Duration))
	w.followAdvice()
	w.repairAll()
	w.completeMembers()
}

func (c *damagedCluster) addDefect(m *world.Machine, needs repairAction, repair func()) {
	c.Logf(m.Name, "IS OUT OF ORDER until the operator %s", needs)
	c.defects = append(c.defects, defect{m, needs, repair})
}

func (c *damagedCluster) shutDown(m *world.Machine) {
	c.addDefect(m, startServer, plan.OneOf(c.random, m.Stop, m.Kill, m.PowerOff)())
}

func (c *damagedCluster) disconnect(m *world.Machine) {
	others := without(c.Machines, m)
	peers := hostsOf(others)
	far := plan.OneOf(c.random, peers, peers[:1], slices.Concat(peers, []string{operatorHost}))
	outward := fromOne(m.Host, far)
	links := plan.OneOf(c.random, bothWays(outward), outward, reversed(outward))
	repair := sync.OnceFunc(c.impair(links, memnet.Impairment{Cut: true}))
	if c.addDefect(m, fixNetwork, repair); len(far) == 1 { // The operator can repair a single link from either end.
		c.addDefect(others[0], fixNetwork, repair)
	}
}

func (c *damagedCluster) blockDisk(m *world.Machine) {
	if c.oneIn(2) {
		m.Disk.Hang()
		c.addDefect(m, fixDisk, m.Disk.Resume)
	} else {
		c.addDefect(m, fixDisk, fillDisk(m, 0))
	}
}

func (c *damagedCluster) unmount(m *world.Machine) { c.addDefect(m, mountVolume, m.Unmount()) }

func (c *damagedCluster) destroy(m *world.Machine) {
	c.addDefect(m, installEmpty, m.PowerOff())
	m.Wipe()
}

// loseLog deletes a server's log files, so that the server refuses its directory at every start.
func (c *damagedCluster) loseLog(m *world.Machine) {
	defer m.Kill()()
	damaged := memfs.New(0) // Work on a copy, because another fault may make the real disk hang or fail.
	damaged.RollBack(m.Disk.Copy())
	for _, name := range logFiles(damaged.Mount()) {
		if strings.HasPrefix(name, "log-") {
			world.Must(name, damaged.Mount().RemoveAll(filepath.Join(world.Directory, name)))
		}
	}
	m.Disk.RollBack(damaged.Copy())
	m.BadData, m.HasDamagedFile = true, true
	c.addDefect(m, installEmpty, m.Wipe)
}

// revertReplacement replaces a server, and then starts it with its former directory.
func (c *damagedCluster) revertReplacement(m *world.Machine) {
	mountFormer := m.Unmount()
	c.rejoin(m)
	c.awaitSecondOperators()
	mountFormer()
}

func (c *damagedCluster) beginReplacing(m *world.Machine) {
	m.Wipe()
	c.abandon("replace", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Replace(ctx, serversOf(m)[0]))
	})
}

func (c *damagedCluster) beginRemoving(m *world.Machine) {
	c.abandon("remove", func(ctx context.Context, s *operator.Session) error { return errorOf(s.Remove(ctx, m.ID)) })
}

// abandon starts a membership command in the background, which may be cancelled before it finishes. It returns after
// up to three configuration changes, or when the command ends, so that the next damage can hit the command halfway.
func (c *damagedCluster) abandon(name string, do procedure) {
	running, giveUp := context.WithTimeout(context.Background(), c.upTo(time.Second, 4*time.Second, 4*time.Second))
	defer time.AfterFunc(c.upTo(time.Millisecond, 4*time.Second), giveUp)
	c.secondCommands++
	go func() {
		_ = c.command(name, func(_ context.Context, s *operator.Session) error { return do(running, s) })
		c.secondCommands--
		giveUp()
	}()
	leader := cmp.Or(c.Leader(), c.servers[0])
	steps, last := c.random.IntN(4), membersAt(leader)
	for steps > 0 && seeded.Sleep(running, c.Plan.Timing.Network+c.Plan.Timing.Sync+time.Millisecond) {
		if now := membersAt(leader); now != last {
			steps, last = steps-1, now
		}
	}
}

// membersAt returns a server's newest configuration, or an empty configuration if the server does not answer.
func membersAt(m *world.Machine) (members raft.Configuration) {
	if now, err := m.Metrics(); err == nil {
		members = *now.Configuration()
	}
	return members
}

// do performs a repair action at the given machines, and reports whether the action has repaired any defect.
func (c *damagedCluster) do(what repairAction, machines []*world.Machine) (helped bool) {
	c.defects = slices.DeleteFunc(c.defects, func(d defect) bool {
		if d.needs != what || !slices.Contains(machines, d.at) {
			return false
		}
		c.Logf("operator", "AT %s: %s", d.at.Name, what)
		c.Result.Events["advice followed: the operator "+string(what)]++
		d.repair()
		c.AllowFailures(0)
		helped, c.since = true, time.Now()
		return true
	})
	return helped
}

// repairAll repairs the remaining defects, including harmless ones such as a cut link between two followers.
func (c *damagedCluster) repairAll() {
	for _, d := range c.defects {
		d.repair()
	}
	c.defects = nil
}

// completeMembers adds servers until the cluster has its original size. The status can't advise this, as it doesn't know the size.
func (c *damagedCluster) completeMembers() {
	var members raft.Configuration
	c.Await(result.Recovers, "a leader", func() error {
		if leader := c.Leader(); leader != nil && leader.CatchUp() == nil {
			members = membersAt(leader)
		}
		if members.Voters == 0 {
			return errors.New("there is none")
		}
		return nil
	})
	for _, m := range c.Members() {
		slot := members.Find(m.Self)
		if slot == 0 {
			m.Wipe()
		}
		if slot&members.Voters == 0 {
			c.add(m)
		}
	}
}
