package server_test

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
	"github.com/driftless-raft/driftless/storage/wal"
)

// An allocator hands out numbers. Each version words its response differently, and counts as a build of its own.
type allocator struct {
	last    int
	version uint32
	// slipsOn is a command at which this server loses count, as a rare bug or a bad memory cell would make it do.
	slipsOn string
	// offset is added to each response, as something that depends on the host would be.
	offset int
}

func (a *allocator) Apply(_ raft.Index, command []byte) []byte {
	if a.last++; string(command) == a.slipsOn {
		a.last--
	}
	return fmt.Appendf(nil, "version %d gives %d", a.version, a.last+a.offset)
}

func (a *allocator) Version() uint32   { return a.version }
func (*allocator) Needs([]byte) uint32 { return 1 }
func (*allocator) Query([]byte) []byte { return nil }

func (a *allocator) Restore(from io.Reader) error {
	_, err := fmt.Fscan(from, &a.last)
	return err
}

func (a *allocator) Snapshot() (write func(io.Writer) error, release func(), err error) {
	last := a.last
	return func(to io.Writer) error { _, err := fmt.Fprintln(to, last); return err }, nil, nil
}

// allocators are a cluster of three servers with default settings. Server 3 slips at the command "slip".
type allocators struct {
	virtualServers

	wrap    func(*allocator) statemachine.Machine
	servers map[raft.ID]*server.Server
}

func withAllocators(t *testing.T, wrap func(*allocator) statemachine.Machine, test func(c *allocators)) {
	t.Helper()
	withVirtualServers(t, func(v virtualServers) {
		c := &allocators{v, wrap, map[raft.ID]*server.Server{}}
		c.run(1, 1)
		initial := raft.Configuration{Members: [raft.MaxMembers]raft.Member{memberWith(1)}, Voters: 1}
		c.succeed(c.servers[1].Bootstrap(c.Context(), &raft.Identity{Cluster: 7, Self: memberWith(1)}, &initial))
		time.Sleep(5 * time.Second)
		for id := raft.ID(2); id <= 3; id++ {
			c.run(id, 1)
			c.succeed(c.servers[id].Join(c.Context(), &raft.Identity{Cluster: 7, Self: memberWith(id)}))
			c.succeed(c.servers[1].AddVoter(c.within(time.Minute), memberWith(id), c.servers[id].Address()))
		}
		test(c)
	})
}

func plain(a *allocator) statemachine.Machine { return statemachine.Adapt(a) }

func inSessions(m statemachine.Machine) statemachine.Machine {
	table := new(session.Machine)
	table.Format(&session.Memory{Slots: make([]session.TableEntry, 1), Responses: make([]byte, 64)}, m)
	return table
}

// run starts or restarts a server with a version of the application.
func (c *allocators) run(id raft.ID, version uint32) {
	c.Helper()
	a := &allocator{version: version}
	if id == 3 {
		a.slipsOn = "slip"
	}
	c.runWith(id, a)
}

func (c *allocators) runWith(id raft.ID, a *allocator) {
	c.Helper()
	if old := c.servers[id]; old != nil {
		_ = old.Close(c.within(time.Minute)) // It may have stopped.
	}
	config := &server.Config{
		Directory: "/data", Listener: c.Network.Listen(memhosts.PeerAddress(id)),
		Storage: wal.Options{SegmentBytes: 2 << 20, Entries: 1 << 14}, JournalBytes: -1, Logger: slog.New(slog.DiscardHandler),
	}
	environment.Set(config, c.Environment(id))
	s, err := server.New(config, c.wrap(a))
	c.succeed(err)
	c.Cleanup(func() { _ = s.Close(c.Context()) })
	c.servers[id] = s
}

