package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/logqueue"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/bulk"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/service/internal/guard"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/httpapi"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/service/internal/members"
	"github.com/driftless-raft/driftless/service/internal/port"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/service/internal/store"
)

// A Service is a server that serves clients. Its methods may be called by any goroutine.
type Service struct {
	config  *Config
	logger  *slog.Logger
	server  *server.Server
	machine hosted.Machine

	// parts.go connects these.
	requests    *requests.Handler
	store       *store.Store // nil for a custom machine
	restorer    *keyrestore.Restorer
	bulk        *bulk.Streams
	guard       *guard.Guard
	connections *forwarding.Connections
	members     *members.Manager
	forwarder   *forwarding.Forwarder
	gateway     *httpapi.Gateway
	mux         *port.Mux
	failures    failures.Counter

	cluster api.ClusterServer
	grpc    *grpc.Server
	http    *http.Server

	sessions ownSessions
	cancel   context.CancelFunc // ends the tasks
	tasks    sync.WaitGroup
	closing  sync.Once
	closeErr error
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
	if c.Listener == nil {
		c.Address = cmp.Or(c.Address, "127.0.0.1:0")
		listener, err := environment.Of(&c.Server).Listen(c.Address)
		if err != nil {
			return nil, fmt.Errorf("service: can't listen for clients: %w", err)
		}
		c.Listener = listener
	}
	c.setDefaults()
	s := &Service{config: &c, logger: c.Server.Logger}
	s.sessions.inUse = make(chan struct{}, ownSessionsMax)
	if err := s.start(); err != nil {
		return nil, errors.Join(err, c.Listener.Close())
	}
	return s, nil
}

// Ready waits until the server is a member and knows a leader; with [Config.Members], until it is a voter and takes
// writes. In a new cluster with a custom state machine, it also waits until a quorum holds the same initial state.
// If the context ends first, the error says what the server was waiting for.
func (s *Service) Ready(ctx context.Context) error {
	return s.members.Ready(ctx)
}

// Handler returns the HTTP routes of the service, for a program that offers them on an HTTP server of its own, too.
// The handler neither authenticates clients nor checks their Host header. It refuses a body that is not as long as
// ContentLength says, as after FormValue. An [http.ServeMux] in front redirects to another key if a key has "//" that
// is not percent-encoded.
//
// With [Config.Access] it applies the rules to the client's certificate, which the program's server must have verified.
func (s *Service) Handler() http.Handler { return s.gateway }

// Server returns the cluster member that the service runs, for its status, metrics and reads. It refuses commands, which
// would bypass the service's checks. A program writes through [Service.Apply], package client or [Service.Handler].
func (s *Service) Server() *server.Server { return s.server }

// Cluster returns the service for operators, for use within the program. Its calls are not forwarded: a call that
// was refused without effect because this server does not lead returns an error that matches [server.ErrNotLeader].
func (s *Service) Cluster() api.ClusterServer { return s.cluster }

// Address returns the address at which the service listens for clients.
func (s *Service) Address() string { return s.mux.Address().String() }

// Wait waits until the server has ended, and returns the cause unless it was closed. Until the
// service is closed, too, it answers clients with reason STOPPED.
func (s *Service) Wait() error { return s.server.Wait() }

// Close transfers leadership if the server leads, stops the server, answers open requests with reason STOPPED or
// OUTCOME_UNKNOWN, and closes the connections. If the context of any call to Close ends first, the rest is stopped at
// once. Calls of [Config.Query] are cancelled, and always waited for.
//
// With a [Config.Machine] that is not [statemachine.Durable], it first refuses new commands, lets pending ones finish and
// takes a snapshot. That may take half of the context's time, or 5 seconds without a deadline. It warns if the snapshot
// may lack commands, which the next start then applies again.
//
// A callback of this service, such as the state machine's Apply or Config.Query, can't wait for itself. There Close
// starts the shutdown and returns an error at once. Call Close again from another goroutine to wait for the end.
func (s *Service) Close(ctx context.Context) error {
	if hosting.ServerOf(s.server).Callbacks().HasCaller() || s.requests.IsInQuery() {
		return hosting.CloseInBackground(ctx, s.Close)
	}
	defer context.AfterFunc(ctx, func() { _ = s.server.Close(ctx) })() // the first call returns the error
	s.closing.Do(func() {
		s.saveCustomMachine(ctx)
		if s.store != nil {
			s.store.SaveClock(ctx)
		}
		s.closeErr = s.server.Close(ctx)
		s.cancel()
		if s.store != nil && ctx.Err() == nil && s.closeErr == nil {
			if err := s.store.SaveEvents(s.config.directory(), s.config.Events); err != nil {
				s.logger.WarnContext(ctx, "recent changes can't be saved for watchers", "error", err)
			}
		}
		ctx, cancel := context.WithTimeout(ctx, port.CloseTimeout)
		defer cancel()
		stop := context.AfterFunc(ctx, func() {
			s.grpc.Stop()
			_ = s.http.Close()
		})
		defer stop()
		_ = s.http.Shutdown(ctx)
		s.grpc.GracefulStop()
		s.connections.Close()
		s.tasks.Wait()
		logqueue.Flush(s.logger)
	})
	return s.closeErr
}
