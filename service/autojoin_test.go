package service_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
	"github.com/driftless-raft/driftless/storage/wal"
)

// members are servers that know each other's addresses, and have no operator.
type members struct {
	*servicetest.Cluster
	addresses, directories []string
}

// newMembers chooses addresses and directories for servers 1, 2, …, and starts none.
func newMembers(t *testing.T, count int) *members {
	t.Helper()
	m := &members{Cluster: servicetest.Open(t, nil, nil, nil)}
	for range count {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close() // after all are chosen
		m.addresses, m.directories = append(m.addresses, listener.Addr().String()), append(m.directories, t.TempDir())
	}
	slices.Sort(m.addresses)
	return m
}

func (m *members) start(ids ...raft.ID) {
	m.Helper()
	for _, id := range ids {
		m.Start(id, service.Config{Address: m.addresses[id-1], Members: m.addresses, Server: server.Config{
			Directory: m.directories[id-1], Address: "127.0.0.1:0", Storage: wal.Options{SegmentBytes: 1 << 22},
			Logger: slog.New(slog.NewTextHandler(m.Output(), nil)).With("server", id),
		}})
	}
}

func (m *members) ready(id raft.ID, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(m.Context(), timeout)
	defer cancel()
	return m.Services[id].Ready(ctx)
}

func (m *members) awaitReady(ids ...raft.ID) {
	m.Helper()
	for _, id := range ids {
		if err := m.ready(id, servicetest.Timeout); err != nil {
			m.Fatalf("server %d: %v", id, err)
		}
	}
}

// awaitObstacle waits until a server says that it is not ready for a reason.
func (m *members) awaitObstacle(id raft.ID, reason string) {
	m.Helper()
	m.Until(reason, func() bool {
		err := m.ready(id, time.Millisecond)
		return errors.Is(err, context.DeadlineExceeded) && strings.Contains(err.Error(), reason)
	})
}

func (m *members) identity(id raft.ID) raft.Identity {
	m.Helper()
	status, err := m.Services[id].Server().Status(m.Context())
	if err != nil {
		m.Fatal(err)
	}
	return status.Identity
}

// clientOf returns a client of servers, and a context for its requests.
func clientOf(t testing.TB, addresses ...string) (context.Context, *client.Client) {
	t.Helper()
	c, err := client.New(&client.Config{Servers: addresses})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), servicetest.Timeout)
	t.Cleanup(func() { cancel(); c.Close() })
	return ctx, c
}

// startWithKey starts three members, and stores a key.
func startWithKey(t *testing.T) *members {
	t.Helper()
	m := newMembers(t, 3)
	m.start(3, 2, 1)
	m.awaitReady(1, 2, 3)
	ctx, c := clientOf(t, m.addresses...)
	if _, err := c.Put(ctx, "key", []byte("value")); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *members) expectKey(id raft.ID) {
	m.Helper()
	m.Until("the key is read", func() bool {
		status, body := curl(m.TB.(*testing.T), "GET", "http://"+m.addresses[id-1]+"/v1/keys/key?raw", "")
		if status == 404 {
			m.Fatalf("server %d has lost the key", id)
		}
		return body == "value"
	})
}

func TestMembersCreateOneClusterOnceAllAnswer(t *testing.T) {
	t.Parallel()
	m := newMembers(t, 3)
	m.start(1, 2)
	m.awaitObstacle(1, m.addresses[2]+" does not answer")
	if got := m.identity(1); got.Cluster != 0 {
		t.Fatalf("two of three members have created %+v", got)
	}
	for _, metadata := range [][]string{nil, {"driftless-for", "leader"}} {
		if reason, _ := putWithTrailers(t, m.Dial(1), metadata...); reason != "NO_LEADER" {
			t.Errorf("a write ended with reason %q, which clients do not retry", reason)
		}
	}
	m.start(3)
	m.awaitReady(1, 2, 3)
	for id := raft.ID(1); id <= 3; id++ {
		if got := m.identity(id); got.Cluster != m.identity(1).Cluster || got.Self.ID != id {
			t.Errorf("server %d is %+v, and server 1 is %+v", id, got, m.identity(1))
		}
	}
}

func TestASingleMemberIsAClusterAndKeepsItOverARestart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	m := newMembers(t, 1)
	m.start(1)
	m.awaitReady(1)
	before := m.identity(1)
	m.Restart(1)
	m.awaitReady(1)
	if after := m.identity(1); after != before {
		t.Errorf("%+v has become %+v", before, after)
	}
}

func TestAMemberThatHasLostItsDiskJoinsAsANewIncarnation(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	m := startWithKey(t)
	for id := raft.ID(1); id <= 3; id++ {
		before := m.identity(id)
		m.Kill(id)
		m.directories[id-1] = t.TempDir()
		m.start(id)
		m.awaitReady(id)
		m.expectKey(id)
		// The next server then replays a log in which the leader has an earlier incarnation, at another address.
		ctx, c := clientOf(t, m.addresses...)
		if err := c.Cluster(ctx, func(leader api.ClusterClient) error {
			_, err := leader.Transfer(ctx, &api.TransferRequest{To: uint32(id)})
			return err
		}); err != nil {
			t.Fatal(err)
		}
		if after := m.identity(id); after.Cluster != before.Cluster || after.Self.ID != id || after.Self == before.Self {
			t.Errorf("%+v has become %+v", before, after)
		}
	}
}

