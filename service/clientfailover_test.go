package service_test

// This table holds what docs/program/failover.md promises about failover. It uses only the client's exported API, and its
// bounds are the manual's, so that the client's mechanisms may change freely.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// A clientFault is a row of the table.
type clientFault struct {
	// prepare returns the client, and the function that begins the fault.
	prepare    func(*fixtures.Cluster) (_ *countedClient, strike func())
	within     time.Duration // after which the client is served again
	valueBytes int

	// These fields are set only if the cluster is slow.
	syncTime time.Duration
	lockTTL  time.Duration // A lock with this TTL must survive. The default is ten seconds.
	resends  int64         // The client may resend the writes that are waiting so many times, however long the slowness lasts.
}

const failoverBound = 5 * time.Second

var clientFaults = map[string]clientFault{
	"the leader crashes":    atMembers(clientOfMembers, func(c *fixtures.Cluster) { c.Kill(c.Leader()) }),
	"the leader stops":      atMembers(clientOfMembers, func(c *fixtures.Cluster) { _ = c.Services[c.Leader()].Close(c.Ctx) }),
	"the leader freezes":    atMembers(distantClient, func(c *fixtures.Cluster) { freeze(c, c.Leader()) }),
	"the leader is cut off": atMembers(distantClient, func(c *fixtures.Cluster) { c.Isolate(c.Leader()) }),
	"a follower is cut off": atMembers(distantClient, func(c *fixtures.Cluster) { c.Isolate(c.Follower()) }),
	"connections are dropped": atMembers(distantClient, func(c *fixtures.Cluster) {
		for id := range c.Services {
			c.Network.Silence(memhosts.Host(id), fleetHost)
		}
	}),
	"all servers pause": atMembers(distantClient, func(c *fixtures.Cluster) { go pauseAll(c, 2*time.Second) }),
	"the link is narrow": {valueBytes: 600_000, within: 4 * failoverBound, prepare: func(c *fixtures.Cluster) (*countedClient, func()) {
		return clientOfMembers(c), func() { narrowLinks(c, 125_000) }
	}},
	"a server freezes behind a TCP balancer": {within: 2 * failoverBound, prepare: func(c *fixtures.Cluster) (*countedClient, func()) {
		var turn atomic.Uint32
		first := c.Leader()
		c.Network.SetBufferBytes(4 << 20) // The balancer keeps reading from the client.
		return clientOfBalancer(c, func() raft.ID { return (first+raft.ID(turn.Add(1))+1)%3 + 1 }), func() { freeze(c, first) }
	}},
	"a server freezes behind a gRPC balancer": behindStreamBalancer((*fixtures.Cluster).Leader, func(raft.ID) streamPolicy {
		return inTurn()
	}),
	"the leader freezes behind an unlucky gRPC balancer":       behindStreamBalancer((*fixtures.Cluster).Leader, leadingRequestsTo),
	"the leader freezes behind a sticky balancer":              behindStreamBalancer((*fixtures.Cluster).Leader, stickingTo),
	"a follower freezes behind a sticky balancer":              behindStreamBalancer((*fixtures.Cluster).Follower, stickingTo),
	"a server freezes behind a balancer that hides the status": behindStreamBalancer((*fixtures.Cluster).Leader, hidingTheStatusOf),
}

// behindStreamBalancer freezes a server behind a balancer whose policy may depend on that server.
func behindStreamBalancer(choose func(*fixtures.Cluster) raft.ID, policy func(frozen raft.ID) streamPolicy) clientFault {
	return clientFault{within: 2 * failoverBound, prepare: func(c *fixtures.Cluster) (*countedClient, func()) {
		frozen := choose(c)
		through, ejected := clientOfStreamBalancer(c, policy(frozen))
		return through, func() {
			silence(c, frozen)
			time.AfterFunc(2*time.Second, func() { ejected.Store(uint32(frozen)) }) // The balancer's health check has failed.
		}
	}}
}

func stickingTo(id raft.ID) streamPolicy { return func(string) raft.ID { return id } }

// leadingRequestsTo takes the servers in turn, except that each stream of requests happens to go to one server.
func leadingRequestsTo(id raft.ID) streamPolicy {
	next := inTurn()
	return func(method string) raft.ID {
		if method == api.KeyValue_Pipeline_FullMethodName {
			return id
		}
		return next(method)
	}
}

func hidingTheStatusOf(id raft.ID) streamPolicy {
	return func(method string) raft.ID {
		if method == api.Cluster_Status_FullMethodName {
			return 0
		}
		return id
	}
}

