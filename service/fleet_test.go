package service_test

// These tests check both sides of how a Go client treats its connections (client/FAILOVER.md): it leaves a server
// that can't serve it, and it costs a healthy or recovering cluster almost nothing.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

const (
	fleetHost       = "198.51.100.1"
	balancerAddress = "balancer:7400"
)

// A countedClient is a Go client on its own host, whose dials and bytes are counted.
type countedClient struct {
	*client.Client
	dials, opened, closed, written, read atomic.Int64
	marks                                atomic.Int64 // This counts how often countedMark was written.
}

type countedConnection struct {
	net.Conn
	of      *countedClient
	closing sync.Once
}

func (c *countedConnection) Write(data []byte) (int, error) {
	c.of.written.Add(int64(len(data)))
	c.of.marks.Add(int64(bytes.Count(data, countedMark)))
	return c.Conn.Write(data)
}

func (c *countedConnection) Read(into []byte) (int, error) {
	count, err := c.Conn.Read(into)
	c.of.read.Add(int64(count))
	return count, err
}

func (c *countedConnection) Close() error {
	c.closing.Do(func() { c.of.closed.Add(1) })
	return c.Conn.Close()
}

// newCountedClient returns a client of some addresses. leadsTo says where each dial arrives, and "" that it is refused.
func newCountedClient(c *fixtures.Cluster, servers []string, leadsTo func(address string) string) *countedClient {
	counted := new(countedClient)
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		counted.dials.Add(1)
		if address = leadsTo(address); address == "" {
			return nil, errors.New("connection refused")
		}
		connection, err := c.Network.Dialer(fleetHost)(ctx, address)
		if err != nil {
			return nil, err
		}
		counted.opened.Add(1)
		return &countedConnection{Conn: connection, of: counted}, nil
	}
	var err error
	counted.Client, err = client.New(&client.Config{Servers: servers, Dial: dial, Proxy: "none"})
	expect.Success(c, err)
	c.Cleanup(func() { _ = counted.Close() })
	return counted
}

func clientOfMembers(c *fixtures.Cluster) *countedClient {
	return newCountedClient(c, c.ClientConfig().Servers, func(address string) string { return address })
}

// clientOfBalancer returns a client that reaches only a balancer, which chooses a server for each connection.
func clientOfBalancer(c *fixtures.Cluster, choose func() raft.ID) *countedClient {
	return newCountedClient(c, []string{balancerAddress}, func(address string) string {
		if address != balancerAddress {
			return ""
		}
		return memhosts.Address(choose())
	})
}

// A follower is a watch in the background.
type follower struct{ seen, failures atomic.Uint64 }

func follow(c *fixtures.Cluster, through *countedClient) *follower {
	f := new(follower)
	page, err := through.Range(c.Context(), client.Range{Prefix: "a"})
	expect.Success(c, err)
	go func() { // It ends with the client.
		for event, err := range through.WatchAfter(c.Context(), "a", page) {
			if err != nil || f.seen.Swap(event.Revision) >= event.Revision {
				f.failures.Add(1)
			}
		}
	}()
	time.Sleep(5 * time.Second)
	return f
}

func (f *follower) hasSeen(revision uint64) error {
	if got, failures := f.seen.Load(), f.failures.Load(); got != revision || failures != 0 {
		return fmt.Errorf("got revision %d after %d errors or repetitions, want %d after none", got, failures, revision)
	}
	return nil
}

func change(c *fixtures.Cluster, through *client.Client) uint64 {
	revision, err := through.Put(c.Context(), "a", nil)
	expect.Success(c, err)
	return revision
}

// hold keeps all bytes between two hosts from arriving, without losing any.
func hold(c *fixtures.Cluster, a, b string) (release func()) {
	there, back := c.Network.Impair(a, b, memnet.Impairment{Cut: true}), c.Network.Impair(b, a, memnet.Impairment{Cut: true})
	return func() { there(); back() }
}

// pauseAll stands for a pause of all servers: nothing passes between them, or between them and the fleet.
func pauseAll(c *fixtures.Cluster, duration time.Duration) {
	for id := range c.Services {
		c.Cut(id, id%3+1)
		c.Network.Cut(memhosts.Host(id), fleetHost)
	}
	time.Sleep(duration)
	c.Network.Heal()
}

