package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
)

func TestJoinReturnsOnceTheIdentityIsDurable(t *testing.T) {
	withCluster(t, 1, func(ctx context.Context, c *testCluster) error {
		s := c.at(1)
		s.crash()
		s.wipes++
		if err := s.open(); err != nil {
			return err
		}
		s.disk.hold()
		told := make(chan error, 1)
		go func() { told <- s.identify(contractMember(s.member()), nil) }()
		time.Sleep(time.Minute)
		select {
		case err := <-told:
			return fmt.Errorf("nothing is on its disk, and it says: %w", err)
		default:
		}
		s.disk.release()
		if err := <-told; err != nil {
			return err
		}
		s.crash()
		if err := s.open(); err != nil {
			return err
		}
		if s.server.loop.acceptor.Identity.Load() == nil {
			return errors.New("it has forgotten its identity")
		}
		return nil
	})
}

func TestASecondBootstrapIsRefused(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		s := c.at(1 + leader.number%3)
		s.crash()
		if _, err := leader.server.Propose(ctx, []byte{1}); err != nil {
			return err
		}
		if err := leader.server.Compact(ctx); err != nil {
			return err
		}
		for status := (Status{}); status.First <= 2; time.Sleep(unit) { // until a snapshot cuts more than the first entry
			var err error
			if status, err = leader.server.Status(ctx); err != nil {
				return err
			}
		}
		identity := raft.Identity{Cluster: clusterNumber, Self: leader.member()}
		err := leader.server.Bootstrap(ctx, &identity, configuration([]contract.Member{contractMember(identity.Self)}, nil))
		if refused, is := errors.AsType[*Error](err); !is || refused.Code != raft.NotEmpty {
			return fmt.Errorf("the leader was told to found another cluster, and answered: %w", err)
		}
		if err := s.start(nil); err != nil {
			return err
		}
		return catchUp(ctx, s, leader) // by the snapshot
	})
}

// clusterCalls returns the calls that need a cluster.
func (s *scriptedServer) clusterCalls() []func(context.Context) error {
	return []func(context.Context) error{
		s.Compact,
		func(ctx context.Context) error { return s.Change(ctx, membersOf("vv")) },
		func(ctx context.Context) error { return s.Transfer(ctx, firstIncarnation(2)) },
		func(ctx context.Context) error { return s.Introduce(ctx, 2, "peer-2", "") },
		func(ctx context.Context) error { return s.Read(ctx, raft.Stale, func() {}) },
	}
}

func TestCallsAreRefusedBeforeAServerHasAClusterAndAfterItsEnd(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		for _, call := range s.clusterCalls() {
			s.begin(call).is("refused: the store is empty: bootstrap it or join a cluster")
		}
		s.must(s.stop())
		for _, call := range append(s.clusterCalls(),
			func(ctx context.Context) error { return s.Join(ctx, &identityOfServer1) },
			func(ctx context.Context) error { _, err := s.Metrics(ctx); return err },
		) {
			s.begin(call).is(outcomeClosed)
		}
	})
}

func TestAServerTakesOneValidIdentity(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.begin(func(ctx context.Context) error { return s.Bootstrap(ctx, &identityOfServer1, membersOf("-v")) }).
			is("refused: the configuration is malformed")
		s.disk.hold()
		join := s.begin(func(ctx context.Context) error { return s.Join(ctx, &identityOfServer1) })
		s.Sleep(time.Minute)
		join.is("pending")
		s.disk.release()
		join.is("ok")
		s.Sleep(time.Second)
		s.Equal("without a leader since it has joined", s.currentMetrics().Leaderless, time.Second)
		s.begin(func(ctx context.Context) error { return s.Bootstrap(ctx, &identityOfServer1, membersOf("-v")) }).
			is("refused: the store is not empty")
	})
}

func TestTheCoresRefusalsReachTheCaller(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		for i, want := range []string{"refused: " + ErrNothingToCompact.Error(), outcomeRedirected, outcomeRedirected, outcomeRedirected, "ok"} {
			s.begin(s.clusterCalls()[i]).is(want)
		}
	})
}

func TestALocatedAddressOverridesTheSettingsIfItCanBeStored(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.Peers = map[raft.ID]string{2: "configured"} }, func(s *scriptedServer) {
		s.must(s.Bootstrap(s.T.Context(), &identityOfServer1, membersOf("vv")))
		s.Equal("dialled without a message to send", s.dialledAddresses(), []string{"configured"})
		s.must(s.Locate(s.T.Context(), 2, "located", ""))
		s.Equal("the address", s.currentMetrics().Members[1].Address, "located")
		s.settings.Peers = nil
		s.restart()
		file := filepath.Join(s.settings.Directory, datadir.Founders)
		s.Equal("after a restart", s.currentMetrics().Members[1].Address, "located")
		s.must(errors.Join(s.files.Remove(file), s.files.MkdirAll(filepath.Join(file, "in its place"), 0o700)))
		err := s.Locate(s.T.Context(), 2, "lost", "")
		s.Equal(fmt.Sprint(err), strings.HasPrefix(fmt.Sprint(err), "refused: the address of server 2 can't be stored"), true)
	})
}

func TestARefusedLocateStoresNoAddress(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.must(s.stop())
		s.begin(func(ctx context.Context) error { return s.Locate(ctx, 2, "late", "") }).is(outcomeClosed)
		_, err := s.files.Stat(filepath.Join(s.settings.Directory, datadir.Founders))
		s.Equal("there is no file", errors.Is(err, os.ErrNotExist), true)
	})
}

func TestAnIdentityWhoseWriteFailsMayHaveBeenStored(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.disk.fail()
		err := s.Join(s.T.Context(), &identityOfServer1)
		failure, is := errors.AsType[*Error](err)
		s.Equal(fmt.Sprint(err), is && failure.Unknown && errors.Is(err, errPower), true)
	})
}

func TestAnIntroducedAddressHasAtMost1024Bytes(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.lead("vvv")
		longest := strings.Repeat("a", 1024)
		introduce := func(peer, client string) *startedCall {
			return s.begin(func(ctx context.Context) error { return s.Introduce(ctx, 4, peer, client) })
		}
		const tooLong = "refused: the proposal is too large: an address has more than 1,024 bytes"
		introduce(longest+"a", "").is(tooLong)
		introduce("", longest+"a").is(tooLong)
		introduced := introduce("peer-4", longest)
		s.acknowledge(2)
		introduced.is("ok")
		s.must(s.Change(s.T.Context(), membersOf("vvvl")))
		added := s.currentMetrics().Members[3]
		s.Equal("its addresses", []string{added.Address, added.ClientAddress}, []string{"peer-4", longest})
	})
}

func TestAPeerThatIsNoMemberHereIsDialledBack(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.connect(9)
		s.Equal(fmt.Sprint(s.dialledAddresses()), slices.Contains(s.dialledAddresses(), "peer-9"), true)
	})
}

func TestTheAddressOfAnotherIncarnationCountsOnceItLeads(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.bootstrap("vvv")
		_, err := s.connectAs(raft.Member{ID: 2, Incarnation: 2}, "moved")
		s.must(err)
		s.Equal("at first", s.currentMetrics().Members[1].Address, "peer-2")
		s.heartbeat(0)
		s.heartbeat(0)
		s.Equal("as the leader", s.currentMetrics().Members[1].Address, "moved")
	})
}
