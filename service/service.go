package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hostcheck"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/logqueue"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Config describes a service. Only Server.Directory is required.
type Config struct {
	// Server is the configuration of the cluster member that the service runs. The service sets its
	// CommandBytes, and its ClientAddress if that is empty.
	Server server.Config

	// Machine is a custom state machine, in its first state, which the service runs instead of the
	// key-value store. It belongs to the service. Nil: the store.
	Machine statemachine.Machine
	// Query answers clients' questions in place of the Machine's method, so that a long one delays no command. It is
	// called once the machine has applied and committed all that the answer must show. It runs beside the machine's
	// methods, also Restore, and beside other calls of itself. Its context ends when the caller gives up or the server
	// ends, and Close waits for it. It is optional.
	Query func(ctx context.Context, question []byte) []byte
	// CommandBytes limits the commands and questions for a Machine, by default to 1 MiB. It is at most 8 MiB.
	CommandBytes int
	// ResponseBytes limits its responses and answers, by default to 8 KiB and to 1 MiB. It is at most 64 MiB. Sessions
	// keep only 8 KiB: if a longer response is lost, the client learns only that its command was applied.
	ResponseBytes int
	// Members are the client addresses of all servers of the cluster, this one's included, in any order. With
	// them a server needs no operator. It creates the cluster once all members answer and none has data. If
	// the cluster exists and the server's directory is empty, it joins, in its old place if it had one. So does
	// a removed server that is started again. A new cluster refuses writes until three members, or all, have joined.
	// Unless Server says otherwise, the server listens for peers on the port that is 100 below its port for
	// clients. Empty: an operator creates and changes the cluster.
	Members []string
	// Restore is the file of a backup with which Members create their cluster. It is not read if the cluster exists. The
	// member whose address sorts first needs it, and the others get the state from that one.
	Restore string

	// Address is the host and port to listen on for clients. By default any free port of the
	// loopback interface.
	Address string
	// Listener replaces the one at Address. The service closes it.
	Listener net.Listener
	// TLS secures the connections of clients. Nil: plaintext.
	TLS *tls.Config
	// ForwardTLS returns the TLS settings for connections to other members' services. It is called
	// for each connection, so that certificates can be renewed. Nil: TLS is used for these as well. Then
	// TLS needs RootCAs and, if clients must have a certificate, one that is valid for both sides.
	ForwardTLS func() *tls.Config
	// Operators are common names or DNS names of certificates. Only clients with one of them may
	// change members, transfer leadership, or back up and restore the store. The names of the servers'
	// own certificates must be among them. Empty: every client may do all that.
	Operators []string
	// Access is a file of rules, as in docs/operate/access.md. They say what each client but the Operators may do, and a
	// connection then ends when its certificate expires. The file is read again when it changes. It needs Operators.
	// Their names then match no wildcard, and a new member must have the same rules.
	// Empty: every client may use all keys, or the Machine.
	Access string
	// Origins are the web origins, such as "https://example.com", whose pages may use the HTTP routes (CORS).
	// "*" allows all.
	Origins []string
	// Hosts are the names that HTTP requests may have in their Host header if the service listens on the loopback
	// interface without TLS, for reverse proxies. Its own names, IP addresses and names that no web site can have are
	// always allowed. "*" allows all.
	Hosts []string
	// Warnings returns sentences for operators, which are part of each status. Nil: none.
	Warnings func() []string

	notices []string // for the list of problems, once there is one

	// QuotaBytes limits the store, by the size of its backup: while this server leads, it refuses writes that would
	// add to more. By default 40% of the memory of the machine, of its control group or of GOMEMLIMIT,
	// whichever is least. Negative: no limit. It does not apply to a Machine.
	QuotaBytes int64
	// Events is how many changes the service keeps for watchers, by default 10,000.
	Events int

	// Tracing creates spans for requests and their steps in the servers, for elections and for
	// snapshots. Nil: no spans.
	Tracing trace.TracerProvider
	// TraceRate is the most requests a second that are sampled if they belong to no trace. For the
	// others, the sampling decision of the caller's trace applies.
	TraceRate float64
}

const (
	defaultEvents = 10_000
	streamsMax    = 4096 // of one connection
	messageBytes  = commandBytes + 8192
	// windowBytes is how many bytes a client may send before they are read. The size is fixed: to adapt it, gRPC
	// would send a ping with most messages.
	windowBytes = 4 << 20
)

