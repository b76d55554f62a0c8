package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

const (
	unit            = 10 * time.Millisecond // of the contract's time
	electionTimeout = unit * time.Duration(contract.ElectionTimeout)
)

// A testCluster is a cluster in virtual time, for withCluster and the contract's scenarios.
type testCluster struct {
	*network
	bubble    *bubble
	hosts     *memhosts.Hosts
	dialsFail atomic.Bool // as if no name could be resolved
	directory string
	program   program
	servers   []*testServer
	runs      []*runningServer // of all servers, past and present

	// showsClosedPorts lets dials fail with ECONNREFUSED. By default they don't, since that tells followers that their
	// leader is gone, and elections by timeout would go untested.
	showsClosedPorts atomic.Bool
}

// A program is what the servers of a testCluster run. Both fields may be nil.
type program struct {
	newMachine func() statemachine.Machine // by default the contract's
	adapt      func(*Config)               // is called before each start
}

func newRegisters() statemachine.Machine { return new(register.Machine) }

// A testServer is a server of a testCluster, up or down.
type testServer struct {
	cluster       *testCluster
	number        int
	wipes         int  // how often its disk was replaced
	earlier       bool // it supports only the previous feature level
	up            bool
	addressOffset int           // its address is its number and this offset
	segmentBytes  uint32        // of its log; 0: the shortest possible
	resume        chan struct{} // nil: it is not paused
	*runningServer
}

func (s *testServer) member() raft.Member {
	return raftMember(contract.Member{Server: s.number, Life: s.wipes})
}

func (s *testServer) directory() string {
	return filepath.Join(s.cluster.directory, fmt.Sprintf("%d-%d", s.number, s.wipes))
}

// start starts the server on its disk. If that is empty, the server becomes one of the initial members or, if
// there are none, a new one.
func (s *testServer) start(initial []contract.Member) error {
	if err := s.open(); err != nil {
		return err
	}
	return s.identify(contract.Member{Server: s.number, Life: s.wipes}, initial)
}

// address returns where the server listens for peers.
func (s *testServer) address() string {
	return memhosts.PeerAddress(raft.ID(s.number + s.addressOffset))
}

// open starts the server on its disk.
func (s *testServer) open() error { return s.run(s.configure(new(Config))) }

// configure completes a configuration for a new process on the server's machine.
func (s *testServer) configure(config *Config) *Config {
	env := s.cluster.hosts.Environment(s.member().ID)
	env.Dialer = s.cluster.dialThroughProxy(env.Dialer)
	setEnvironment(config, env)
	config.Address, config.Peers = s.address(), map[raft.ID]string{}
	for _, other := range s.cluster.servers {
		config.Peers[other.member().ID] = memhosts.PeerAddress(other.member().ID)
	}
	config.ElectionTimeout, config.Storage.SegmentBytes = electionTimeout, s.segmentBytes
	if adapt := s.cluster.program.adapt; adapt != nil {
		adapt(config)
	}
	return config
}

// run starts the server with a configuration.
func (s *testServer) run(config *Config) (err error) {
	s.runningServer, err = startServer(s.directory(), s.earlier, config, s.cluster.program.newMachine)
	if err != nil {
		return err
	}
	s.up, s.cluster.runs = true, append(s.cluster.runs, s.runningServer)
	return nil
}

// dialThroughProxy returns a dialer whose connections the test can disturb.
func (c *testCluster) dialThroughProxy(dial environment.Dialer) environment.Dialer {
	return func(ctx context.Context, address string) (net.Conn, error) {
		to, err := netip.ParseAddrPort(address)
		if err != nil || c.dialsFail.Load() {
			return nil, fixtures.ErrRefused
		}
		far, err := dial(ctx, address)
		if err != nil && c.showsClosedPorts.Load() {
			return nil, err
		}
		if err != nil {
			return nil, fixtures.ErrRefused
		}
		own, near := net.Pipe()
		c.proxy(near, far, int(to.Addr().As4()[3]%10)) // The last digit of the host is the server's number.
		return own, nil
	}
}

// at returns a server by its number.
func (c *testCluster) at(number int) *testServer { return c.servers[number-1] }

// do runs a function in the bubble.
func (c *testCluster) do(number int, work func(*testServer) error) error {
	var err error
	c.bubble.do(func() { err = work(c.at(number)) })
	return err
}

// crash ends the server without any further write.
func (s *testServer) crash() {
	s.disk.fail()
	s.server.cancel()
	s.unpause()
	<-s.server.ended
	s.up = false
}

// pause has the server's goroutine stand still.
func (s *testServer) pause() {
	resume, server := make(chan struct{}), s.server
	s.resume = resume
	go func() { _ = server.inLoop(context.Background(), func(*mainLoop) { <-resume }) }()
}

func (s *testServer) unpause() {
	if s.resume != nil {
		close(s.resume)
		s.resume = nil
	}
}

// withCluster runs a test with a new cluster in virtual time. The test can read and change everything that the servers
// have. At the end the invariants are checked, and all recordings are replayed.
func withCluster(t *testing.T, servers int, do func(ctx context.Context, c *testCluster) error) {
	t.Helper()
	withSetup(t, contract.Setup{Servers: servers, Founders: servers}, do)
}