// atMembers returns a row whose client has the members' addresses.
//
// A fault that closes connections needs dials that take no time, so it can't use distantClient. If a connection closes
// under a new stream, gRPC dials again while it holds the stream's mutex. Virtual time stands still while the stream's
// sender waits for that mutex, so a dial that sleeps would never end.
func atMembers(connect func(*fixtures.Cluster) *countedClient, strike func(*fixtures.Cluster)) clientFault {
	return clientFault{within: failoverBound, prepare: func(c *fixtures.Cluster) (*countedClient, func()) {
		return connect(c), func() { strike(c) }
	}}
}

func freeze(c *fixtures.Cluster, id raft.ID) {
	silence(c, id)
	hold(c, memhosts.Host(id), fleetHost)
}

func narrowLinks(c *fixtures.Cluster, bytesPerSecond time.Duration) {
	for id := range c.Services {
		c.Network.Impair(memhosts.Host(id), fleetHost, memnet.Impairment{ByteTime: time.Second / bytesPerSecond})
		c.Network.Impair(fleetHost, memhosts.Host(id), memnet.Impairment{ByteTime: time.Second / bytesPerSecond})
	}
}

// A clientRoute is a way in which a client reaches the cluster.
type clientRoute struct {
	connect   func(*fixtures.Cluster) *countedClient
	mayResend bool // The route has a load balancer that understands gRPC, or a member that forwards.
}

var clientRoutes = map[string]clientRoute{
	"at the members' addresses":               {connect: clientOfMembers},
	"behind a TCP balancer, at the leader":    {connect: tunnelToLeader},
	"behind a TCP balancer, at a follower":    {mayResend: true, connect: tunnelToFollower},
	"behind a gRPC balancer":                  streamRoute((*fixtures.Cluster).Leader, func(raft.ID) streamPolicy { return inTurn() }),
	"behind a sticky balancer, at the leader": streamRoute((*fixtures.Cluster).Leader, stickingTo),
	"behind a sticky balancer, at a follower": streamRoute((*fixtures.Cluster).Follower, stickingTo),
	"behind a balancer that hides the status": streamRoute((*fixtures.Cluster).Leader, hidingTheStatusOf),
}

func streamRoute(choose func(*fixtures.Cluster) raft.ID, policy func(raft.ID) streamPolicy) clientRoute {
	return clientRoute{mayResend: true, connect: func(c *fixtures.Cluster) *countedClient {
		through, _ := clientOfStreamBalancer(c, policy(choose(c)))
		return through
	}}
}

// These are the manual's limits on what a client resends until it has learned that a cluster is slow.
const (
	resendingTime = 15 * time.Second
	maxResends    = 10
)

// slowClusters returns the rows in which no server fails, but every sync is slow. A write may wait for the sync before its
// own, and a caller may need two writes in a row, such as for a new session.
func slowClusters() map[string]clientFault {
	rows := map[string]clientFault{}
	for syncTime, lockTTL := range map[time.Duration]time.Duration{600 * time.Millisecond: 10 * time.Second, 2 * time.Second: time.Minute} {
		for name, route := range clientRoutes {
			row := clientFault{syncTime: syncTime, lockTTL: lockTTL, within: time.Second + 4*syncTime}
			if route.mayResend {
				row.within += resendingTime
				row.resends = maxResends
			}
			row.prepare = func(c *fixtures.Cluster) (*countedClient, func()) {
				return route.connect(c), func() { slowAllSyncs(c, syncTime) }
			}
			rows[fmt.Sprint("syncs take ", syncTime, " ", name)] = row
		}
	}
	return rows
}

func slowAllSyncs(c *fixtures.Cluster, syncTime time.Duration) {
	for id := range c.Services {
		slowSyncs(syncTime)(c, id)
	}
}

func TestAClientFailsOverInTimeAndWithFewConnections(t *testing.T) {
	rows := slowClusters()
	maps.Copy(rows, clientFaults)
	for faultName, fault := range rows {
		for useName, use := range clientUses {
			t.Run(faultName+"/"+useName, func(t *testing.T) {
				t.Parallel()
				fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) { fault.meet(c, use) })
			})
		}
	}
}

