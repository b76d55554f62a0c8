package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/logqueue"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/ratelog"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Server is one member of a cluster, or about to become one. Its methods may be called
// by any goroutine.
type Server struct {
	serviceHandle

	config   Config
	listener net.Listener
	events   *eventQueue
	loop     *mainLoop
	warnings ratelog.Logger
	slowAt   atomic.Int64 // the second in which a slow command was last logged

	cancel  context.CancelFunc
	closing sync.Once
	tasks   sync.WaitGroup // all goroutines but the main loop
	ended   chan struct{}  // closed when all of them have ended
	cause   error          // why the server has ended; set before ended is closed
}

// New starts a server with the data in its directory. The machine belongs to the server from then on. Unless it is
// [statemachine.Durable], it must be in its first state, because the log may be applied to it again. That need not be
// empty: it is replicated, and one state among those who call [Server.Bootstrap] becomes the cluster's. A
// [statemachine.Digester] that is still as the directory's last server in this process has left it is refused, unless a
// snapshot replaces its state.
//
// Every later version of the program must apply the log's commands in the same way: see [statemachine.Versioned].
func New(config *Config, machine statemachine.Machine) (*Server, error) {
	s := &Server{config: *config, listener: config.Listener, events: newEventQueue(), ended: make(chan struct{})}
	s.serviceHandle = hosting.HandleOf(ownedServer{s})
	if err := s.open(hosting.Describe(machine)); err != nil {
		if s.listener != nil {
			err = errors.Join(err, s.listener.Close())
		}
		if errors.Is(err, fs.ErrPermission) && errors.As(err, new(*fs.PathError)) {
			err = fmt.Errorf("%w: %s and its files must belong to the user who runs the server", err, config.Directory)
		}
		return nil, err
	}
	return s, nil
}

// open opens the directory, and starts the server.
func (s *Server) open(hosted *hosting.Descriptor) error {
	s.config.host.headerBytes = hosted.HeaderBytes
	if err := s.config.setDefaultsAndCheck(); err != nil {
		return err
	}
	s.config.Logger = logqueue.Wrap(s.config.Logger)
	s.config.problems = problems.New(s.config.Logger)
	warnings, err := hosted.Check()
	if err != nil {
		return fmt.Errorf("server: %w", err)
	}
	s.config.problems.LoggingTo(s.config.visibleLogger()).ReplaceTexts(problems.Setting, warnings)
	directory, err := datadir.Open(environment.Of(&s.config), s.config.Directory)
	if err != nil {
		return err
	}
	s.config.warnOfPlatform()
	s.loop = newMainLoop(&s.config, directory, hosted, &s.warnings)
	s.loop.acceptor.Tasks, s.loop.acceptor.Deliver, s.loop.acceptor.Dialled = &s.tasks, s.events.pushArrival, s.doubtLink
	s.loop.transport.comparePeerRecord, s.loop.transport.checkPeerRecord = s.comparePeerRecord, s.checkPeerRecord
	if err := s.start(hosted); err != nil {
		s.loop.failed = err
		return errors.Join(err, s.loop.close())
	}
	return nil
}

// visibleLogger returns the logger for warnings that must be seen even if the application has configured no logger.
func (c *Config) visibleLogger() *slog.Logger {
	if !c.Logger.Enabled(context.Background(), slog.LevelError) {
		return slog.Default()
	}
	return c.Logger
}

// start opens the log and the listener, and starts the goroutines.
func (s *Server) start(hosted *hosting.Descriptor) error {
	if err := s.loop.open(hosted); err != nil {
		return err
	}
	if err := s.loop.applier.CheckFirstState(s.loop.directory, &s.loop.stored); err != nil {
		return err
	}
	if err := s.listen(); err != nil {
		return err
	}
	s.loop.first.measure()
	var ctx context.Context
	ctx, s.cancel = context.WithCancel(context.Background())
	s.loop.background = backgroundTasks{context: ctx, tasks: &s.tasks, events: s.events}
	if err := s.loop.start(false); err != nil {
		s.cancel()
		s.tasks.Wait()
		return err
	}
	s.tasks.Go(func() { s.loop.acceptor.Accept(ctx, s.listener) })
	go s.run(ctx)
	return nil
}

