package faults

import (
	"context"
	"net"
	"path/filepath"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A stall holds a procedure at one of its steps while the cluster changes. What it has checked before is then outdated.
type stall struct {
	stepsLeft        int
	counts           func() bool // whether steps count yet
	reached, resumed chan struct{}
}

func (s *stall) step() {
	if s.stepsLeft > 0 && s.counts() {
		if s.stepsLeft--; s.stepsLeft == 0 {
			close(s.reached)
		}
	}
	if s.stepsLeft == 0 {
		<-s.resumed
	}
}

// wrap makes each arrival of data a step, unless the stall is nil.
func (s *stall) wrap(dial environment.Dialer) environment.Dialer {
	return func(ctx context.Context, address string) (net.Conn, error) {
		connection, err := dial(ctx, address)
		if err != nil || s == nil {
			return connection, err
		}
		return stalledConnection{connection, s}, nil
	}
}

type stalledConnection struct {
	net.Conn
	stall *stall
}

// Read implements [net.Conn].
func (c stalledConnection) Read(into []byte) (int, error) {
	defer c.stall.step()
	return c.Conn.Read(into)
}

// stalled begins a procedure, and returns when it has ended or taken some steps. The result lets it run to its end.
func (f *fault) stalled(steps int, counts func() bool, do func(*fault)) (finish func()) {
	late, ended := *f, make(chan struct{})
	late.stall = &stall{stepsLeft: steps, counts: counts, reached: make(chan struct{}), resumed: make(chan struct{})}
	late.mishaps = mishapsMax
	go func() {
		defer close(ended)
		do(&late)
	}()
	select {
	case <-late.stall.reached:
		f.Logf("operator", "STALLS")
		f.Result.Events["commands overtaken"]++
	case <-ended:
	}
	return func() {
		f.Logf("operator", "CONTINUES")
		close(late.stall.resumed)
		<-ended
	}
}

// overtakeCreation stalls the command that creates a cluster. A second one finishes its work, and clients use the
// cluster. When the first continues, servers have restarted or one has lost its disk.
func (f *fault) overtakeCreation() {
	c, begun, stepsMax := bootScript, 0, 3
	if f.oneIn(2) {
		backup := f.takeBackup("")
		f.fitQuota(backup.keys)
		if c = f.restoreOf(backup); c.keyByKey {
			begun, stepsMax = f.Plan.Cluster.Servers-1, 20 // only its upload can be continued
		}
	}
	f.loseCluster(func() history.Inheritance { return c.begins })
	f.Result.Exemptions[result.LostWithDisks]++
	hasLog := func() bool {
		_, err := f.Machines[begun].Disk.Mount().Stat(filepath.Join(world.Directory, "identity"))
		return err == nil
	}
	finish := f.stalled(1+f.random.IntN(stepsMax), hasLog, func(late *fault) { _ = late.attempt(c, f.Members()) })
	f.mishaps = mishapsMax // or the first command would time out
	f.create(c)
	f.AwaitHealth()
	for range 3 {
		f.clients.Burst()
		time.Sleep(500 * time.Millisecond)
	}
	if f.oneIn(2) {
		delay := f.upTo(200 * time.Millisecond)
		defer doAll(f.Members(), func(m *world.Machine) func() {
			m.DiskDelay += delay
			m.Kill()()
			return func() { m.DiskDelay -= delay }
		})()
		finish()
		return
	}
	m := plan.OneOf(f.random, f.Members()...)
	before, _ := m.Status()
	m.Wipe()
	time.Sleep(f.upTo(time.Second))
	finish()
	if now, _ := m.Status(); before != nil && now.GetIncarnation() == before.GetIncarnation() {
		f.Fail(result.OneCluster, "%s has lost its disk and got its identity back, so it can vote twice", m.Name)
	}
	f.rejoin(m)
}

// overtakeJoin stalls the replacement of a server, by a command or by its settings. When that continues, another
// cluster has the address of a member.
func (f *fault) overtakeJoin() {
	f.clients.AwaitService() // as in lendAddress
	m := plan.OneOf(f.random, without(f.Members(), f.servers[0])...)
	m.Wipe()
	steps, join := 1+f.random.IntN(15), func(late *fault) {
		_ = late.command("replace", func(ctx context.Context, s *operator.Session) error {
			return errorOf(s.Replace(ctx, serversOf(m)[0]))
		})
	}
	if f.oneIn(2) {
		steps, join = 1, func(late *fault) { late.joinThrough(m, f.servers[0], true, false) }
	}
	f.withStranger(f.stalled(steps, func() bool { return true }, join))
	f.expectNoOtherCluster(m)
	f.rejoin(m)
}
