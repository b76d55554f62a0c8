package server_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/leaks"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/register"
	"github.com/driftless-raft/driftless/storage/wal"
)

// testTimeout is longer than anything takes on a busy machine.
const testTimeout = time.Minute

// A cluster is a set of servers in this process, with real sockets and disks.
type cluster struct {
	t         testing.TB
	folder    string
	servers   map[raft.ID]*server.Server
	machines  map[raft.ID]statemachine.Machine
	addresses map[raft.ID]string
	configure func(*server.Config) // or nil

	newMachine func() statemachine.Machine
	mayFail    *server.Server // The test itself checks why this one has ended.
}

func startCluster(t testing.TB, count int) *cluster {
	t.Helper()
	return startClusterWith(t, count, nil)
}

func startClusterWith(t testing.TB, count int, adapt func(*server.Config)) *cluster {
	t.Helper()
	return startClusterOf(t, count, adapt, func() statemachine.Machine { return new(register.Machine) })
}

func startClusterOf(t testing.TB, count int, adapt func(*server.Config), machine func() statemachine.Machine) *cluster {
	t.Helper()
	leaks.Check(t)
	c := &cluster{
		t: t, configure: adapt, newMachine: machine, folder: t.TempDir(), servers: map[raft.ID]*server.Server{},
		machines: map[raft.ID]statemachine.Machine{}, addresses: map[raft.ID]string{},
	}
	listeners := make([]net.Listener, count)
	for i := range listeners {
		var err error
		if listeners[i], err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
		c.addresses[raft.ID(i+1)] = listeners[i].Addr().String()
	}
	var initial raft.Configuration
	for i := range count {
		initial.Members[i] = raft.Member{ID: raft.ID(i + 1), Incarnation: uint32(100 + i)}
		initial.Voters |= 1 << i
		c.start(raft.ID(i+1), listeners[i])
	}
	for id, s := range c.servers {
		if err := s.Bootstrap(t.Context(), &raft.Identity{Cluster: 7, Self: initial.Members[id-1]}, &initial); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func (c *cluster) start(id raft.ID, listener net.Listener) {
	c.t.Helper()
	config := &server.Config{
		Directory: filepath.Join(c.folder, fmt.Sprint(id)), Address: c.addresses[id], Listener: listener, Peers: c.addresses,
		Storage: wal.Options{SegmentBytes: 1 << 20}, ClientAddress: fmt.Sprintf("client-%d", id),
		Logger: slog.New(slog.NewTextHandler(c.t.Output(), nil)).With("server", id),
	}
	if c.configure != nil {
		c.configure(config)
	}
	c.machines[id] = c.newMachine()
	s, err := server.New(config, c.machines[id])
	if err != nil {
		c.t.Fatal(err)
	}
	c.servers[id] = s
	c.t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if err := s.Close(ctx); err != nil && s != c.mayFail {
			c.t.Error(err)
		}
	})
}

// leader returns a server that leads, once there is one.
func (c *cluster) leader() *server.Server {
	c.t.Helper()
	for end := time.Now().Add(testTimeout); time.Now().Before(end); {
		for _, s := range c.servers {
			if status, err := s.Status(c.t.Context()); err == nil && status.Role == raft.Leader {
				return s
			}
		}
	}
	c.t.Fatal("there is no leader")
	return nil
}

// propose has the leader replicate a command. It may do so more than once if leadership changes.
func (c *cluster) propose(command []byte) []byte {
	c.t.Helper()
	for end := time.Now().Add(testTimeout); time.Now().Before(end); {
		response, err := c.leader().Propose(c.t.Context(), command)
		if err == nil {
			return response
		}
		if _, refused := errors.AsType[*server.Error](err); !refused {
			c.t.Fatal(err)
		}
	}
	c.t.Fatal("no server accepts commands")
	return nil
}

