package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/gctuning"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
)

// serveCommand is `driftless serve`.
type serveCommand struct {
	Config     settingsFile `placeholder:"FILE" help:"Settings file (YAML): see 'driftless config example'."`
	WithParent bool         `hidden:"" help:"Exit when standard input is closed, and leave Ctrl-C to the parent process."`
	settings   `embed:""`
}

// Help returns the long description for `driftless serve --help`.
func (serveCommand) Help() string {
	return `Each setting is a flag, an environment variable (--log-level: DRIFTLESS_LOG_LEVEL) and a field
of the settings file (log-level), in this order of precedence. A server with an empty data
directory waits for 'driftless cluster bootstrap', 'restore', 'add' or 'replace', unless --join
names a cluster.

On SIGTERM or Ctrl-C the server transfers leadership and stops; a second signal stops it at once.
SIGHUP reloads nothing: it stops a server that was started in a terminal without nohup;
others ignore it.

Exit codes: 0 stopped, 1 it could not start or continue, 2 invalid settings,
130 stopped at once.`
}

// Validate is called by kong.
func (c *serveCommand) Validate() error { return c.validate() }

// answerTimeout is how long the cluster that a server is to join may take to answer, as for commands.
const answerTimeout = 10 * time.Second

// transferTimeout limits the leadership transfer at shutdown.
const transferTimeout = 5 * time.Second

// errOrphaned: the parent process has ended.
var errOrphaned = errors.New("standard input has ended")

// Run serves until a signal arrives or the server fails.
func (c *serveCommand) Run(s streams) error {
	logger, level := c.logger(s.err)
	for _, warning := range c.settingWarnings() {
		logger.Warn("a setting needs attention", "problem", warning)
	}
	configuration, err := c.configuration(logger)
	if err == nil {
		err = c.certificates.check(time.Now(), unusable)
	}
	if err != nil {
		return s.fail(exitUsage, err)
	}
	signal.Ignore(syscall.SIGPIPE) // the reader of the log may exit before the server
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, c.signals()...)
	defer signal.Stop(signals)
	defer c.handleHangups(signals, logger)()
	defer gctuning.Limit()()
	running, stopAdmin, err := c.startService(configuration, level)
	if err != nil {
		return s.fail(exitFailed, err)
	}
	defer stopAdmin()
	if err := c.checkPeerCertificate(running); err != nil {
		return s.fail(exitUsage, err)
	}
	directory, _ := filepath.Abs(c.Directory) // the server has opened it
	logger.Info("serving", "clients", running.Address(), "peers", running.Server().Address(), "version", toolVersion(), "core", raft.Fingerprint, "directory", directory)
	return c.serve(s, running, configuration, signals)
}

// checkPeerCertificate closes a server whose certificate no peer would accept, unless it is its cluster's only member.
func (c *serveCommand) checkPeerCertificate(running *service.Service) error {
	problem := c.certificates.check(time.Now(), unusableWithPeers)
	if problem == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), transferTimeout)
	defer cancel()
	if status, err := running.Server().Status(ctx); err == nil && len(status.Members) == 1 {
		return nil
	}
	return errors.Join(problem, running.Close(ctx))
}

// serve does a running server's background work, and closes the server after a signal or a failure.
func (c *serveCommand) serve(s streams, running *service.Service, configuration *service.Config, signals <-chan os.Signal) error {
	logger := configuration.Server.Logger
	ctx, end := context.WithCancelCause(context.Background())
	defer end(nil)
	go c.certificates.logProblems(ctx, logger)
	go func() { end(running.Wait()) }()
	go func() {
		if err := c.joinIfNeeded(ctx, running, configuration.ForwardTLS, logger); err != nil {
			end(err)
		}
	}()
	if c.WithParent {
		go func() {
			_, _ = io.Copy(io.Discard, s.in) // however it ends
			end(errOrphaned)
		}()
	}
	timeout := time.Duration(0)
	select {
	case <-ctx.Done():
	case received := <-signals:
		logger.Info("handing over and ending; another signal ends this at once", "signal", received.String())
		timeout = transferTimeout
		go func() {
			<-signals
			os.Exit(exitInterrupted)
		}()
	}
	cause := context.Cause(ctx)
	closing, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := running.Close(closing); err != nil {
		cause = err
	}
	if cause != nil && !errors.Is(cause, errOrphaned) {
		return s.fail(exitFailed, cause)
	}
	logger.Info("ended")
	return nil
}

