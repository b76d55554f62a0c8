package service

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"google.golang.org/grpc/reflection/grpc_reflection_v1"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/storage/wal"
)

// startEmptyService starts a service with default settings, in real time.
func startEmptyService(t *testing.T) *Service {
	t.Helper()
	s, err := New(&Config{Server: server.Config{Directory: t.TempDir(), Storage: wal.Options{SegmentBytes: 1 << 16, Entries: 1024}, JournalBytes: -1}})
	mustSucceed(t, err)
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	return s
}

func TestByDefaultAServiceListensOnTheLoopbackInterface(t *testing.T) {
	t.Parallel()
	s := startEmptyService(t)
	if c := s.cluster.config; !strings.HasPrefix(s.Address(), "127.0.0.1:") || c.Server.ClientAddress != s.Address() || c.Events != 10_000 || !c.Server.StableResponses {
		t.Errorf("it listens at %s, with %+v", s.Address(), c)
	}
	expectOutcome(t, errOf(New(&Config{Address: s.Address()})), "", "service: can't listen for clients: ")
}

// A closeRecorder is a listener whose Close takes a time, and may fail.
type closeRecorder struct {
	*memnet.Listener
	takes  time.Duration
	err    error
	closed bool
}

func (l *closeRecorder) Close() error {
	time.Sleep(l.takes)
	l.closed = true
	return errors.Join(l.Listener.Close(), l.err)
}

func TestAServiceThatCantStartSaysWhyAndClosesItsListener(t *testing.T) {
	for _, c := range []struct {
		config Config
		want   string
	}{
		{Config{Operators: []string{"admin"}}, "Config.Operators needs client certificates"},
		{Config{Operators: []string{"admin"}, TLS: &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert}}, `Directory is ""`},
		{Config{Members: []string{"a"}}, "must be a host and a port"},
		{Config{Machine: kv.New(1)}, `Directory is ""`},
	} {
		listener := &closeRecorder{Listener: memnet.New().Listen(memhosts.Address(1))}
		c.config.Listener = listener
		if expectOutcome(t, errOf(New(&c.config)), "", c.want); !listener.closed {
			t.Errorf("after %q the listener is open", c.want)
		}
	}
}

func TestAServiceOffersAllItsGRPCServicesAndTakesTheLongestCommand(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		connection := c.Dial(1)
		stream, err := grpc_reflection_v1.NewServerReflectionClient(connection).ServerReflectionInfo(c.Ctx)
		mustSucceed(c, err)
		mustSucceed(c, stream.Send(&grpc_reflection_v1.ServerReflectionRequest{MessageRequest: &grpc_reflection_v1.ServerReflectionRequest_ListServices{}}))
		offered, err := stream.Recv()
		for _, name := range []string{api.KeyValue_ServiceDesc.ServiceName, api.Machine_ServiceDesc.ServiceName, api.Cluster_ServiceDesc.ServiceName, "grpc.health.v1.Health"} {
			if !strings.Contains(offered.String(), `"`+name+`"`) {
				c.Errorf("%s is not among %v, %v", name, offered, err)
			}
		}
		longest := &api.PutRequest{Key: strings.Repeat("k", kv.KeyBytesMax), Value: make([]byte, kv.ValueBytesMax)}
		mustSucceed(c, errOf(api.NewKeyValueClient(connection).Put(c.Ctx, longest)))
	})
}

func TestACustomMachineIsReplicatedInPlaceOfTheStore(t *testing.T) {
	WithServices(t, 1, shortLogAnd(func(config *Config) { config.Machine = kv.New(1) }), func(c *VirtualCluster) {
		c.Start()
		s := clusterServerOf(c, 1)
		expectOutcome(c, errOf(s.Bootstrap(c.Ctx, bootstrapRequest(7, 1, &api.BackupSummary{}))), protocol.WrongMachine, "")
		c.Bootstrap(7)
		before, _ := s.StateHash(c.Ctx)
		command, _ := kv.Put("key", nil)
		mustSucceed(c, errOf(s.host.Apply(c.Ctx, &api.ApplyRequest{Command: command})))
		if after, err := s.StateHash(c.Ctx); err != nil || after == before {
			c.Errorf("the hash %q has become %q, %v", before, after, err)
		}
		if got, err := s.Status(c.Ctx, nil); !got.GetProgram() || got.GetItems() != 0 {
			c.Errorf("%v, %v", got, err)
		}
		stopServer(c, 1)
		if hash, err := s.StateHash(c.Ctx); !errors.Is(err, server.ErrClosed) {
			c.Errorf("a stopped server has the hash %q, %v", hash, err)
		}
		expectOutcome(c, errOf(ReadDiskForRecovery(c, 1)), "", "holds the data of a program's own state machine")
	})
}

func TestTheServersSpansReachTheTracerOfTheService(t *testing.T) {
	spans := tracetest.NewSpanRecorder()
	WithCluster(t, 1, shortLogAnd(func(config *Config) { withTracing(spans)(1, config) }), func(c *VirtualCluster) {
		if !slices.ContainsFunc(spans.Ended(), func(s sdktrace.ReadOnlySpan) bool { return s.Name() == "election" }) {
			c.Errorf("none of %d spans is of the election", len(spans.Ended()))
		}
	})
}

// selfSignedTLS returns TLS settings for server 1, valid in virtual time, with which it can dial itself. It sends
// no session tickets, which would block on a pipe that the client does not read.
func selfSignedTLS(t *testing.T) *tls.Config {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(memhosts.Host(1))}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(strings.NewReader(strings.Repeat("serial", 10)), template, template, public, private)
	mustSucceed(t, err)
	certificate, _ := x509.ParseCertificate(der)
	pool := x509.NewCertPool()
	pool.AddCert(certificate)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}, RootCAs: pool, SessionTicketsDisabled: true}
}