// withSetup is withCluster for other clusters.
func withSetup(t *testing.T, setup contract.Setup, do func(ctx context.Context, c *testCluster) error) {
	t.Helper()
	runner{t: t}.run(setup, do)
}

// withProgram is withCluster for another machine or other settings.
func withProgram(t *testing.T, servers int, p program, do func(ctx context.Context, c *testCluster) error) {
	t.Helper()
	runner{t, p}.run(contract.Setup{Servers: servers, Founders: servers}, do)
}

func (r runner) run(setup contract.Setup, do func(ctx context.Context, c *testCluster) error) {
	r.t.Helper()
	cluster, err := r.Start(setup)
	if err != nil {
		r.t.Fatal(err)
	}
	c, _ := cluster.(*testCluster)
	c.bubble.do(func() { err = do(context.Background(), c) })
	if err := errors.Join(err, c.Close()); err != nil {
		r.t.Error(err)
	}
}

// leader returns the leader once all servers follow it.
func (c *testCluster) leader(ctx context.Context) *testServer {
	for {
		followed := map[raft.Member]int{}
		for _, s := range c.servers {
			if status, err := s.server.Status(ctx); err == nil {
				followed[status.Leader]++
			}
		}
		for leader, count := range followed {
			if leader.ID != 0 && count == len(c.servers) {
				return c.at(int(leader.ID))
			}
		}
		time.Sleep(unit)
	}
}

// waitForLeader returns once one of the servers that are up leads.
func (c *testCluster) waitForLeader(ctx context.Context) error {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(unit) {
		for _, s := range c.servers {
			if !s.up {
				continue
			}
			if status, err := s.server.Status(ctx); err == nil && status.Role == raft.Leader {
				return nil
			}
		}
	}
	return errors.New("no leader was elected within a minute")
}

// catchUp has the leader commit a command, and returns once the server has applied it.
func catchUp(ctx context.Context, s, leader *testServer) error {
	if _, err := leader.server.Propose(ctx, []byte{1}); err != nil {
		return err
	}
	for begun := time.Now(); ; time.Sleep(unit) {
		own, err := s.server.Status(ctx)
		if err != nil {
			return err
		}
		if status, err := leader.server.Status(ctx); err == nil && own.Applied == status.Commit {
			return nil
		}
		if time.Since(begun) > time.Minute {
			return fmt.Errorf("server %d has applied %d entries after a minute", s.number, own.Applied)
		}
	}
}

// replace replaces a server's disk, changes its address by an offset, and adds it again as a learner. It returns the
// voters.
func (c *testCluster) replace(ctx context.Context, s, leader *testServer, offset int) ([]contract.Member, error) {
	s.crash()
	s.wipes++
	s.addressOffset += offset
	if err := s.start(nil); err != nil {
		return nil, err
	}
	if err := leader.server.Introduce(ctx, s.member().ID, s.address(), ""); err != nil {
		return nil, err
	}
	var voters []contract.Member
	for _, other := range c.servers {
		if other != s {
			voters = append(voters, contractMember(other.member()))
		}
	}
	if err := leader.server.Change(ctx, configuration(voters, []contract.Member{contractMember(s.member())})); err != nil {
		return nil, err
	}
	return voters, catchUp(ctx, s, leader)
}

// proposeMany has a leader apply a number of commands, 64 at a time.
func proposeMany(leader *testServer, count int) error {
	over := make(chan []*Call)
	all := leader.server.Calls(func(calls []*Call) { go func() { over <- calls }() })
	for ; count > 0; count -= 64 {
		calls := make([]*Call, 64)
		for i := range calls {
			calls[i] = &Call{Command: []byte{1}}
		}
		all.Start(calls)
		for answered := 0; answered < len(calls); {
			for _, call := range <-over {
				if call.Err != nil {
					return call.Err
				}
				answered++
			}
		}
		time.Sleep(unit)
	}
	return nil
}

// restart restarts the server. earlier: it supports only the previous feature level.
func (s *testServer) restart(earlier bool) error {
	s.crash()
	s.earlier = earlier
	return s.start(nil)
}

// makeLeader transfers leadership to a server.
func (c *testCluster) makeLeader(ctx context.Context, s *testServer) {
	for leader := c.leader(ctx); leader != s; leader = c.leader(ctx) {
		_ = leader.server.Transfer(ctx, s.member()) // refused as long as there is another one
		time.Sleep(unit)
	}
}

// follower returns a server that does not lead.
func (c *testCluster) follower(ctx context.Context) *testServer {
	return c.at(1 + c.leader(ctx).number%3)
}

// proposeFor has commands committed for a time, and applied by all servers.
func (c *testCluster) proposeFor(ctx context.Context, duration time.Duration) error {
	for begun := time.Now(); ; time.Sleep(duration / 10) {
		leader := c.leader(ctx)
		for _, s := range c.servers {
			if err := catchUp(ctx, s, leader); err != nil {
				return err
			}
		}
		if time.Since(begun) >= duration {
			return nil
		}
	}
}