// signals returns the signals that stop the server. A terminal sends Ctrl-C to all its processes, so a server with a
// parent leaves that one to the parent.
func (c *serveCommand) signals() []os.Signal {
	if c.WithParent {
		signal.Ignore(os.Interrupt)
		return []os.Signal{syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM}
}

// joinIfNeeded joins the cluster of --join. Without that setting, an empty server logs how to create or join one.
func (c *serveCommand) joinIfNeeded(ctx context.Context, running *service.Service, security func() *tls.Config, logger *slog.Logger) error {
	status, err := running.Server().Status(ctx)
	if err != nil {
		return err
	}
	switch at := c.clientAddress(); {
	case c.Join == "" && status.Identity.Cluster == 0:
		logger.Info("this server belongs to no cluster yet, and waits to be told",
			"to found one", "driftless cluster bootstrap 1="+at+" 2=… 3=…", "to join one", "driftless cluster add 4="+at,
			"to restore a backup instead", "driftless cluster restore FILE 1="+at+" 2=… 3=…", "if it has lost its disk", "driftless cluster replace ID="+at)
		return nil
	case c.Wait:
		return c.joinWithRetry(ctx, running, security, logger)
	case c.Join == "" || status.Applied > 0: // it is a member, or was
		return nil
	}
	checked := &api.JoinRequest{}
	if status.Identity.Cluster == 0 {
		asking, cancel := context.WithTimeout(ctx, answerTimeout)
		checked, err = c.checkJoin(asking, security)
		if cancel(); err != nil {
			return err
		}
	}
	return c.join(ctx, running, &api.JoinRequest{Through: c.Join, Cluster: checked.GetCluster()}, logger)
}

// join makes the server a member, through the address and in the cluster of a request.
func (c *serveCommand) join(ctx context.Context, running *service.Service, wanted *api.JoinRequest, logger *slog.Logger) error {
	through := wanted.GetThrough()
	logger.Info("joining", "through", through, "id", c.ID)
	joined, err := running.Cluster().Join(ctx, &api.JoinRequest{Through: through, Cluster: wanted.GetCluster(), Id: c.ID, Learner: c.Learner})
	if err != nil {
		return fmt.Errorf("this server can't join through %s: %w", through, err)
	}
	logger.Info("joined", "cluster", clusterName(joined.GetCluster()), "id", c.ID)
	return nil
}

// joinClient returns a client of the cluster that the server is to join.
func (c *serveCommand) joinClient(security func() *tls.Config) (*client.Client, error) {
	config := &client.Config{Servers: []string{c.Join}, Proxy: clientconn.NoProxy}
	if security != nil {
		config.TLS = security()
	}
	return client.New(config)
}

// checkJoin waits for the cluster, and refuses to replace a member unless --replace is set. It returns the request
// by which the server joins that cluster, and no other.
func (c *serveCommand) checkJoin(ctx context.Context, security func() *tls.Config) (*api.JoinRequest, error) {
	asking, err := c.joinClient(security)
	if err != nil {
		return nil, err
	}
	defer asking.Close() //nolint:errcheck // no request is in flight
	if _, err := awaitStatus(ctx, asking, c.Join); err != nil {
		return nil, fmt.Errorf("the server at %s does not answer: %s", c.Join, messageOf(err))
	}
	return leaderToJoin(ctx, asking, &clusterContext{contexts.Context{Servers: []string{c.Join}}}, serverAddress{c.ID, c.clientAddress()}, c.Replace)
}
