package service_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// members are servers that know each other's addresses for clients, and have no operator.
type members struct {
	*fixtures.Cluster
	addresses []string
	starts    int
}

func newMembers(count raft.ID) *members {
	m := &members{}
	for id := range count {
		m.addresses = append(m.addresses, memhosts.Address(id+1))
	}
	return m
}

// withMembers runs a test with servers 1, 2, …, and starts none.
func withMembers(t *testing.T, count raft.ID, test func(*members)) {
	t.Helper()
	m := newMembers(count)
	fixtures.WithServices(t, int(count), m.configure, func(c *fixtures.Cluster) {
		m.Cluster = c
		test(m)
	})
}

// configure gives a server a new address for peers at each start, which the others have to learn.
func (m *members) configure(id raft.ID, config *service.Config) {
	m.starts++
	config.Members = m.addresses
	m.listenForPeers(config, fmt.Sprint(memhosts.Host(id), ":", 8000+m.starts))
}

func (m *members) listenForPeers(config *service.Config, address string) {
	_ = config.Server.Listener.Close()
	config.Server.Listener, config.Server.Peers = m.Network.Listen(address), nil
}

func (m *members) ready(id raft.ID, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(m.Context(), timeout)
	defer cancel()
	return m.Services[id].Ready(ctx)
}

