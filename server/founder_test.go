package server_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

var threeMembers = raft.Configuration{Members: [raft.MaxMembers]raft.Member{memberWith(1), memberWith(2), memberWith(3)}, Voters: 0b111}

// startInitial starts one of three initial members, and bootstraps it.
func (v virtualServers) startInitial(id raft.ID, rows string) (*server.Server, *rowsInMemory) {
	v.Helper()
	v.configure = knowsThreePeers
	machine := &rowsInMemory{rows: rows}
	s := v.start(id, machine)
	v.succeed(s.Bootstrap(v.Context(), &raft.Identity{Cluster: 7, Self: memberWith(id)}, &threeMembers))
	return s, machine
}

func (v virtualServers) wantStop(s *server.Server, want string) {
	v.Helper()
	if got := s.Close(v.Context()); got == nil || !strings.Contains(got.Error(), want) {
		v.Errorf("got %v, want a stop with %q", got, want)
	}
}

func TestAnEmptyFounderAndAMemberWithDataRefuseEachOther(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		member, machine := v.startInitial(2, "the only copy")
		founder, _ := v.startInitial(1, "")
		if err := founder.Read(v.within(time.Minute), raft.Stale, func() {}); err == nil {
			v.Error("got a read of the founder's state, want none")
		}
		time.Sleep(slow.Pick(time.Minute, time.Hour))
		v.wantStop(founder, "create a cluster of server 2 alone")
		v.wantStop(member, "create a cluster of server 2 alone")
		if machine.rows != "the only copy" {
			v.Errorf("got the rows %q, want the member's own", machine.rows)
		}
	})
}

// The founder is gone, and has compacted its log. Server 2 began empty, and knows how much the founder had.
func TestALateMemberIsComparedWithTheFoundersStateWithoutMeetingTheFounder(t *testing.T) {
	for rows, wantRefusal := range map[string]bool{"old rows": false, strings.Repeat("more rows", 3): true} {
		withVirtualServers(t, func(v virtualServers) {
			founder, _ := v.startInitial(1, "old rows")
			second, _ := v.startInitial(2, "")
			v.succeed(v.proposeAnywhere([]*server.Server{founder}, []byte(", new"), time.Minute, time.Second))
			v.succeed(founder.Close(v.Context()))
			late, machine := v.startInitial(3, rows)
			time.Sleep(slow.Pick(time.Minute, time.Hour))
			if wantRefusal {
				v.wantStop(late, "create a cluster of server 3 alone")
				v.statusOf(second)
				return
			}
			v.succeed(late.Read(v.within(time.Minute), raft.Linearizable, func() { rows = machine.rows }))
			if want := "old rows, new"; rows != want {
				v.Errorf("got the rows %q, want %q", rows, want)
			}
		})
	}
}

// A later release must understand the file, so this sample is never edited.
func TestAStoredOriginIsReadWhole(t *testing.T) {
	const sample = `{"member":{"Cluster":7,"Self":{"ID":2,"Incarnation":1}},"server":2,"founder":false,` +
		`"backup":{"index":9,"bytes":70,"checksum":1},"state":{"bytes":0,"filled":0,"digest":0}}`
	withVirtualServers(t, func(v virtualServers) {
		member, _ := v.startInitial(2, "")
		v.succeed(member.Close(v.Context()))
		file, err := v.Disk(2).Mount().OpenFile("/data/origin.json", os.O_WRONLY|os.O_TRUNC, 0)
		v.succeed(err)
		_, err = io.WriteString(file, sample)
		v.succeed(err)
		v.succeed(file.Close())
		v.configure = knowsThreePeers
		member = v.start(2, new(rowsInMemory))
		v.startInitial(1, "")
		time.Sleep(time.Minute)
		v.wantStop(member, "their last entries are 0 and 9")
	})
}

// Once the cluster exists, the same handshake comes from a member that has been rolled back.
func TestAnInitialMemberOfThePreviousReleaseStopsTheFounderOnlyBeforeTheClusterExists(t *testing.T) {
	for _, exists := range []bool{false, true} {
		withVirtualServers(t, func(v virtualServers) {
			founder, _ := v.startInitial(1, "")
			if exists {
				v.startInitial(2, "")
				v.succeed(v.proposeAnywhere([]*server.Server{founder}, []byte("row"), time.Minute, time.Second))
			}
			previous := peers.Handshake{
				Oldest: 1, Newest: peers.FoundersProtocol - 1, Identity: raft.Identity{Cluster: 7, Self: memberWith(3)},
				NewestClusterVersion: protocol.OldestFeatureLevel,
			}
			connection, err := v.Network.Dialer(memhosts.Host(3))(v.Context(), memhosts.PeerAddress(1))
			v.succeed(err)
			defer connection.Close()
			_, err = connection.Write(append(previous.Encode(nil), (&peers.Info{MachineVersion: 1}).Encode()...))
			v.succeed(err)
			time.Sleep(slow.Pick(time.Minute, time.Hour))
			if !exists {
				v.wantStop(founder, "server 3 runs an earlier release")
				return
			}
			v.succeed(v.proposeAnywhere([]*server.Server{founder}, []byte("row"), time.Minute, time.Second))
		})
	}
}

