package server_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/leaks"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/storage/wal"
)

// testTimeout is longer than anything takes on a busy machine.
const testTimeout = time.Minute

// startOnSockets starts three servers with real sockets and disks, in real time.
func startOnSockets(t testing.TB) (servers []*server.Server, machines []*register.Machine) {
	t.Helper()
	leaks.Check(t)
	initial, addresses := raft.Configuration{Voters: 0b111}, map[raft.ID]string{}
	var listeners [3]net.Listener
	for i := range listeners {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners[i], addresses[raft.ID(i+1)] = listener, listener.Addr().String()
		initial.Members[i] = raft.Member{ID: raft.ID(i + 1), Incarnation: 1}
	}
	for i, listener := range listeners {
		machine := new(register.Machine)
		s, err := server.New(&server.Config{
			Directory: t.TempDir(), Listener: listener, Peers: addresses, Storage: wal.Options{SegmentBytes: 1 << 20},
			Logger: slog.New(slog.NewTextHandler(t.Output(), nil)).With("server", i+1),
		}, machine)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := s.Close(t.Context()); err != nil { // The context has ended, so there is no transfer.
				t.Error(err)
			}
		})
		if err := s.Bootstrap(t.Context(), &raft.Identity{Cluster: 7, Self: initial.Members[i]}, &initial); err != nil {
			t.Fatal(err)
		}
		servers, machines = append(servers, s), append(machines, machine)
	}
	return servers, machines
}

// propose has the leader replicate a command, and returns the leader. It may do so more than once if leadership changes.
func propose(t testing.TB, servers []*server.Server, command []byte) *server.Server {
	t.Helper()
	for end := time.Now().Add(testTimeout); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		for _, s := range servers {
			_, err := s.Propose(t.Context(), command)
			if err == nil {
				return s
			}
			if _, refused := errors.AsType[*server.Error](err); !refused {
				t.Fatal(err)
			}
		}
	}
	t.Fatal("no server accepts commands")
	return nil
}

func TestServersReplicateAndReadWhatWasWritten(t *testing.T) {
	t.Parallel()
	servers, machines := startOnSockets(t)
	var command [register.CommandBytes]byte
	for value := range uint64(100) {
		propose(t, servers, command[:register.PutWrite(command[:], 3, value)])
	}
	for i, s := range servers {
		var question [2]byte
		var answer []byte
		err := s.Read(t.Context(), raft.Linearizable, func() {
			answer = append(answer, machines[i].Query(question[:register.PutRead(question[:], 3)])...)
		})
		if _, value := register.ParseResponse(answer); err != nil || value != 99 {
			t.Errorf("server %d: got %d, %v, want 99", i+1, value, err)
		}
		// Only a real disk takes time for a sync.
		metrics, err := s.Metrics(t.Context())
		if err != nil || metrics.FsyncTimes.Sum == 0 {
			t.Errorf("server %d: got %+v, %v, want the times of syncs", i+1, metrics, err)
		}
	}
}

func TestAServerThatFailsToStartClosesItsListener(t *testing.T) {
	running := new(server.Config)
	startSingleServer(t, running)
	for field, config := range map[string]*server.Config{
		"Directory": {Directory: running.Directory},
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
		s, err := server.New(&server.Config{Directory: t.TempDir(), Address: address, Plaintext: true}, new(register.Machine))
		if refused, is := errors.AsType[*server.ConfigError](err); !is || refused.Field != "Advertise" {
			t.Errorf("%s: %v", address, err)
		}
		if s != nil {
			_ = s.Close(t.Context()) // it must not have started
		}
	}
}

func TestAnInvalidStorageOptionIsAConfigError(t *testing.T) {
	config := &server.Config{Directory: t.TempDir()}
	config.Storage.SegmentBytes = 1
	_, err := server.New(config, new(register.Machine))
	if got, is := errors.AsType[*server.ConfigError](err); !is || got.Field != "Storage.SegmentBytes" || got.Error() != err.Error() {
		t.Errorf("got %v, want a ConfigError for Storage.SegmentBytes", err)
	}
}

// A panickingTracer samples every command.
type panickingTracer struct{}

func (panickingTracer) Sampled(context.Context) server.Trace { return server.Trace{ID: [16]byte{1}} }
func (panickingTracer) Ended(*server.Span)                   { panic("a bug") }

func TestACommandSucceedsAlthoughTheTracerPanics(t *testing.T) {
	withVirtualServers(t, func(v virtualServers) {
		v.configure = func(c *server.Config) { c.Tracer = panickingTracer{} }
		_, err := v.startLeader(1, new(tally)).Propose(v.Context(), []byte("x"))
		v.succeed(err)
	})
}

// BenchmarkPropose proposes commands from 1, 64 and 1,024 goroutines.
func BenchmarkPropose(b *testing.B) {
	for _, callers := range []int{1, 64, 1024} {
		b.Run(fmt.Sprint(callers), func(b *testing.B) {
			servers, _ := startOnSockets(b)
			command := make([]byte, register.CommandBytes)
			command = command[:register.PutWrite(command, 3, 7)]
			leader := propose(b, servers, command)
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