func TestAnIdleWatchSendsNoRequests(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		watcher := clientOfMembers(c)
		follow(c, watcher)
		written, dials := watcher.written.Load(), watcher.dials.Load()
		time.Sleep(2 * time.Minute)
		const pingBytes, pings = 17, 30 // Each of three connections has one ping after 10 or 20 silent seconds.
		if got := watcher.written.Load() - written; got > pings*pingBytes || watcher.dials.Load() != dials {
			c.Errorf("got %d bytes and %d dials, want only pings", got, watcher.dials.Load()-dials)
		}
	})
}

func TestAWatchOpensNoConnectionForOneLateHeartbeatAndMovesAfterTwoSeconds(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		followers := []raft.ID{c.Leader()%3 + 1, (c.Leader()+1)%3 + 1}
		var turn atomic.Int64
		watcher := clientOfBalancer(c, func() raft.ID { return followers[turn.Load()%2] })
		watched, writer := follow(c, watcher), c.NewClient()
		var opened int64
		var revision uint64
		virtualtime.Limit{
			Tolerated: 1900 * time.Millisecond, Deadline: 2400 * time.Millisecond,
			Prepare: func() { opened = watcher.opened.Load() },
			Fault: func() func() {
				change(c, writer) // The silence counts from the last response.
				time.Sleep(time.Millisecond)
				silent := followers[turn.Load()%2]
				release := hold(c, memhosts.Host(silent), fleetHost)
				turn.Add(1)
				revision = change(c, writer)
				return func() {
					if release(); watcher.opened.Load() == opened {
						turn.Add(1) // The client is still at the same server.
					}
				}
			},
			Intact: func() error {
				if got := watcher.opened.Load() - opened; got != 0 {
					return fmt.Errorf("got %d new connections, want none", got)
				}
				return nil
			},
			Handled: func() error { return watched.hasSeen(revision) },
		}.Check(c.T)
	})
}

func TestAHolderOpensNoConnectionForALateRenewalAndReplacesADeadOneInTime(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		holder := clientOfMembers(c)
		lock, err := holder.Lock(c.Context(), "lock", nil, 10*time.Second)
		expect.Success(c, err)
		for round := range 7 {
			opened := holder.opened.Load()
			release := hold(c, memhosts.Host(1), fleetHost)
			time.Sleep(900 * time.Millisecond)
			release()
			time.Sleep(5 * time.Second)
			c.Network.Silence(memhosts.Host(1), fleetHost)
			time.Sleep(30*time.Second + 300*time.Millisecond)
			if got := holder.opened.Load() - opened; got != 1 || lock.Context().Err() != nil {
				c.Fatalf("round %d: got %d new connections and %v, want 1 and a lock", round, got, lock.Context().Err())
			}
		}
		if got := holder.opened.Load() - holder.closed.Load(); got != 1 {
			c.Errorf("got %d open connections, want 1", got)
		}
	})
}

func TestAWaiterLeavesADeadConnectionThatAWatchHasAlreadyReplaced(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		one, other := clientOfMembers(c), c.NewClient()
		follow(c, one)
		for range 5 {
			held, err := other.Lock(c.Ctx, "lock", nil, time.Hour)
			expect.Success(c, err)
			time.AfterFunc(2200*time.Millisecond, func() {
				c.Network.Silence(memhosts.Host(1), fleetHost)
				_ = held.Unlock(c.Ctx) // The waiter shows whether that has worked.
			})
			var next *client.Lock
			// The dead stream keeps its turn for a second.
			expectWithin(c, (2200+3500)*time.Millisecond, func() { next, err = one.Lock(c.Ctx, "lock", nil, time.Hour) })
			expect.Success(c, err)
			expect.Success(c, next.Unlock(c.Ctx))
		}
		time.Sleep(90 * time.Second) // The server closes the dead connections.
	})
}

func TestAPauseOfAllServersCostsNoLockNoConnectionAndAtMostOneDial(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		one, writer := clientOfMembers(c), c.NewClient()
		watched := follow(c, one)
		lock, err := one.Lock(c.Context(), "lock", nil, 15*time.Second)
		expect.Success(c, err)
		for round := range 6 {
			time.Sleep(10*time.Second + 370*time.Millisecond)
			dials, open := one.dials.Load(), one.opened.Load()-one.closed.Load()
			pauseAll(c, 3*time.Second)
			revision := change(c, writer)
			time.Sleep(time.Second)
			expect.Success(c, errors.Join(watched.hasSeen(revision), lock.Context().Err()))
			time.Sleep(5 * time.Second)
			if got, now := one.dials.Load()-dials, one.opened.Load()-one.closed.Load(); got > 1 || now > open+1 {
				c.Errorf("round %d: got %d dials and %d connections, want at most 1 and %d", round, got, now, open+1)
			}
		}
	})
}