// A Service is a server that serves clients. Its methods may be called by any goroutine.
type Service struct {
	server      *server.Server
	cluster     *clusterServer
	logger      *slog.Logger
	mux         *protocolMux
	grpc        *grpc.Server
	http        *http.Server
	gateway     *httpGateway
	connections *memberConnections
	autoJoin    *autoJoin // nil without Config.Members
	sessions    ownSessions
	cancel      context.CancelFunc // ends the mux, the monitor and autoJoin
	tasks       sync.WaitGroup
	closing     sync.Once
	closeErr    error
}

// New starts a server and serves its clients.
func New(config *Config) (*Service, error) {
	c := *config
	if err := c.prepare(); err != nil {
		if c.Listener != nil {
			err = errors.Join(err, c.Listener.Close())
		}
		return nil, err
	}
	listener := c.Listener
	if listener == nil {
		if c.Address == "" {
			c.Address = "127.0.0.1:0"
		}
		var err error
		if listener, err = environment.Of(&c.Server).Listen(c.Address); err != nil {
			return nil, fmt.Errorf("service: can't listen for clients: %w", err)
		}
	}
	if c.Server.ClientAddress == "" {
		c.Server.ClientAddress = listener.Addr().String()
	}
	if c.Server.Logger == nil {
		c.Server.Logger = slog.New(slog.DiscardHandler)
	}
	c.Server.Logger = logqueue.Wrap(c.Server.Logger)
	if c.TLS != nil && (!verifiesClients(c.TLS) || c.TLS.ClientAuth == tls.VerifyClientCertIfGiven) {
		c.notices = append(c.notices,
			"Config.TLS admits every client: set its ClientCAs, and ClientAuth to tls.RequireAndVerifyClientCert")
	}
	c.Events = max(1, cmp.Or(c.Events, defaultEvents))
	c.setCommandBytes()
	host := &host{inProgress: make(chan struct{}, requestsMax), traces: newTracing(c.Tracing, c.TraceRate)}
	if host.traces != nil {
		c.Server.Tracer = host.traces
	}
	if err := host.guard.open(&c, &host.clusterID); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	if err := host.startServer(&c); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	s := &Service{server: host.server, logger: c.Server.Logger}
	s.mux = newProtocolMux(listener, c.TLS, host.problems)
	s.sessions.inUse = make(chan struct{}, ownSessionsMax)
	s.mux.expires, s.mux.recorder = c.Access != "", host.recorder
	s.serve(&c, host)
	return s, nil
}

// prepare checks the settings, and derives the addresses of a member.
func (c *Config) prepare() error {
	if len(c.Operators) > 0 && !verifiesClients(c.TLS) {
		return errUnverified
	}
	if c.Access != "" && len(c.Operators) == 0 {
		return errRulesWithoutOperators
	}
	if c.Restore != "" && len(c.Members) == 0 {
		return errors.New("service: Config.Restore needs Config.Members: without them, use 'driftless cluster restore'")
	}
	return cmp.Or(hostcheck.ValidateOrigins(c.Origins), hostcheck.Validate(c.Hosts), c.checkLimits(), c.completeMembers())
}

// directory returns the data directory, which the server creates and locks.
func (c *Config) directory() *datadir.Directory {
	return datadir.At(environment.Of(&c.Server), c.Server.Directory)
}

// startServer starts the server with the store, or with the custom machine.
func (h *host) startServer(c *Config) (err error) {
	h.limits = limits{c.CommandBytes, c.ResponseBytes}
	if c.Machine != nil {
		h.machine = newCustomMachine(c.Machine)
		h.beside = besideQueries{answer: c.Query, running: make(chan struct{}, besideQueriesMax)}
	} else if err := h.openStore(c); err != nil {
		return err
	}
	h.machineVersion = h.machine.described().Program.Version()
	if h.server, err = server.New(&c.Server, h.machine.described()); err == nil {
		h.owned = hosting.ServerOf(h.server)
		h.problems = h.owned.Problems()
		h.guard.problems, h.beside.problems = h.problems, h.problems
		for _, notice := range c.notices {
			h.problems.Set(problems.Setting, notice, notice)
		}
		h.recorder, h.guard.recorder = h.owned.TurnedAway, h.owned.TurnedAway
		h.failures = h.owned.FailedAnswer
	}
	return err
}

