package service_test

// These tests check the durations that the manual promises for elections, leases and slow servers. Their expected times
// are copied from the manual, so that they do not follow a mistake in the product's constants.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A timing holds the settings of a cluster. Zero leaves a setting at its default.
type timing struct {
	timeout, heartbeat time.Duration
	leaseReads         bool
	clockErrorPPM      uint32
}

// timings has the defaults, the longest heartbeat that is allowed, and a heartbeat far below the election timeout.
var timings = []timing{
	{},
	{timeout: 600 * time.Millisecond, heartbeat: 200 * time.Millisecond},
	{timeout: 4 * time.Second, heartbeat: 100 * time.Millisecond},
}

func (s timing) apply(id raft.ID, c *service.Config) {
	fixtures.ShortLog(id, c)
	c.Server.ElectionTimeout, c.Server.Heartbeat, c.Server.MaxClockErrorPPM = s.timeout, s.heartbeat, s.clockErrorPPM
	c.Server.LeaseReads, c.Server.TrustVMClock = s.leaseReads, true
}

// documented returns the election timeout and the heartbeat, with the defaults of docs/reference/settings.md.
func (s timing) documented() (timeout, heartbeat time.Duration) {
	timeout = cmp.Or(s.timeout, 500*time.Millisecond)
	return timeout, cmp.Or(s.heartbeat, timeout/5)
}

// run runs a subtest with a cluster of three servers.
func (s timing) run(t *testing.T, test func(l *leadership, timeout, heartbeat time.Duration)) {
	timeout, heartbeat := s.documented()
	t.Run(fmt.Sprint("timeout ", timeout, " heartbeat ", heartbeat), func(t *testing.T) {
		fixtures.WithCluster(t, 3, s.apply, func(c *fixtures.Cluster) {
			test(&leadership{Cluster: c}, timeout, heartbeat)
		})
	})
}

// A leadership is the term of one leader, which a cluster may give up.
type leadership struct {
	*fixtures.Cluster
	leader raft.ID
	term   raft.Term
}

// settle waits until all servers follow one leader and have applied its log, and notes that leader.
func (l *leadership) settle() {
	l.Until("all servers follow one leader", func() bool {
		l.leader = l.Leader()
		own := l.Status(l.leader)
		l.term = own.Term
		for id := range l.Services {
			if got := l.Status(id); got.Leader.ID != l.leader || got.Applied != own.Last {
				return false
			}
		}
		return true
	})
}

func (l *leadership) read(mode raft.ReadMode, look func()) error {
	return l.Services[l.leader].Server().Read(l.Context(), mode, look)
}

// sendHeartbeat starts a round of heartbeats, so that the time since the last heartbeat is known to be zero.
func (l *leadership) sendHeartbeat() {
	expect.Success(l.Cluster, l.read(raft.Linearizable, nil))
	synctest.Wait()
}

func (l *leadership) isolateLeader() (repair func()) {
	l.sendHeartbeat()
	l.Isolate(l.leader)
	return l.Network.Heal
}

func (l *leadership) stillLeads() error {
	if got := l.Status(l.leader); got.Role != raft.Leader || got.Term != l.term {
		return fmt.Errorf("server %d: got a %v in term %d, want the leader of term %d",
			l.leader, got.Role, got.Term, l.term)
	}
	return nil
}

func (l *leadership) hadNoElection() error {
	for id := range l.Services {
		if got := l.Status(id).Term; got > l.term {
			return fmt.Errorf("server %d: got term %d, want %d", id, got, l.term)
		}
	}
	return nil
}

func (l *leadership) hasSuccessor() error {
	for id := range l.Services {
		if id != l.leader && l.Status(id).Role == raft.Leader {
			return nil
		}
	}
	return fmt.Errorf("got no new leader, want a successor of server %d", l.leader)
}

// turns returns how long the followers of three servers take to campaign one after the other. They are a sixteenth of
// a heartbeat apart (raft/README.md).
func turns(heartbeat time.Duration) time.Duration { return 3 * heartbeat / 16 }

func TestFollowersReplaceASilentLeaderAfterOneElectionTimeout(t *testing.T) {
	for _, s := range timings {
		s.run(t, func(l *leadership, timeout, heartbeat time.Duration) {
			virtualtime.Limit{
				Tolerated: timeout - time.Millisecond, Deadline: timeout + turns(heartbeat),
				Prepare: l.settle, Fault: l.isolateLeader, Intact: l.hadNoElection, Handled: l.hasSuccessor,
			}.Check(l.T)
		})
	}
}

func TestALeaderWithoutAQuorumStepsDownAfterOneElectionTimeout(t *testing.T) {
	for _, s := range timings {
		s.run(t, func(l *leadership, timeout, heartbeat time.Duration) {
			virtualtime.Limit{
				Tolerated: timeout - time.Millisecond, Deadline: timeout + heartbeat, // A leader looks at each heartbeat.
				Prepare: l.settle, Fault: l.isolateLeader, Intact: l.stillLeads,
			}.Check(l.T)
		})
	}
}