func TestAServerWithAnotherValueInItsSnapshotStops(t *testing.T) {
	c := startClusterOf(t, 3, nil, func() statemachine.Machine { return kv.New(1) })
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	put, err := kv.Put("key", []byte("right"))
	must(err)
	c.propose(put)
	time.Sleep(time.Second)
	must(c.servers[2].Compact(t.Context()))
	// Until the log is cut, a restart would apply the entries again.
	for status := (server.Status{}); status.Snapshot == 0 || status.First <= status.Snapshot; time.Sleep(time.Millisecond) {
		status, err = c.servers[2].Status(t.Context())
		must(err)
	}
	must(c.servers[2].Close(t.Context()))
	must(server.RewriteSnapshot(filepath.Join(c.folder, "2"), "right", "wrong", "kvst", "rost"))
	c.start(2, nil)
	c.mayFail = c.servers[2]
	defer time.AfterFunc(testTimeout, func() { _ = c.mayFail.Close(t.Context()) }).Stop()
	if err := c.mayFail.Wait(); !errors.Is(err, server.ErrDiverged) {
		t.Errorf("the server's end: got %v, want %v", err, server.ErrDiverged)
	}
	c.propose(put)
}

func TestServersReplicateAndReadWhatWasWritten(t *testing.T) {
	c := startCluster(t, 3)
	var command [register.CommandBytes]byte
	for value := range uint64(100) {
		c.propose(command[:register.PutWrite(command[:], 3, value)])
	}
	for id, s := range c.servers {
		var question [2]byte
		var answer []byte
		err := s.Read(t.Context(), raft.Linearizable, func() {
			answer = append(answer, c.machines[id].Query(question[:register.PutRead(question[:], 3)])...)
		})
		if _, value := register.ParseResponse(answer); err != nil || value != 99 {
			t.Errorf("server %d reads %d, %v", id, value, err)
		}
	}
}

func TestAServerThatFailsToStartClosesItsListener(t *testing.T) {
	c := startCluster(t, 1)
	for field, config := range map[string]*server.Config{
		"Directory": {Directory: filepath.Join(c.folder, "1")}, // where another one runs
		"Heartbeat": {Directory: t.TempDir(), Heartbeat: time.Hour},
	} {
		var err error
		if config.Listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
		if _, err := server.New(config, new(register.Machine)); err == nil {
			t.Errorf("it has started in spite of its %s", field)
		}
		if err := config.Listener.Close(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("for its %s it was refused, and listens: %v", field, err)
		}
	}
}

func TestAnAddressOfAllInterfacesNeedsAdvertise(t *testing.T) {
	for _, address := range []string{":0", "0.0.0.0:0", "[::]:0"} {
		s, err := server.New(&server.Config{Directory: t.TempDir(), Address: address}, new(register.Machine))
		if refused, is := errors.AsType[*server.ConfigError](err); !is || refused.Field != "Advertise" {
			t.Errorf("%s: %v", address, err)
		}
		if s != nil {
			_ = s.Close(t.Context()) // it must not have started
		}
	}
}

func TestAnUnknownReadModeIsRefused(t *testing.T) {
	c := startCluster(t, 1)
	c.propose([]byte{0})
	if err := c.leader().Read(t.Context(), raft.Stale+1, func() { t.Error("it was served") }); err == nil || !strings.Contains(err.Error(), "unknown read mode") {
		t.Error(err)
	}
}

// BenchmarkPropose proposes commands from 1, 64 and 1,024 goroutines.
func BenchmarkPropose(b *testing.B) {
	for _, callers := range []int{1, 64, 1024} {
		b.Run(fmt.Sprint(callers), func(b *testing.B) {
			c := startCluster(b, 3)
			command := make([]byte, register.CommandBytes)
			command = command[:register.PutWrite(command, 3, 7)]
			c.propose(command)
			leader := c.leader()
			b.SetParallelism(callers / 2) // of the two processors
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if _, err := leader.Propose(b.Context(), command); err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}