func (h *host) openStore(c *Config) error {
	h.savedHistory.Store(loadEvents(c.directory()))
	h.quota = quotaOf(c.QuotaBytes)
	c.Server.StableResponses = true // they change only with a release
	h.machine = newStoreMachine(c.Events, sessionsMax)
	if clock := environment.Of(&c.Server).Clock; clock != nil {
		h.store().expiry.clock = clock
	}
	revision := func() uint64 { return h.machine.view().Revision() }
	return h.gate.Load(c.directory(), keyrestore.Store{Cluster: h.clusterID.Load, Revision: revision})
}

// serve starts the services for clients.
func (s *Service) serve(c *Config, host *host) {
	serving, end := context.WithCancel(context.Background())
	s.tasks.Go(func() {
		_ = s.server.Wait() // Wait and Close return why
		end()
		host.beside.drain()
	})
	if c.ForwardTLS == nil && c.TLS != nil {
		c.ForwardTLS = func() *tls.Config { return c.TLS }
	}
	host.ended, host.beside.serving = serving.Done(), serving
	check := clusterIDCheck{host}
	env := environment.Of(&c.Server)
	if c.Server.Dial != nil {
		env.Dialer = c.Server.Dial
	}
	options := slices.Concat(check.dialOptions(), clientconn.Options(environment.NewRedialer(serving, env.Dial).Dial))
	options = append(options, grpc.WithPerRPCCredentials(senderAddress(c.Server.ClientAddress)))
	s.connections = newMemberConnections(c.ForwardTLS, options...)
	s.connections.paths, s.connections.unreachable = host.owned.PathTo, host.noteUnreachable
	// Forwarded requests carry this server's certificate, which is an operator's: so the client is authorized first.
	authorized := grpcAccess{host}
	forwarded := &grpcForwarder{host: host, connections: s.connections, ownAddress: c.Server.ClientAddress}
	s.grpc = grpc.NewServer(
		grpc.MaxConcurrentStreams(streamsMax), grpc.MaxRecvMsgSize(messageBytes+c.CommandBytes), grpc.ConnectionTimeout(detectTimeout),
		grpc.StaticStreamWindowSize(windowBytes), grpc.StaticConnWindowSize(windowBytes),
		grpc.Creds(pacedCredentials{muxCredentials{insecure.NewCredentials()}, s.connections.paths, "", nil}),
		grpc.UnaryInterceptor(host.failures.unary), grpc.StreamInterceptor(host.failures.stream), // around the chains
		grpc.ChainUnaryInterceptor(
			unaryPacing, host.traces.unary, unaryTrailers, authorized.unary, check.unary, unaryWaiters, forwarded.unary),
		grpc.ChainStreamInterceptor(
			streamPacing, streamTrailers, authorized.stream, check.stream, streamWaiters, forwarded.stream),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: pingInterval, Timeout: pingTimeout}),
	)
	api.RegisterKeyValueServer(s.grpc, host)
	api.RegisterMachineServer(s.grpc, host)
	api.RegisterCoordinationServer(s.grpc, host)
	api.RegisterLocksServer(s.grpc, host)
	api.RegisterFlightRecorderServer(s.grpc, recorderServer{host: host})
	api.RegisterRecoveryServer(s.grpc, recoveryServer{host: host})
	s.cluster = &clusterServer{
		server: s.server, host: host, connections: s.connections, limit: s.mux.limit, config: c,
		process: 1 + rand.Uint64N(1<<64-1), started: time.Now(),
	}
	api.RegisterClusterServer(s.grpc, s.cluster)
	grpc_health_v1.RegisterHealthServer(s.grpc, &healthServer{host: host})
	reflection.Register(s.grpc)
	s.gateway = &httpGateway{host: host, connections: s.connections, origins: c.Origins, started: time.Now()}
	s.http = &http.Server{
		Handler:           withHostCheck(s.gateway, c, s.mux.listener.Addr()),
		ReadHeaderTimeout: detectTimeout, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
		ErrorLog: slog.NewLogLogger(s.logger.Handler(), slog.LevelDebug), ConnContext: withCaller,
	}
	s.startTasks(c, host)
}