// propose has the leader apply a command, and returns the response.
func (c *allocators) propose(command string) []byte {
	c.Helper()
	for range 100 {
		for id := raft.ID(1); id <= 3; id++ {
			if response, err := c.servers[id].Propose(c.within(time.Minute), []byte(command)); err == nil {
				return response
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.Fatalf("got no response to %q", command)
	return nil
}

// openSession opens a session, and returns a function that puts a command into it.
func (c *allocators) openSession() func(sequence uint64, command string) string {
	c.Helper()
	header := make([]byte, session.HeaderBytes)
	_, id, _ := session.ParseResponse(c.propose(string(header[:session.PutOpen(header)])))
	return func(sequence uint64, command string) string {
		whole := slices.Concat(header, []byte(command))
		return string(whole[:session.PutCommand(whole, id, sequence, len(command))])
	}
}

func (c *allocators) compact(id raft.ID) {
	c.Helper()
	time.Sleep(5 * time.Second)
	c.succeed(c.servers[id].Compact(c.within(time.Minute)))
	time.Sleep(5 * time.Second)
}

// upgrade changes the version of one server after another, between commands. Each keeps its responses in a snapshot.
func (c *allocators) upgrade(version uint32) {
	c.Helper()
	for id := raft.ID(1); id <= 3; id++ {
		c.compact(id)
		c.run(id, version)
		c.propose("next")
	}
}

// expectStopped waits, and then expects exactly the given servers to have stopped because they have diverged.
func (c *allocators) expectStopped(after time.Duration, want ...raft.ID) {
	c.Helper()
	time.Sleep(after)
	var got []raft.ID
	for id := raft.ID(1); id <= 3; id++ {
		if _, err := c.servers[id].Status(c.within(time.Minute)); err != nil && errors.Is(c.servers[id].Wait(), server.ErrDiverged) {
			got = append(got, id)
		}
	}
	if !slices.Equal(got, want) {
		c.Fatalf("got the diverged servers %v, want %v", got, want)
	}
}

func TestAnOutvotedServerStopsWhetherItLeadsOrFollows(t *testing.T) {
	for _, leads := range []bool{false, true} {
		withAllocators(t, plain, func(c *allocators) {
			c.propose("next")
			if leads {
				c.succeed(c.servers[1].Transfer(c.within(time.Minute), memberWith(3)))
			}
			c.propose("slip")
			c.expectStopped(3*time.Second, 3)
			if got, want := string(c.propose("next")), "version 1 gives 3"; got != want {
				c.Errorf("got %q, want %q", got, want)
			}
			c.expectStopped(time.Minute, 3)
		})
	}
}

func TestAnOutvotedServerServesAgainOnlyIfItsReplayGivesTheMajoritysResponses(t *testing.T) {
	withAllocators(t, plain, func(c *allocators) {
		c.propose("slip")
		c.expectStopped(3*time.Second, 3)
		c.run(3, 1)
		c.expectStopped(time.Minute, 3)
		c.runWith(3, &allocator{version: 1})
		c.propose("next")
		c.expectStopped(time.Minute)
	})
}

func TestASnapshotOfTheWrongStateDoesNotAcquitAnOutvotedServer(t *testing.T) {
	withAllocators(t, plain, func(c *allocators) {
		c.succeed(c.servers[2].Close(c.Context()))
		c.propose("slip")
		c.compact(3)
		c.run(2, 1)
		c.expectStopped(10*time.Second, 3)
		c.runWith(3, &allocator{version: 1})
		c.expectStopped(time.Minute, 3)
	})
}

func TestAServerIsOutvotedOnceTheMajorityIsBackAfterAnHour(t *testing.T) {
	withAllocators(t, plain, func(c *allocators) {
		c.succeed(c.servers[2].Close(c.Context()))
		c.propose("slip")
		for range 1200 { // These are more entries than a server remembers one by one.
			c.propose("next")
			time.Sleep(3 * time.Second)
		}
		c.expectStopped(0)
		c.run(2, 1)
		c.expectStopped(10*time.Second, 3)
	})
}

// A response that depends on the host differs on every server, so no majority can tell which one is wrong.
func TestNoServerStopsWhileAllGiveDifferentResponsesForAnHour(t *testing.T) {
	withAllocators(t, plain, func(c *allocators) {
		for id := raft.ID(1); id <= 3; id++ {
			c.runWith(id, &allocator{version: 1, offset: int(id)})
		}
		for range slow.Pick(2, 60) {
			c.propose("next")
			c.expectStopped(time.Minute)
		}
		for id, s := range c.servers {
			status, err := s.Status(c.Context())
			c.succeed(err)
			if got := status.Members[id-1].Differs; got == 0 {
				c.Errorf("got the data of server %d confirmed, want it disputed", id)
			}
		}
	})
}

func TestAnUpgradeAndARollbackThatRewordAResponseStopNoServer(t *testing.T) {
	withAllocators(t, plain, func(c *allocators) {
		c.run(3, 2)
		for range 60 {
			c.propose("next")
			time.Sleep(time.Minute)
		}
		for _, version := range []uint32{2, 2, 1} {
			c.upgrade(version)
			c.expectStopped(time.Minute)
		}
	})
}

func TestAServerIsStillOutvotedAfterAnUpgradeThatHasRewordedAResponse(t *testing.T) {
	withAllocators(t, plain, func(c *allocators) {
		c.upgrade(2)
		c.expectStopped(0)
		c.propose("slip")
		c.expectStopped(5*time.Second, 3)
		for id := raft.ID(1); id <= 2; id++ {
			status, err := c.servers[id].Status(c.Context())
			c.succeed(err)
			if got := status.Members[id-1].Differs; got != 0 {
				c.Errorf("got the data of server %d disputed at index %d, want it confirmed", id, got)
			}
		}
	})
}

func TestARetryThatGetsAResponseFromBeforeTheUpgradeStopsNoServer(t *testing.T) {
	withAllocators(t, func(a *allocator) statemachine.Machine { return inSessions(plain(a)) }, func(c *allocators) {
		numbered := c.openSession()
		c.run(1, 2)
		c.run(2, 2)
		c.propose(numbered(1, "next"))
		c.compact(3)
		c.run(3, 2)
		c.expectStopped(time.Minute)
		c.propose(numbered(1, "next"))
		c.expectStopped(time.Minute)
		c.propose(numbered(2, "slip"))
		c.expectStopped(3*time.Second, 3)
	})
}

// A silentAllocator has a digest, and its responses reveal nothing.
type silentAllocator struct{ *allocator }

func (a silentAllocator) Apply(index raft.Index, command []byte) []byte {
	a.allocator.Apply(index, command)
	return nil
}

func (a silentAllocator) Digest() uint64 { return uint64(a.last) + 1 }

func TestServersCompareTheDigestOfAStateMachineWithinSessions(t *testing.T) {
	wrap := func(a *allocator) statemachine.Machine { return inSessions(statemachine.Adapt(silentAllocator{a})) }
	withAllocators(t, wrap, func(c *allocators) {
		numbered := c.openSession()
		c.propose(numbered(1, "next"))
		c.compact(3)
		c.run(3, 2)
		c.expectStopped(time.Minute)
		c.propose(numbered(2, "slip"))
		c.expectStopped(3*time.Second, 3)
	})
}