func TestAClientBacksOffWithoutAQuorumAndIsCurrentSoonAfter(t *testing.T) {
	for name, row := range map[string]struct {
		client   func(*fixtures.Cluster) *countedClient
		opensMax int64
	}{
		"the members' addresses": {clientOfMembers, 0},
		"a balancer":             {func(c *fixtures.Cluster) *countedClient { return clientOfBalancer(c, func() raft.ID { return 1 }) }, 12},
	} {
		fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
			watcher, writer := row.client(c), c.NewClient()
			watched := follow(c, watcher)
			for round := range 2 {
				opened := watcher.opened.Load()
				c.Isolate(1)
				c.Isolate(2)
				time.Sleep(time.Minute)
				c.Network.Heal()
				revision := change(c, writer)
				time.Sleep(2 * time.Second)
				expect.Success(c, watched.hasSeen(revision))
				if got := watcher.opened.Load() - opened; got > row.opensMax {
					c.Errorf("%s, round %d: got %d new connections, want at most %d", name, round, got, row.opensMax)
				}
				time.Sleep(10 * time.Second)
			}
		})
	}
}

func TestAWatchBehindABalancerLeavesAServerThatHasALeaderButFallsBehind(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		var chosen atomic.Uint32
		stuck := c.Follower()
		chosen.Store(uint32(stuck))
		watched := follow(c, clientOfBalancer(c, func() raft.ID { return raft.ID(chosen.Load()) }))
		chosen.Store(uint32(c.Leader()))
		c.Network.Impair(memhosts.Host(c.Leader()), memhosts.Host(stuck), memnet.Impairment{ByteTime: 30 * time.Microsecond})
		defer c.Network.Heal()
		revision, err := c.NewClient().Put(c.Ctx, "a", make([]byte, 1<<20))
		expect.Success(c, err)
		time.Sleep(3 * time.Second)
		expect.Success(c, watched.hasSeen(revision))
	})
}

// A streamPolicy names the server that a balancer prefers for a stream. With 0, the balancer refuses the method.
type streamPolicy func(method string) raft.ID

func inTurn() streamPolicy {
	var turn atomic.Uint32
	return func(string) raft.ID { return raft.ID(turn.Add(1)%3 + 1) }
}

// streamBalancer is the host of a balancer that understands gRPC.
const streamBalancer = 9

// clientOfStreamBalancer starts such a balancer, and returns a client that reaches nothing else. The balancer passes over
// the server that is ejected, which stands for a failed health check.
func clientOfStreamBalancer(c *fixtures.Cluster, prefer streamPolicy) (_ *countedClient, ejected *atomic.Uint32) {
	backends := map[raft.ID]*grpc.ClientConn{1: c.Dial(1), 2: c.Dial(2), 3: c.Dial(3)}
	ejected = new(atomic.Uint32)
	relay := func(from interface{ RecvMsg(any) error }, to interface{ SendMsg(any) error }) error {
		for {
			message := new(emptypb.Empty) // It keeps all fields as unknown ones.
			if err := from.RecvMsg(message); err != nil {
				return err
			}
			if err := to.SendMsg(message); err != nil {
				return err
			}
		}
	}
	balancer := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, caller grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(caller)
		id := prefer(method)
		if id == 0 {
			return status.Error(codes.Unimplemented, "no route")
		}
		if uint32(id) == ejected.Load() {
			id = id%3 + 1
		}
		// Like HAProxy, the balancer is not silent although its server is.
		time.Sleep(time.Millisecond)
		_ = caller.SendHeader(nil)
		ctx := caller.Context()
		for _, member := range metadata.ValueFromIncomingContext(ctx, protocol.ForMetadata) {
			ctx = fixtures.ForwardedTo(ctx, member)
		}
		backend, err := backends[id].NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
		if err != nil {
			return err
		}
		go func() { _, _ = relay(caller, backend), backend.CloseSend() }()
		if err := relay(backend, caller); !errors.Is(err, io.EOF) {
			return err
		}
		return nil
	}))
	go func() { _ = balancer.Serve(c.Network.Listen(memhosts.Address(streamBalancer))) }()
	c.Cleanup(balancer.Stop)
	return clientOfBalancer(c, func() raft.ID { return streamBalancer }), ejected
}