// startTasks starts the goroutines that Close ends.
func (s *Service) startTasks(c *Config, host *host) {
	var ctx context.Context
	ctx, s.cancel = context.WithCancel(context.Background())
	if len(c.Members) > 0 {
		s.autoJoin = newAutoJoin(s.cluster)
		s.tasks.Go(func() { s.autoJoin.run(ctx) })
	}
	s.tasks.Go(func() { _ = s.grpc.Serve(s.mux.grpc) }) // Close ends both
	s.tasks.Go(func() { _ = s.http.Serve(s.mux.http) })
	s.tasks.Go(func() { s.mux.run(ctx) })
	s.tasks.Go(func() { s.monitor(ctx) })
	s.tasks.Go(func() { host.guard.followFile(ctx) })
	s.tasks.Go(func() { s.cluster.reportOtherRules(ctx) })
	if host.store() != nil {
		s.tasks.Go(func() { host.tendWatchers(ctx) })
		s.tasks.Go(func() {
			_ = s.server.Lead(ctx, func(ctx context.Context, l server.LeaderTerm) { // It ends with the server.
				defer host.store().openQueues(ctx.Done())()
				host.keepClock(ctx, l.Term, c.Server.MaxClockErrorPPM)
			})
		})
	}
}

// Ready waits until the server is a member and knows a leader; with [Config.Members], until it is a voter and takes
// writes. If the context ends first, the error says what the server was waiting for.
func (s *Service) Ready(ctx context.Context) error {
	if s.autoJoin != nil {
		return s.autoJoin.wait(ctx)
	}
	_, err := s.cluster.pollStatus(ctx, func(status *server.Status) (bool, error) { return status.Leader.ID != 0, nil })
	if err != nil {
		return fmt.Errorf("service: the server knows no leader: %w", cmp.Or(context.Cause(ctx), server.ErrClosed))
	}
	return nil
}

// Handler returns the HTTP routes of the service, for a program that offers them on an HTTP server of its own, too.
// The handler neither authenticates clients nor checks their Host header. It refuses a body that is not as long as ContentLength
// says, as after FormValue. An [http.ServeMux] in front redirects to another key if a key has "//" that is not percent-encoded.
//
// With [Config.Access] it applies the rules to the client's certificate, which the program's server must have verified.
func (s *Service) Handler() http.Handler { return s.gateway }

// Server returns the cluster member that the service runs, for its status, metrics and reads. It refuses commands, which
// would bypass the service's checks. A program writes through [Service.Apply], package client or [Service.Handler].
func (s *Service) Server() *server.Server { return s.server }

// Cluster returns the service for operators, for use within the program.
func (s *Service) Cluster() api.ClusterServer { return s.cluster }

// Address returns the address at which the service listens for clients.
func (s *Service) Address() string { return s.mux.listener.Addr().String() }

// Wait waits until the server has ended, and returns the cause unless it was closed. Until the
// service is closed, too, it answers clients with reason STOPPED.
func (s *Service) Wait() error { return s.server.Wait() }

// closeTimeout is how long clients have to read their last answers.
const closeTimeout = time.Second

// Close transfers leadership if the server leads, stops the server, answers open requests with reason
// STOPPED or OUTCOME_UNKNOWN, and closes the connections. If the context of any call to Close ends first, the rest is stopped
// at once. Calls of [Config.Query] are cancelled, and always waited for.
//
// With a [Config.Machine] that is not [statemachine.Durable], it first refuses new commands, lets pending ones finish and
// takes a snapshot. That may take half of the context's time, or 5 seconds without a deadline. It warns if the snapshot
// may lack commands, which the next start then applies again.
func (s *Service) Close(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { _ = s.server.Close(ctx) })() // the first call returns the error
	s.closing.Do(func() {
		s.saveCustomMachine(ctx)
		s.cluster.host.saveClock(ctx)
		s.closeErr = s.server.Close(ctx)
		s.cancel()
		if c := s.cluster.config; ctx.Err() == nil && s.closeErr == nil {
			if err := s.cluster.host.saveEvents(c.directory(), c.Events); err != nil {
				s.logger.WarnContext(ctx, "recent changes can't be saved for watchers", "error", err)
			}
		}
		ctx, cancel := context.WithTimeout(ctx, closeTimeout)
		defer cancel()
		stop := context.AfterFunc(ctx, func() {
			s.grpc.Stop()
			_ = s.http.Close()
		})
		defer stop()
		_ = s.http.Shutdown(ctx)
		s.grpc.GracefulStop()
		s.connections.close()
		s.tasks.Wait()
		logqueue.Flush(s.logger)
	})
	return s.closeErr
}