func TestAMemberThatHasNotLoadedTheStateShowsNoCopyOfItsOwn(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		v.Network.Cut(memhosts.Host(1), memhosts.Host(3))
		v.Network.Cut(memhosts.Host(2), memhosts.Host(3))
		founder, _ := v.startInitial(1, "ours")
		v.startInitial(2, "ours")
		cutOff, machine := v.startInitial(3, "mine")
		v.succeed(v.proposeAnywhere([]*server.Server{founder}, []byte(", new"), time.Minute, time.Second))
		time.Sleep(slow.Pick(time.Minute, time.Hour))
		var got string
		read := func() { got = machine.rows }
		if cutOff.Read(v.within(time.Minute), raft.Stale, read) == nil || cutOff.ReadWithin(v.within(time.Minute), time.Hour, read) == nil {
			v.Errorf("got the rows %q, want an error", got)
		}
	})
}

func TestAFounderWhoseSnapshotDoesNotFitCreatesNoClusterUntilItDoes(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		v.Disk(1).SetFree(12 << 20)
		founder := v.start(1, &rowsInMemory{rows: strings.Repeat("r", 16<<20)})
		if err := founder.BootstrapAlone(v.within(time.Minute), 1); err == nil || v.statusOf(founder).Identity.Cluster != 0 {
			v.Fatalf("got %v and the identity %v, want a refusal and none", err, v.statusOf(founder).Identity)
		}
		v.Disk(1).SetFree(1 << 30)
		v.succeed(founder.BootstrapAlone(v.within(time.Minute), 1))
	})
}

// An uncopyableFile makes a temporary copy of itself for a snapshot, which fails before the first byte.
type uncopyableFile struct{ rowsInFile }

func (*uncopyableFile) Snapshot() (write func(io.Writer) error, release func(), err error) {
	return nil, nil, syscall.ENOSPC
}

func TestADatabaseThatCannotBeSavedIsNeverReplaced(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		first := v.startLeader(1, new(rowsInMemory))
		v.configure = func(c *server.Config) { c.JoinAs = 2 }
		file := &rowFile{rows: "the only copy", records: map[string][]byte{}}
		second := v.start(2, &uncopyableFile{rowsInFile{file: file}})
		if err := first.Invite(v.within(slow.Pick(time.Minute, time.Hour)), 2, second.Address()); err == nil {
			v.Error("got a success of Invite, want none")
		}
		v.wantStop(second, "the database is left as it is")
		if file.rows != "the only copy" {
			v.Errorf("got the rows %q, want the server's own", file.rows)
		}
	})
}

func TestARecoveredBackupHasTheFoundersData(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		founder := v.startLeader(1, &rowsInMemory{rows: "old rows"})
		v.succeed(v.proposeAnywhere([]*server.Server{founder}, []byte(", new"), time.Minute, time.Second))
		v.succeed(founder.Close(v.Context()))
		restored := new(rowsInMemory)
		second := v.start(2, restored)
		alone := raft.Configuration{Members: [raft.MaxMembers]raft.Member{memberWith(2)}, Voters: 1}
		identity := &raft.Identity{Cluster: 8, Self: memberWith(2)}
		v.succeed(second.Restore(v.Context(), bytes.NewReader(v.recovered(1)), firstRestoredIndex, identity, &alone))
		v.succeed(second.BootstrapAlone(v.within(time.Minute), 2))
		var got string
		v.succeed(second.Read(v.within(time.Minute), raft.Linearizable, func() { got = restored.rows }))
		if want := "old rows, new"; got != want {
			v.Errorf("got the rows %q, want %q", got, want)
		}
	})
}

// Such a member has no vote yet, so no election timeout makes it forget its leader.
func TestAMemberThatIsCutOffBeforeItHasTheStateNamesNoSilentLeader(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		v.Network.Impair(memhosts.Host(1), memhosts.Host(3), memnet.Impairment{ByteTime: 100 * time.Microsecond})
		v.startInitial(1, strings.Repeat("r", 1<<20))
		v.startInitial(2, "")
		third, _ := v.startInitial(3, "")
		namedLeader := func() raft.ID {
			_, err := third.Propose(v.within(time.Minute), []byte("x"))
			refusal, _ := errors.AsType[*server.Error](err)
			return refusal.Leader
		}
		for v.statusOf(third).Leader.ID == 0 {
			time.Sleep(time.Millisecond)
		}
		before := namedLeader()
		v.Network.Cut(memhosts.Host(1), memhosts.Host(3))
		v.Network.Cut(memhosts.Host(2), memhosts.Host(3))
		time.Sleep(slow.Pick(time.Minute, time.Hour))
		if after := namedLeader(); before != 1 || after != 0 {
			v.Errorf("got the leaders %d and then %d, want 1 and then none", before, after)
		}
	})
}