func TestALeaderThatIsCutOffServesLeaseReadsUntilItsLeaseEnds(t *testing.T) {
	// A lease is the election timeout less a heartbeat, times (1 - e) / (1 + e), where e is clock-error plus 22.6%.
	for s, lease := range map[timing]time.Duration{
		timings[0]: 252 * time.Millisecond,
		timings[1]: 252 * time.Millisecond,
		timings[2]: 2459 * time.Millisecond,
		{timeout: time.Second, clockErrorPPM: 100_000}: 406 * time.Millisecond,
	} {
		s.leaseReads = true
		s.run(t, func(l *leadership, _, _ time.Duration) {
			virtualtime.Limit{
				Tolerated: lease - time.Millisecond, Deadline: lease + time.Millisecond,
				Prepare: l.settle, Fault: l.isolateLeader,
				Intact: func() error {
					if err := l.read(raft.Lease, nil); err != nil {
						return fmt.Errorf("got %w, want a lease read", err)
					}
					return nil
				},
			}.Check(l.T)
		})
	}
}

func TestWithLeaseReadsACrashedLeaderIsReplacedAfterAnElectionTimeoutLessAHeartbeat(t *testing.T) {
	for _, s := range timings {
		s.leaseReads = true
		s.run(t, func(l *leadership, timeout, heartbeat time.Duration) {
			virtualtime.Limit{
				Tolerated: timeout - heartbeat - time.Millisecond, Deadline: timeout - heartbeat + turns(heartbeat),
				Prepare: func() {
					if l.leader != 0 {
						l.Start(l.leader)
					}
					l.settle()
				},
				Fault:  func() func() { l.sendHeartbeat(); l.Kill(l.leader); return nil },
				Intact: l.hadNoElection, Handled: l.hasSuccessor,
			}.Check(l.T)
		})
	}
}

// A blockingMachine is a state machine whose next command or query can be made to wait.
type blockingMachine struct {
	statemachine.Machine
	next atomic.Pointer[func()]
}

func (m *blockingMachine) block() {
	if wait := m.next.Swap(nil); wait != nil {
		(*wait)()
	}
}

func (m *blockingMachine) Apply(raft.Index, []byte) []byte { m.block(); return nil }
func (m *blockingMachine) Query([]byte) []byte             { m.block(); return nil }

func TestALeaderHandsOverOnceACallOfItsStateMachineHasHungForTheLimit(t *testing.T) {
	apply := func(l *leadership, _ *blockingMachine) { l.Services[l.leader].Apply(l.Context(), []byte("command")) }
	read := func(l *leadership, m *blockingMachine) { l.read(raft.Stale, m.block) }
	query := func(l *leadership, _ *blockingMachine) {
		fixtures.RequestsOf(l.Services[l.leader]).Query(l.Context(), &api.QueryRequest{Question: []byte("query")})
	}
	for name, c := range map[string]struct {
		timing timing
		call   func(*leadership, *blockingMachine)
		limit  time.Duration // ten seconds, or 20 election timeouts if that is longer
	}{
		"Apply":                 {timing{}, apply, 10 * time.Second},
		"Query":                 {timing{}, query, 10 * time.Second},
		"Read, shorter timeout": {timing{timeout: 400 * time.Millisecond}, read, 10 * time.Second},
		"Apply, longer timeout": {timing{timeout: 2 * time.Second}, apply, 40 * time.Second},
	} {
		machines := map[raft.ID]*blockingMachine{}
		adapt := func(id raft.ID, config *service.Config) {
			c.timing.apply(id, config)
			machines[id] = &blockingMachine{Machine: kv.New(1)}
			config.Machine = machines[id]
		}
		t.Run(name, func(t *testing.T) {
			fixtures.WithCluster(t, 3, adapt, func(cluster *fixtures.Cluster) {
				l := &leadership{Cluster: cluster}
				_, heartbeat := c.timing.documented()
				virtualtime.Limit{
					Tolerated: c.limit - time.Millisecond, Deadline: c.limit + heartbeat,
					Prepare: l.settle, Intact: l.stillLeads, Handled: l.hasSuccessor,
					Fault: func() func() {
						resume := make(chan struct{})
						machines[l.leader].next.Store(new(func() { <-resume }))
						go c.call(l, machines[l.leader])
						synctest.Wait()
						return func() { close(resume) }
					},
				}.Check(l.T)
			})
		})
	}
}

func TestAFollowerCountsAsStalledOnceItHasStoredNothingForTenSeconds(t *testing.T) {
	timing{}.run(t, func(l *leadership, _, heartbeat time.Duration) {
		virtualtime.Limit{
			Tolerated: 10*time.Second - time.Millisecond, Deadline: 10*time.Second + 2*heartbeat,
			Prepare: l.settle,
			Fault: func() func() {
				// Only the log hangs. Other files are written under a mutex, and waiting for a mutex stops virtual time.
				resume := make(chan struct{})
				l.Disk(l.leader%3 + 1).SetDelay(func(o memfs.Operation) time.Duration {
					if o.Kind == memfs.Sync && strings.Contains(o.Path, "log-") {
						<-resume
					}
					return 0
				})
				expect.Success(l.Cluster, expect.ErrOf(l.Services[l.leader].Server().Propose(l.Context(), nil)))
				return func() { close(resume) }
			},
			Intact: func() error {
				members := l.Status(l.leader).Members
				if at := slices.IndexFunc(members, func(m server.MemberStatus) bool { return m.Stalled }); at >= 0 {
					return fmt.Errorf("got server %d as stalled, want none", members[at].ID)
				}
				return nil
			},
		}.Check(l.T)
	})
}