// meet runs one cell of the table, and checks what holds for every use of a client.
func (f clientFault) meet(c *fixtures.Cluster, use func(*failoverCell)) {
	cell, begun := &failoverCell{Cluster: c, clientFault: f}, time.Now()
	defer func() {
		c.Network.Heal()
		if f.syncTime > 0 {
			slowAllSyncs(c, 0)
			time.Sleep(3 * f.syncTime)
		}
	}()
	cell.through, cell.strike = f.prepare(c)
	change(c, cell.through.Client)
	change(c, cell.through.Client)
	use(cell)
	if got, most := cell.through.opened.Load(), 10+int64(time.Since(begun)/(4*time.Second)); got > most {
		c.Errorf("got %d connections, want at most %d", got, most)
	}
	if got, most := cell.through.marks.Load(), cell.mostCopies(); f.syncTime > 0 && got > most {
		c.Errorf("got %d copies of the writes, want at most %d", got, most)
	}
}

func TestALargeValueCrossesAVeryNarrowLinkOnce(t *testing.T) {
	const valueBytes, bytesPerSecond = 1_000_000, 16_000
	for name, transfer := range map[string]func(context.Context, *client.Client) error{
		"Put": func(ctx context.Context, c *client.Client) error {
			return expect.ErrOf(c.Put(ctx, "large", make([]byte, valueBytes)))
		},
		"Get": func(ctx context.Context, c *client.Client) error {
			_, _, err := c.Get(ctx, "large", client.Linearizable)
			return err
		},
		"List": func(ctx context.Context, c *client.Client) (failure error) {
			for _, failure = range c.List(ctx, client.Range{After: "key"}) { // Only the last error matters.
			}
			return failure
		},
	} {
		t.Run(name, func(t *testing.T) {
			fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
				through := clientOfMembers(c)
				change(c, through.Client)
				expect.Success(c, expect.ErrOf(c.NewClient().Put(c.Ctx, "large", make([]byte, valueBytes))))
				narrowLinks(c, bytesPerSecond)
				ctx, cancel := context.WithTimeout(c.Context(), 70*time.Second)
				defer cancel()
				err := transfer(ctx, through.Client)
				if got := through.read.Load() + through.written.Load(); err != nil || got > valueBytes*12/10 {
					c.Errorf("got %v after %d bytes, want the value once", err, got)
				}
			})
		})
	}
}

func TestLargeValuesCrossAVeryNarrowLinkOnceOnEveryRoute(t *testing.T) {
	const valueBytes, bytesPerSecond = 300_000, 16_000
	for name, connect := range map[string]func(*fixtures.Cluster) *countedClient{
		"a follower": func(c *fixtures.Cluster) *countedClient {
			only := memhosts.Address(c.Follower())
			return newCountedClient(c, []string{only}, func(address string) string { return map[string]string{only: only}[address] })
		},
		"a tunnel to a follower": tunnelToFollower,
		"a tunnel to the leader": tunnelToLeader,
	} {
		for _, values := range []int{1, 3} {
			t.Run(fmt.Sprint(values, " through ", name), func(t *testing.T) {
				t.Parallel()
				fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
					c.Network.SetBufferBytes(1 << 20) // A tunnel takes all values at once.
					through := connect(c)
					change(c, through.Client)
					narrowLinks(c, bytesPerSecond)
					ctx, failures := fixtures.WithTimeout(c, 70*time.Second), make(chan error, values)
					for range values {
						go func() { failures <- expect.ErrOf(through.Put(ctx, "large", make([]byte, valueBytes))) }()
					}
					for range values {
						expect.Success(c, <-failures)
					}
					if got, most := through.written.Load(), int64(values*valueBytes*11/10); got > most {
						c.Errorf("got %d bytes, want at most %d", got, most)
					}
				})
			})
		}
	}
}

func tunnelToLeader(c *fixtures.Cluster) *countedClient   { return tunnelTo(c, c.Leader()) }
func tunnelToFollower(c *fixtures.Cluster) *countedClient { return tunnelTo(c, c.Follower()) }

func tunnelTo(c *fixtures.Cluster, id raft.ID) *countedClient {
	return clientOfBalancer(c, func() raft.ID { return id })
}

// A large value that has arrived is allowed the time that it would take at 512 kbit/s, and no more.
func TestALargeValueOnAFastLinkLeavesAFrozenServer(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader := c.Leader()
		through, ejected := clientOfStreamBalancer(c, func(string) raft.ID { return leader })
		change(c, through.Client)
		silence(c, leader)
		ejected.Store(uint32(leader))
		expect.Success(c, expect.ErrOf(through.Put(fixtures.WithTimeout(c, 16*time.Second+2*failoverBound), "a", make([]byte, 1<<20))))
		c.Network.Heal()
	})
}