func (m *members) awaitReady(ids ...raft.ID) {
	m.Helper()
	for _, id := range ids {
		if err := m.ready(id, time.Minute); err != nil {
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

// startWithKey starts three members, and stores a key.
func (m *members) startWithKey() {
	m.Helper()
	m.Start(3, 2, 1)
	m.awaitReady(1, 2, 3)
	if _, err := m.NewClient().Put(m.Ctx, "key", []byte("value")); err != nil {
		m.Fatal(err)
	}
}

func (m *members) expectKey(id raft.ID) {
	m.Helper()
	m.Until("the key is read", func() bool {
		status, body := curl(m.Cluster, "GET", "http://"+m.addresses[id-1]+"/v1/keys/key?raw", "")
		if status == 404 {
			m.Fatalf("server %d has lost the key", id)
		}
		return body == "value"
	})
}

func TestMembersCreateOneClusterOnceAllAnswer(t *testing.T) {
	t.Parallel()
	withMembers(t, 3, func(m *members) {
		m.Start(1, 2)
		m.awaitObstacle(1, m.addresses[2]+" does not answer")
		if got := m.identity(1); got.Cluster != 0 {
			m.Fatalf("two of three members have created %+v", got)
		}
		for _, metadata := range [][]string{nil, {"driftless-for", "leader"}} {
			if reason, _ := putWithTrailers(m.T, m.Dial(1), metadata...); reason != "NO_LEADER" {
				m.Errorf("a write ended with reason %q, which clients do not retry", reason)
			}
		}
		m.Start(3)
		m.awaitReady(1, 2, 3)
		for id := raft.ID(1); id <= 3; id++ {
			if got := m.identity(id); got.Cluster != m.identity(1).Cluster || got.Self.ID != id {
				m.Errorf("server %d is %+v, and server 1 is %+v", id, got, m.identity(1))
			}
		}
	})
}

func TestASingleMemberIsAClusterAndKeepsItOverARestart(t *testing.T) {
	t.Parallel()
	withMembers(t, 1, func(m *members) {
		m.Start(1)
		m.awaitReady(1)
		before := m.identity(1)
		m.Restart(1)
		m.awaitReady(1)
		if after := m.identity(1); after != before {
			m.Errorf("%+v has become %+v", before, after)
		}
	})
}

func TestAMemberThatHasLostItsDiskJoinsAsANewIncarnation(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withMembers(t, 3, func(m *members) {
		m.startWithKey()
		for id := raft.ID(1); id <= 3; id++ {
			before := m.identity(id)
			m.Kill(id)
			m.Disk(id).Wipe()
			m.Start(id)
			m.awaitReady(id)
			m.expectKey(id)
			// The next server then replays a log in which the leader has an earlier incarnation, at another address.
			ctx, c := m.Ctx, m.NewClient()
			if err := c.Cluster(ctx, func(leader api.ClusterClient) error {
				_, err := leader.Transfer(ctx, &api.TransferRequest{To: uint32(id)})
				return err
			}); err != nil {
				m.Fatal(err)
			}
			if after := m.identity(id); after.Cluster != before.Cluster || after.Self.ID != id || after.Self == before.Self {
				m.Errorf("%+v has become %+v", before, after)
			}
		}
	})
}

func TestEmptyMembersCreateNoClusterWhileOneWithDataIsDownOrAlone(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withMembers(t, 3, func(m *members) {
		m.startWithKey()
		for id := range m.Services {
			m.Kill(id)
		}
		m.Disk(1).Wipe()
		m.Disk(2).Wipe()
		m.Start(1, 2)
		m.awaitObstacle(1, "does not answer")
		m.Start(3)
		m.awaitObstacle(1, "no leader is known")
		if first, second := m.identity(1), m.identity(2); first.Cluster != 0 || second.Cluster != 0 {
			m.Errorf("the empty servers have become %+v and %+v", first, second)
		}
	})
}

func TestAFirstMemberWithAnOldListCreatesNoSecondCluster(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withMembers(t, 3, func(m *members) {
		m.startWithKey()
		peerAddress := m.Services[1].Server().Address()
		m.Kill(1)
		m.Disk(1).Wipe()
		m.Until("another leader", func() bool {
			status, err := m.Services[2].Server().Status(m.Ctx)
			return err == nil && status.Leader.ID > 1
		})
		fixtures.StartWith(m.Cluster, 1, func(config *service.Config) {
			config.Members, config.Server.ElectionTimeout = m.addresses[:1], time.Minute
			m.listenForPeers(config, peerAddress)
		})
		m.awaitObstacle(1, "another cluster takes the server")
		if identity := m.identity(1); identity.Cluster != 0 {
			m.Errorf("the empty server has become %+v", identity)
		}
	})
}

func TestAReplacedDirectoryIsRefused(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withMembers(t, 3, func(m *members) {
		m.startWithKey()
		m.Kill(3)
		old := m.Disk(3).Copy()
		m.Disk(3).Wipe()
		m.Start(3)
		m.awaitReady(3)
		m.Kill(3)
		m.Disk(3).RollBack(old)
		m.Start(3)
		if err := m.ready(3, time.Minute); err == nil || !strings.Contains(err.Error(), "was replaced") {
			m.Errorf("got %v, want an error that says that it was replaced", err)
		}
	})
}

func TestANewClusterTakesNoWriteBeforeItSurvivesALostDisk(t *testing.T) {
	t.Parallel()
	withMembers(t, 3, func(m *members) {
		for id := raft.ID(2); id <= 3; id++ { // they answer, and never join
			newServer(m.Cluster, id)
		}
		m.Start(1)
		m.awaitObstacle(1, "only 1 of the 3 members are voters")
		m.Kill(2)
		m.Start(2)
		m.awaitObstacle(1, "only 2 of the 3 members are voters")
		if reason, _ := putWithTrailers(m.T, m.Dial(1)); reason != "NO_LEADER" {
			m.Errorf("a write ended with reason %q", reason)
		}
		m.Kill(3)
		m.Start(3)
		m.awaitReady(1, 2, 3)
	})
}

func TestAClusterThatWasCompleteRestartsWithFewerVoters(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withMembers(t, 3, func(m *members) {
		m.startWithKey()
		m.Kill(3)
		ctx, c := m.Ctx, m.NewClient(1, 2)
		if err := c.Cluster(ctx, func(leader api.ClusterClient) error {
			_, err := leader.Remove(ctx, &api.RemoveRequest{Id: 3})
			return err
		}); err != nil {
			m.Fatal(err)
		}
		m.Restart(1)
		m.awaitReady(1)
	})
}

func TestAnEmptyMemberDoesNotJoinAnotherKindOfMachine(t *testing.T) {
	t.Parallel()
	withMembers(t, 2, func(m *members) {
		fixtures.StartWith(m.Cluster, 2, func(config *service.Config) { withTally(2, config) })
		m.Bootstrap(memcluster.ID, 2)
		m.Start(1)
		m.awaitObstacle(1, "another kind of state machine")
	})
}

func TestAnEmptyMemberDoesNotJoinAnotherClusterAtAMistypedAddress(t *testing.T) {
	t.Parallel()
	withMembers(t, 4, func(m *members) {
		for id := raft.ID(2); id <= 4; id++ {
			fixtures.StartWith(m.Cluster, id, func(*service.Config) {})
		}
		m.Bootstrap(memcluster.ID, 2, 3, 4)
		m.addresses = []string{memhosts.Address(1), memhosts.Address(m.Leader())}
		m.Start(1)
		m.awaitObstacle(1, "not that of these members")
	})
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

func TestAServiceRefusesToWaitForInvitations(t *testing.T) {
	t.Parallel()
	_, err := service.New(&service.Config{Address: "127.0.0.1:0", Server: server.Config{Directory: t.TempDir(), JoinAs: 2}})
	if got, is := errors.AsType[*server.ConfigError](err); !is || got.Field != "JoinAs" {
		t.Errorf("got %v, want a ConfigError for JoinAs", err)
	}
}