func TestWatchesAndWritesLeaveAServerThatFailsBehindABalancerOfStreams(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		through, ejected := clientOfStreamBalancer(c, inTurn())
		watched := []*follower{follow(c, through), follow(c, through), follow(c, through)}
		for round := range 24 {
			change(c, through.Client)
			change(c, through.Client)
			failed, isFrozen := raft.ID(round%3+1), round%2 == 0
			if c.Isolate(failed); isFrozen {
				silence(c, failed)
			}
			time.AfterFunc(3*time.Second, func() { ejected.Store(uint32(failed)) })
			begun := time.Now()
			revision := change(c, through.Client)
			if got := time.Since(begun); got > 3900*time.Millisecond {
				c.Errorf("round %d: got a write after %v, want one in time for a lock of ten seconds", round, got)
			}
			time.Sleep(time.Until(begun.Add(5 * time.Second)))
			for _, f := range watched {
				expect.Success(c, f.hasSeen(revision))
			}
			c.Network.Heal()
			ejected.Store(0)
			time.Sleep(4 * time.Second)
		}
	})
}

func TestALongChangeOnANarrowLinkIsFetchedOnce(t *testing.T) {
	for name, connect := range map[string]func(*fixtures.Cluster) *countedClient{
		"the members' addresses": clientOfMembers,
		"a balancer": func(c *fixtures.Cluster) *countedClient {
			return clientOfBalancer(c, func() raft.ID { return 1 })
		},
	} {
		fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
			watcher := connect(c)
			watched := follow(c, watcher)
			for id := range c.Services {
				defer c.Network.Impair(memhosts.Host(id), fleetHost, memnet.Impairment{ByteTime: 10 * time.Microsecond})()
			}
			revision, err := c.NewClient().Put(c.Ctx, "a", make([]byte, 1_000_000))
			expect.Success(c, err)
			time.Sleep(11 * time.Second)
			if expect.Success(c, watched.hasSeen(revision)); watcher.read.Load() > 1_100_000 {
				c.Errorf("%s: got %d bytes, want the value once", name, watcher.read.Load())
			}
		})
	}
}

func TestAListOutlastsACutThatAWatchOfItsClientSuspects(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		through := clientOfMembers(c)
		for i := range 12 {
			expect.Success(c, expect.ErrOf(through.Put(c.Ctx, fmt.Sprint("b", i), make([]byte, 1<<20))))
		}
		follow(c, through)
		items := 0
		for page, err := range through.List(c.Ctx, client.Range{Prefix: "b"}) {
			if expect.Success(c, err); items == 0 {
				time.AfterFunc(5*time.Second, hold(c, memhosts.Host(1), fleetHost))
			}
			items += len(page.Items)
		}
		if items != 12 {
			c.Errorf("got %d items, want 12", items)
		}
	})
}

func TestOneBrokenConnectionIsDialledAgainAndNoOther(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		leader := c.Leader()
		watcher := clientOfBalancer(c, func() raft.ID { return leader })
		watched, dials := follow(c, watcher), watcher.dials.Load()
		c.Network.Reset(memhosts.Host(leader), fleetHost)
		revision := change(c, c.NewClient())
		time.Sleep(time.Minute)
		expect.Success(c, watched.hasSeen(revision))
		if got := watcher.dials.Load() - dials; got != 1 {
			c.Errorf("got %d dials, want 1", got)
		}
	})
}

func TestAMembersAddressThatIsNotNeededIsDialledLessAndLess(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		forwarder := c.Follower()
		through := clientOfBalancer(c, func() raft.ID { return forwarder })
		change(c, through.Client)
		time.Sleep(2 * time.Minute)
		dials := through.dials.Load()
		time.Sleep(2 * time.Minute)
		if got := through.dials.Load() - dials; got > 3*3 {
			c.Errorf("got %d dials in two minutes, want at most 3 for each member", got)
		}
	})
}

// A tappedConnection notes whether a secret was written to it.
type tappedConnection struct {
	net.Conn
	leaked *atomic.Bool
}

func (c tappedConnection) Write(data []byte) (int, error) {
	if bytes.Contains(data, []byte("secret")) {
		c.leaked.Store(true)
	}
	return c.Conn.Write(data)
}