// With a long election timeout, the server takes longer than the bound to end its watches itself.
func TestReadsDoNotKeepAWatchAtAServerThatIsCutOff(t *testing.T) {
	longTimeout := func(_ raft.ID, c *service.Config) { c.Server.ElectionTimeout = 2 * time.Second }
	fixtures.WithCluster(t, 3, longTimeout, func(c *fixtures.Cluster) {
		cell := &failoverCell{Cluster: c, through: clientOfMembers(c), strike: func() { c.Isolate(c.Follower()) }}
		cell.within = 7 * time.Second
		clientUses["a watch beside reads"](cell)
		c.Network.Heal()
	})
}

func TestEarlierFreezesDoNotSlowTheFailoverOfAClientThatOnlyReads(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		through, ejected := clientOfStreamBalancer(c, inTurn())
		for round := range 30 {
			frozen := raft.ID(round%3 + 1)
			silence(c, frozen)
			time.AfterFunc(2*time.Second, func() { ejected.Store(uint32(frozen)) })
			if _, _, err := through.Get(fixtures.WithTimeout(c, 2*failoverBound), "a", client.Stale(0)); err != nil {
				c.Fatalf("freeze %d: got %v, want a response", round, err)
			}
			time.Sleep(3 * time.Second)
			c.Network.Heal()
			ejected.Store(0)
			time.Sleep(5 * time.Second)
		}
	})
}

func TestARareCallerWithAShortDeadlineFindsTheNewLeader(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		cell := &failoverCell{Cluster: c, through: clientOfMembers(c)}
		change(c, cell.through.Client)
		freeze(c, c.Leader())
		first := cell.read("a", client.Linearizable)
		time.Sleep(failoverBound)
		if second := cell.read("a", client.Linearizable); first == nil || second != nil {
			c.Errorf("got %v and then %v, want a timeout and then a response", first, second)
		}
		c.Network.Heal()
	})
}

func TestAWatchGetsAnErrorOnlyBeyondTheLimitOfAllServers(t *testing.T) {
	slow.Test(t)
	const watches = 4200
	for servers, wantErrors := range map[int]bool{1: true, 2: false} {
		fixtures.WithCluster(t, servers, nil, func(c *fixtures.Cluster) {
			through := clientOfMembers(c)
			revision := change(c, through.Client)
			var changes, failures atomic.Int64
			for range watches {
				go func() {
					for _, err := range through.Watch(c.Context(), "a", revision) {
						if err != nil {
							failures.Add(1)
						} else {
							changes.Add(1)
						}
						return
					}
				}()
			}
			time.Sleep(3 * time.Second)
			change(c, through.Client)
			time.Sleep(time.Second)
			got := fmt.Sprintf("%d changes and %d errors", changes.Load(), failures.Load())
			if changes.Load()+failures.Load() != watches || changes.Load() < 4000 || failures.Load() > 0 != wantErrors {
				c.Errorf("with %d servers: got %s, want at least 4,000 changes, and errors for the rest: %t", servers, got, wantErrors)
			}
		})
	}
}

// The link delivers 16 KiB at a time, as a tunnel may.
func TestALargeResponseThatArrivesInBurstsIsFetchedOnce(t *testing.T) {
	const valueBytes, bytesPerSecond = 300_000, 16_000
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader := c.Leader()
		through := clientOfBalancer(c, func() raft.ID { return leader })
		expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "large", make([]byte, valueBytes))))
		c.Network.SetBufferBytes(32 << 10)
		narrowLinks(c, bytesPerSecond)
		_, _, err := through.Get(fixtures.WithTimeout(c, time.Minute), "large", client.Linearizable)
		if got := through.read.Load(); err != nil || got > valueBytes*11/10 {
			c.Errorf("got %v after %d bytes, want the value once", err, got)
		}
	})
}

func TestALockThatTimesOutAtFrozenServersNamesTheSilentOne(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		through := clientOfMembers(c)
		change(c, through.Client)
		defer hold(c, memhosts.Host(1), fleetHost)()
		_, err := through.Lock(fixtures.WithTimeout(c, time.Second), "lock", nil, time.Minute)
		if want := memhosts.Address(1); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), want) {
			c.Errorf("got %v, want a timeout that names %s", err, want)
		}
	})
}

func TestANewClientLeavesAnEmptyServerBehindAStickyBalancer(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		empty := c.Follower()
		c.Kill(empty)
		c.Disk(empty).Wipe()
		c.Start(empty)
		through, ejected := clientOfStreamBalancer(c, stickingTo(empty))
		time.AfterFunc(2*time.Second, func() { ejected.Store(uint32(empty)) })
		expect.Success(c, expect.ErrOf(through.Put(fixtures.WithTimeout(c, 2*failoverBound), "a", nil)))
		c.Kill(empty)
	})
}
