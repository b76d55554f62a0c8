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

// A chore is work that an operator does at a machine.
type chore string

const (
	start        chore = "starts the server"
	mendNetwork  chore = "mends the network"
	mendDisk     chore = "mends the disk"
	mountVolume  chore = "mounts the volume"
	installEmpty chore = "starts an empty server"
)

// A defect lasts until a chore is done at its machine.
type defect struct {
	at     *world.Machine
	needs  chore
	repair func()
}

// A wreck is a cluster with defects. Its operator does not know them, and learns only whether a chore changes anything.
type wreck struct {
	*fault
	defects []defect
	losses  int                 // members whose data or place is gone
	before  figures             // that all members had reached
	now     *clusterview.Status // the last one
	said    string              // by the last status
	since   time.Time
}

// neglect damages any number of servers, in ways that do not end by themselves. One of them keeps its data.
func (f *fault) neglect() {
	f.awaitTwins()
	w := &wreck{fault: f, before: f.figures()}
	f.AwaitHealth()
	members, lossOneIn := f.Members(), plan.OneOf(f.random, 1, 2, 2, 4)
	for turn, i := range f.random.Perm(len(members)) {
		if m := members[i]; m != f.servers[0] && turn == 0 && f.oneIn(6) { // Only the first surely finds a majority.
			w.losses++
			w.revertReplacement(m)
		} else if m != f.servers[0] && f.oneIn(lossOneIn) {
			w.losses++
			plan.OneOf(f.random, (*world.Machine).Wipe, w.destroy, w.loseLog, w.beginReplacing, w.beginRemoving)(m)
		} else if !f.oneIn(3) {
			plan.OneOf(f.random, w.shutDown, w.shutDown, w.disconnect, w.blockDisk, w.unmount)(m)
		}
		f.clients.Burst()
		time.Sleep(f.upTo(time.Millisecond, 100*time.Millisecond, f.Lasts))
	}
	if f.oneIn(4) {
		doAll(members, (*world.Machine).PowerOff)()
	}
	f.awaitTwins()
	time.Sleep(f.upTo(time.Millisecond, f.Lasts))
	w.followAdvice()
	w.repairAll()
	w.completeMembers()
}

func (w *wreck) leave(m *world.Machine, needs chore, repair func()) {
	w.Logf(m.Name, "IS OUT OF ORDER until the operator %s", needs)
	w.defects = append(w.defects, defect{m, needs, repair})
}

func (w *wreck) shutDown(m *world.Machine) {
	w.leave(m, start, plan.OneOf(w.random, m.Stop, m.Kill, m.PowerOff)())
}

func (w *wreck) disconnect(m *world.Machine) {
	others := without(w.Machines, m)
	peers := hostsOf(others)
	far := plan.OneOf(w.random, peers, peers[:1], slices.Concat(peers, []string{operatorHost}))
	outward := fromOne(m.Host, far)
	links := plan.OneOf(w.random, bothWays(outward), outward, reversed(outward))
	repair := sync.OnceFunc(w.impair(links, memnet.Impairment{Cut: true}))
	if w.leave(m, mendNetwork, repair); len(far) == 1 { // A single link can be checked from either end.
		w.leave(others[0], mendNetwork, repair)
	}
}

func (w *wreck) blockDisk(m *world.Machine) {
	if w.oneIn(2) {
		m.Disk.Hang()
		w.leave(m, mendDisk, m.Disk.Resume)
	} else {
		w.leave(m, mendDisk, fillDisk(m, 0))
	}
}

func (w *wreck) unmount(m *world.Machine) { w.leave(m, mountVolume, m.Unmount()) }

func (w *wreck) destroy(m *world.Machine) {
	w.leave(m, installEmpty, m.PowerOff())
	m.Wipe()
}

// loseLog leaves a directory that its server refuses at every start.
func (w *wreck) loseLog(m *world.Machine) {
	defer m.Kill()()
	damaged := memfs.New(0) // Another fault may hit the disk itself.
	damaged.RollBack(m.Disk.Copy())
	for _, name := range logFiles(damaged.Mount()) {
		if strings.HasPrefix(name, "log-") {
			world.Must(name, damaged.Mount().RemoveAll(filepath.Join(world.Directory, name)))
		}
	}
	m.Disk.RollBack(damaged.Copy())
	m.BadData, m.Spoilt = true, true
	w.leave(m, installEmpty, m.Wipe)
}

// revertReplacement replaces a server, and then starts it with its former directory.
func (w *wreck) revertReplacement(m *world.Machine) {
	mountFormer := m.Unmount()
	w.rejoin(m)
	w.awaitTwins()
	mountFormer()
}

func (w *wreck) beginReplacing(m *world.Machine) {
	m.Wipe()
	w.abandon("replace", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Replace(ctx, serversOf(m)[0]))
	})
}

func (w *wreck) beginRemoving(m *world.Machine) {
	w.abandon("remove", func(ctx context.Context, s *operator.Session) error { return errorOf(s.Remove(ctx, m.ID)) })
}

// abandon has somebody begin a change of members, and go away. It returns at some step of that change, so that the next
// damage may meet it.
func (w *wreck) abandon(name string, do procedure) {
	running, giveUp := context.WithTimeout(context.Background(), w.upTo(time.Second, 4*time.Second, 4*time.Second))
	defer time.AfterFunc(w.upTo(time.Millisecond, 4*time.Second), giveUp)
	w.twins++
	go func() {
		_ = w.command(name, func(_ context.Context, s *operator.Session) error { return do(running, s) })
		w.twins--
		giveUp()
	}()
	leader := cmp.Or(w.Leader(), w.servers[0])
	steps, last := w.random.IntN(4), membersAt(leader)
	for steps > 0 && seeded.Sleep(running, w.Plan.Timing.Network+w.Plan.Timing.Sync+time.Millisecond) {
		if now := membersAt(leader); now != last {
			steps, last = steps-1, now
		}
	}
}

// membersAt returns the newest configuration that a server has.
func membersAt(m *world.Machine) (members raft.Configuration) {
	if now, err := m.Metrics(); err == nil {
		members = *now.Configuration()
	}
	return members
}

// do does a chore at some machines, and reports whether there was anything to repair.
func (w *wreck) do(what chore, machines []*world.Machine) (helped bool) {
	w.defects = slices.DeleteFunc(w.defects, func(d defect) bool {
		if d.needs != what || !slices.Contains(machines, d.at) {
			return false
		}
		w.Logf("operator", "AT %s: %s", d.at.Name, what)
		w.Result.Events["advice followed: the operator "+string(what)]++
		d.repair()
		w.Disturb(0)
		helped, w.since = true, time.Now()
		return true
	})
	return helped
}

// repairAll ends the defects that have done no harm so far, such as a cut between two followers.
func (w *wreck) repairAll() {
	for _, d := range w.defects {
		d.repair()
	}
	w.defects = nil
}

// completeMembers gives the cluster its earlier size, which no status knows.
func (w *wreck) completeMembers() {
	var members raft.Configuration
	w.Await(result.Recovers, "a leader", func() error {
		if leader := w.Leader(); leader != nil && leader.CatchUp() == nil {
			members = membersAt(leader)
		}
		if members.Voters == 0 {
			return errors.New("there is none")
		}
		return nil
	})
	for _, m := range w.Members() {
		slot := members.Find(m.Self)
		if slot == 0 {
			m.Wipe()
		}
		if slot&members.Voters == 0 {
			w.add(m)
		}
	}
}