func TestALearnedAddressThatLeadsToAnotherClusterGetsNoRequest(t *testing.T) {
	fixtures.WithServices(t, 4, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		c.Bootstrap(memcluster.ID+1, 4)
		c.Bootstrap(memcluster.ID, 1, 2, 3)
		writer := c.NewClient(1, 2, 3)
		change(c, writer)
		tunnelEnd := raft.ID(1)
		for c.Status(tunnelEnd).Role == raft.Leader {
			tunnelEnd++
		}
		var isDown, leaked atomic.Bool
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			if address != balancerAddress {
				connection, err := c.Network.Dialer(fleetHost)(ctx, memhosts.Address(4))
				return tappedConnection{connection, &leaked}, err
			} else if isDown.Load() {
				return nil, errors.New("the tunnel is down")
			}
			return c.Network.Dialer(fleetHost)(ctx, memhosts.Address(tunnelEnd))
		}
		through, err := client.New(&client.Config{Servers: []string{balancerAddress}, Dial: dial, Proxy: "none"})
		expect.Success(c, err)
		defer through.Close()
		watched := follow(c, &countedClient{Client: through})
		isDown.Store(true)
		c.Network.Reset(memhosts.Host(tunnelEnd), fleetHost)
		defer time.AfterFunc(20*time.Second, func() { isDown.Store(false) }).Stop()
		revision, err := through.Put(c.Ctx, "a", []byte("secret"))
		expect.Success(c, err)
		time.Sleep(2 * time.Second)
		if expect.Success(c, watched.hasSeen(revision)); leaked.Load() {
			c.Error("got a value at the other cluster, want none")
		}
	})
}

func TestAWatcherThatSendsNoRequestsStillLearnsOfANewMember(t *testing.T) {
	fixtures.WithServices(t, 2, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		c.Bootstrap(memcluster.ID, 1)
		watcher := newCountedClient(c, []string{memhosts.Address(1)}, func(address string) string { return address })
		watched := follow(c, watcher)
		expect.Success(c, expect.ErrOf(c.Services[2].Cluster().Join(c.Ctx, &api.JoinRequest{Through: memhosts.Address(1), Id: 2})))
		time.Sleep(5 * time.Second)
		defer hold(c, memhosts.Host(1), fleetHost)()
		revision := change(c, c.NewClient(1))
		time.Sleep(4 * time.Second)
		expect.Success(c, watched.hasSeen(revision))
	})
}

func TestTheConnectionOfAWatchWithoutHeartbeatsDoesNotLookIdleToAProxy(t *testing.T) {
	t.Run("at the leader", func(t *testing.T) { expectPingsOfAWatchForTheLeader(t, (*fixtures.Cluster).Leader) })
	t.Run("forwarded", func(t *testing.T) { expectPingsOfAWatchForTheLeader(t, (*fixtures.Cluster).Follower) })
}

func expectPingsOfAWatchForTheLeader(t *testing.T, entrance func(*fixtures.Cluster) raft.ID) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		var counted countedClient
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			connection, err := c.Network.Dialer(fleetHost)(ctx, address)
			return &countedConnection{Conn: connection, of: &counted}, err
		}
		connection, err := grpc.NewClient("passthrough:///"+memhosts.Address(entrance(c)), grpc.WithContextDialer(dial),
			grpc.WithTransportCredentials(insecure.NewCredentials()))
		expect.Success(c, err)
		defer connection.Close()
		_, err = api.NewKeyValueClient(connection).Watch(fixtures.ForwardedTo(c.Context(), protocol.ForLeader), &api.WatchRequest{})
		expect.Success(c, err)
		for range 10 {
			read := counted.read.Load()
			if time.Sleep(2500 * time.Millisecond); counted.read.Load() == read {
				c.Fatal("got no bytes for 2.5s, want a ping every 2s")
			}
		}
	})
}

// The open connection is silent, so the client keeps adding spare connections, which are all refused.
func TestABalancerThatRefusesIsDialledWithinTheLimitOverSeveralOutages(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		var isDown atomic.Bool
		var refusals []time.Time
		var mutex sync.Mutex
		through := newCountedClient(c, []string{balancerAddress}, func(address string) string {
			if address == balancerAddress && !isDown.Load() {
				return memhosts.Address(1)
			}
			mutex.Lock()
			defer mutex.Unlock()
			if address == balancerAddress {
				refusals = append(refusals, time.Now())
			}
			return ""
		})
		for range 12 {
			change(c, through.Client)
			c.Network.Cut(memhosts.Host(1), fleetHost)
			isDown.Store(true)
			_, _ = through.Put(fixtures.WithTimeout(c, 10*time.Second), "a", nil)
			isDown.Store(false)
			c.Network.Heal()
		}
		mutex.Lock()
		defer mutex.Unlock()
		for i, last := range refusals {
			for j, first := range refusals[:i] {
				if got, most := i-j+1, 40+4*last.Sub(first).Seconds(); float64(got) > most {
					c.Fatalf("got %d dials in %v, want at most %.0f", got, last.Sub(first), most)
				}
			}
		}
	})
}