func TestEmptyMembersCreateNoClusterWhileOneWithDataIsDownOrAlone(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	m := startWithKey(t)
	for id := range m.Services {
		m.Kill(id)
	}
	m.directories[0], m.directories[1] = t.TempDir(), t.TempDir()
	m.start(1, 2)
	m.awaitObstacle(1, "does not answer")
	m.start(3)
	m.awaitObstacle(1, "no leader is known")
	if first, second := m.identity(1), m.identity(2); first.Cluster != 0 || second.Cluster != 0 {
		t.Errorf("the empty servers have become %+v and %+v", first, second)
	}
}

func TestAFirstMemberWithAnOldListCreatesNoSecondCluster(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	m := startWithKey(t)
	peerAddress := m.Services[1].Server().Address()
	m.Kill(1)
	m.Until("another leader", func() bool {
		status, err := m.Services[2].Server().Status(t.Context())
		return err == nil && status.Leader.ID > 1
	})
	m.Start(1, service.Config{Address: m.addresses[0], Members: m.addresses[:1], Server: server.Config{
		Directory: t.TempDir(), Address: peerAddress, Storage: wal.Options{SegmentBytes: 1 << 22}, ElectionTimeout: servicetest.Timeout,
	}})
	m.awaitObstacle(1, "another cluster takes the server")
	if identity := m.identity(1); identity.Cluster != 0 {
		t.Errorf("the empty server has become %+v", identity)
	}
}

func TestAReplacedDirectoryIsRefused(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	m := startWithKey(t)
	old := m.directories[2]
	m.Kill(3)
	m.directories[2] = t.TempDir()
	m.start(3)
	m.awaitReady(3)
	m.Kill(3)
	m.directories[2] = old
	m.start(3)
	if err := m.ready(3, servicetest.Timeout); err == nil || !strings.Contains(err.Error(), "was replaced") {
		t.Errorf("got %v, want an error that says that it was replaced", err)
	}
}

func TestANewClusterTakesNoWriteBeforeItSurvivesALostDisk(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	m := newMembers(t, 3)
	for id := raft.ID(2); id <= 3; id++ { // they answer, and never join
		m.Start(id, service.Config{Address: m.addresses[id-1], Server: server.Config{Directory: m.directories[id-1], Storage: wal.Options{SegmentBytes: 1 << 22}}})
	}
	m.start(1)
	m.awaitObstacle(1, "only 1 of the 3 members are voters")
	m.Kill(2)
	m.start(2)
	m.awaitObstacle(1, "only 2 of the 3 members are voters")
	if reason, _ := putWithTrailers(t, m.Dial(1)); reason != "NO_LEADER" {
		t.Errorf("a write ended with reason %q", reason)
	}
	m.Kill(3)
	m.start(3)
	m.awaitReady(1, 2, 3)
}

func TestAClusterThatWasCompleteRestartsWithFewerVoters(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	m := startWithKey(t)
	m.Kill(3)
	ctx, c := clientOf(t, m.addresses[:2]...)
	if err := c.Cluster(ctx, func(leader api.ClusterClient) error {
		_, err := leader.Remove(ctx, &api.RemoveRequest{Id: 3})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	m.Restart(1)
	m.awaitReady(1)
}

func TestAnEmptyMemberDoesNotJoinAnotherKindOfMachine(t *testing.T) {
	t.Parallel()
	m := newMembers(t, 1)
	m.addresses = append(m.addresses, startCustomCluster(t).addresses[0])
	m.start(1)
	m.awaitObstacle(1, "another kind of state machine")
}

func TestAnEmptyMemberDoesNotJoinAnotherClusterAtAMistypedAddress(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	other := servicetest.StartCluster(t, nil, nil)
	leader := other.Services[other.Leader()]
	other.Until("the leader knows all addresses", func() bool {
		status, _ := leader.Server().Status(t.Context())
		return !slices.ContainsFunc(status.Members, func(m server.MemberStatus) bool { return m.ClientAddress == "" })
	})
	m := newMembers(t, 1)
	m.addresses = append(m.addresses, leader.Address())
	m.start(1)
	m.awaitObstacle(1, "not that of these members")
}

func TestInvalidMembersAreRefusedBeforeADirectoryIsMade(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ address, members, want string }{
		{"127.0.0.1:1", "127.0.0.1:1,b", `"b", which must be a host and a port`},
		{"127.0.0.1:1", "127.0.0.1:1,:7400", "must be a host and a port"},
		{"127.0.0.1:1", "127.0.0.1:1,127.0.0.1:1", "twice"},
		{"localhost:7401", "127.0.0.1:7401", "is not among Config.Members"},
		{"127.0.0.1:80", "127.0.0.1:80", "set Server.Address"},
	} {
		directory := filepath.Join(t.TempDir(), "data")
		_, err := service.New(&service.Config{Address: c.address, Members: strings.Split(c.members, ","), Server: server.Config{Directory: directory}})
		if _, missing := os.Stat(directory); err == nil || !strings.Contains(err.Error(), c.want) || missing == nil {
			t.Errorf("%s among %s: got %v, want %q and no directory", c.address, c.members, err, c.want)
		}
	}
}