// listen opens the listener, if Config has none, and determines the address that peers are told.
func (s *Server) listen() error {
	if s.listener == nil {
		listener, err := environment.Of(&s.config).Listen(s.config.Address)
		if err != nil {
			return fmt.Errorf("server: can't listen for peers: %w", err)
		}
		s.listener = listener
	}
	if s.config.Advertise == "" {
		s.config.Advertise = s.listener.Addr().String()
		if at, err := netip.ParseAddrPort(s.config.Advertise); err == nil && at.Addr().IsUnspecified() {
			return &ConfigError{"Advertise", `""`, "the address at which peers reach this server, since Address listens on all interfaces"}
		}
	}
	return nil
}

// Address returns the address at which the server listens for peers.
func (s *Server) Address() string { return s.listener.Addr().String() }

// run runs the main loop, and ends all other goroutines after it.
func (s *Server) run(ctx context.Context) {
	defer s.loop.background.callbacks.Enter()()
	cause := s.loop.run(ctx)
	s.events.close()
	s.loop.progress.term.set(0)
	if s.loop.running && s.loop.log.Cause() != nil { // Its own recorder may be unable to write down why it ends.
		s.loop.transport.sendPeerInfo()
		time.Sleep(min(s.config.Heartbeat, 100*time.Millisecond))
	}
	if errors.Is(cause, ErrDiverged) || s.loop.first.err != nil {
		time.Sleep(s.config.Heartbeat) // the links still have to tell the peers of this server's data
	}
	s.cancel()
	err := s.listener.Close()
	s.tasks.Wait()
	s.loop.applier.EndNeeds()
	if cause == nil {
		cause = s.loop.applier.Commit()
	}
	s.loop.applier.RememberLastState(s.loop.directory)
	s.cause = errors.Join(cause, err, s.loop.close())
	logqueue.Flush(s.config.Logger)
	close(s.ended)
}

// Wait waits until the server has ended. It returns nil after [Server.Close], or else the reason,
// such as a disk that failed, or peers that contradict what is stored here.
func (s *Server) Wait() error {
	<-s.ended
	return s.cause
}

// Close transfers leadership, if the server leads, and ends the server. When the context ends
// before the transfer has succeeded, or the context of another call of Close does, the server ends without it. If the
// state machine is restoring a snapshot then, its stream ends with an error, and the next start restores it again.
//
// Close waits for the state machine even after the context has ended, so that the caller may close its database next.
// A callback of this server, such as Apply, can't wait for itself. There Close starts the shutdown and returns an
// error at once, and the server may apply further commands until [Server.Wait] returns.
func (s *Server) Close(ctx context.Context) error {
	if s.loop.background.callbacks.HasCaller() {
		return hosting.CloseInBackground(ctx, s.Close)
	}
	defer context.AfterFunc(ctx, func() {
		s.cancel()
		s.loop.applier.Abandon()
	})()
	s.closing.Do(func() {
		s.transferAway(ctx)
		s.cancel()
	})
	return s.Wait()
}

// transferAway returns when another server leads. The core gives a transfer up after an election timeout; only then is
// the next one started.
func (s *Server) transferAway(ctx context.Context) {
	for next := time.Now(); ctx.Err() == nil; {
		status, err := s.Status(ctx)
		if err != nil || status.Role != raft.Leader {
			return
		}
		target := status.TransferTarget()
		if target == (raft.Member{}) {
			return
		}
		if now := time.Now(); !now.Before(next) {
			_ = s.Transfer(ctx, target) // it may be refused now, and not later
			next = now.Add(s.config.ElectionTimeout + s.config.Heartbeat)
		}
		select {
		case <-ctx.Done():
		case <-s.ended:
		case <-time.After(s.config.Heartbeat / 8):
		}
	}
}