func TestOtherMembersAreDialledWithForwardTLSOrElseWithTLS(t *testing.T) {
	settings, distrusting := selfSignedTLS(t), &tls.Config{RootCAs: x509.NewCertPool()}
	for want, forward := range map[string]func() *tls.Config{"": nil, "unknown authority": func() *tls.Config { return distrusting }} {
		WithServices(t, 1, shortLogAnd(func(config *Config) { config.TLS, config.ForwardTLS = settings, forward }), func(c *VirtualCluster) {
			c.Start()
			expectOutcome(c, errOf(c.Services[1].StatusAt(c.Ctx, memhosts.Address(1))), "", want)
		})
	}
}

func TestAServiceIsReadyOnceItKnowsALeader(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		expectOutcome(c, c.Services[1].Ready(withTimeout(c, time.Second)), "", "service: the server knows no leader: context deadline exceeded")
		c.Bootstrap(7)
		mustSucceed(c, c.Services[1].Ready(c.Ctx))
		stopServer(c, 1)
		expectOutcome(c, c.Services[1].Ready(c.Ctx), "", "service: the server knows no leader: the server has stopped")
	})
}

func TestCloseTransfersLeadershipUnlessAnyCallsContextEnds(t *testing.T) {
	withLeader1(t, 3, func(c *VirtualCluster) {
		mustSucceed(c, c.Services[1].Close(c.Ctx))
		if c.Status(2).Role != raft.Leader && c.Status(3).Role != raft.Leader {
			c.Fatalf("no other server leads: %+v", c.Status(2))
		}
		time.Sleep(100 * time.Millisecond)
		leader := c.Leader()
		c.Isolate(leader)
		expectDuration(c, 0, func() {
			patient := inBackground(func() error { return c.Services[leader].Close(c.Ctx) })
			c.Kill(leader)
			mustSucceed(c, <-patient)
		})
	})
}

// sendRawTo1 opens a connection to server 1, and sends a text.
func sendRawTo1(c *VirtualCluster, text string) net.Conn {
	connection, err := c.Network.Dialer(memcluster.ClientHost)(c.Ctx, memhosts.Address(1))
	mustSucceed(c, err)
	c.Cleanup(func() { _ = connection.Close() })
	mustSucceed(c, errors.Join(errOf(io.WriteString(connection, text)), connection.SetDeadline(time.Now().Add(3*time.Second))))
	synctest.Wait()
	return connection
}

func TestCloseGivesBusyClientsASecondAndIdleOnesNone(t *testing.T) {
	for busy, takes := range map[string]time.Duration{"": 0, "HTTP": time.Second, "gRPC": time.Second} {
		WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
			request, connection := "GET /health HTTP/1.1\r\nHost: a\r\n\r\n", c.Dial(1)
			mustSucceed(c, errOf(api.NewClusterClient(connection).Status(c.Ctx, &api.StatusRequest{})))
			switch busy {
			case "HTTP":
				request = "PUT /v1/keys/k HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n"
			case "gRPC":
				mustSucceed(c, errOf(grpc_reflection_v1.NewServerReflectionClient(connection).ServerReflectionInfo(c.Ctx)))
			}
			raw := sendRawTo1(c, request)
			expectDuration(c, takes, func() {
				mustSucceed(c, c.Services[1].Close(c.Ctx))
				if answer, err := io.ReadAll(raw); err != nil || busy != "HTTP" && !strings.HasPrefix(string(answer), "HTTP/1.1 200") {
					c.Errorf("with a busy %q client: %q, %v", busy, answer, err)
				}
			})
		})
	}
}

func TestTheListenerIsClosedWhenCloseReturns(t *testing.T) {
	listener := &closeRecorder{takes: time.Millisecond}
	WithServices(t, 1, shortLogAnd(func(config *Config) {
		listener.Listener, config.Listener = config.Listener.(*memnet.Listener), listener
	}), func(c *VirtualCluster) {
		c.Start()
		if mustSucceed(c, c.Services[1].Close(c.Ctx)); !listener.closed {
			c.Error("it is still open")
		}
	})
}

func TestOnlyAnOrderlyCloseSavesTheChangesForWatchers(t *testing.T) {
	var failure error
	WithCluster(t, 1, shortLogAnd(func(config *Config) {
		config.Server.Listener = &closeRecorder{Listener: config.Server.Listener.(*memnet.Listener), err: failure}
	}), func(c *VirtualCluster) {
		restart := func() {
			c.Start()
			mustSucceed(c, c.Services[1].Ready(c.Ctx))
			putKeys(c.T, c.Services[1], "key")
		}
		putKeys(c.T, c.Services[1], "key")
		c.Kill(1)
		expectDataFile(c, datadir.Events, "")
		failure = errors.New("the listener has failed")
		restart()
		expectOutcome(c, c.Services[1].Close(c.Ctx), "", "the listener has failed")
		expectDataFile(c, datadir.Events, "")
		failure = nil
		restart()
		mustSucceed(c, errOf(clusterServerOf(c, 1).Snapshot(c.Ctx, nil)))
		time.Sleep(time.Second)
		mustSucceed(c, c.Services[1].Close(c.Ctx))
		restart()
		if keys, reason := watchedKeys(c.T, c.Services[1], "", 0); len(keys) != 4 {
			c.Errorf("after a restart a watcher sees %q, %s", keys, reason)
		}
		mustSucceed(c, c.Files(1).MkdirAll(memcluster.Path(datadir.Events+".part"), 0o700))
		mustSucceed(c, c.Services[1].Close(c.Ctx))
		expectLogged(c, 1, `level=WARN msg="recent changes can't be saved for watchers" error=`, 1)
	})
}
