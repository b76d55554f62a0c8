// Package serve is `driftless serve` and `driftless config`: a server's settings, and its life as a process.
package serve

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/logging"
	"github.com/driftless-raft/driftless/internal/platform/gctuning"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
)

// Command is `driftless serve`.
type Command struct {
	Config     settingsFile `placeholder:"FILE" help:"Configuration file (YAML). See 'driftless config example'."`
	WithParent bool         `hidden:"" help:"Exit when standard input is closed, and leave Ctrl-C to the parent process."`
	Settings   `embed:""`
}

// Help returns the long description for `driftless serve --help`.
func (Command) Help() string {
	return `You can give each setting as a flag (--log-level), as an environment variable (DRIFTLESS_LOG_LEVEL) or
in the configuration file (log-level), in that order of precedence. Unless --join is set, a server with
an empty data directory waits for 'driftless cluster bootstrap', 'restore', 'add' or 'replace'.

On SIGTERM or Ctrl-C, the server transfers leadership and shuts down gracefully. A second signal stops
it immediately. SIGHUP does not reload the configuration: it stops a server that was started in a
terminal without nohup, and is otherwise ignored.

Exit codes: 0 stopped, 1 the server could not start or continue, 2 invalid settings,
130 stopped immediately.`
}

// Validate is called by kong.
func (c *Command) Validate() error { return c.validate() }

// transferTimeout limits the leadership transfer at shutdown.
const transferTimeout = 5 * time.Second

// errOrphaned: the parent process has ended.
var errOrphaned = errors.New("standard input has ended")

// Run serves until a signal arrives or the server fails.
func (c *Command) Run(s cli.Streams) error {
	logger, level := c.logger(s.ErrFile())
	logger = logging.Queued(logger)
	defer logging.Flush(logger)
	configuration, err := c.configuration(logger)
	early := problems.New(logger) // Problems in this list are logged even if the server does not start.
	if err == nil {
		c.review(false).report(early)
		err = c.certificates.Check(time.Now(), certificates.Unusable)
	}
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	signal.Ignore(syscall.SIGPIPE) // the reader of the log may exit before the server
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, c.signals()...)
	defer signal.Stop(signals)
	defer c.handleHangups(signals, logger)()
	defer gctuning.Limit()()
	running, stopAdmin, err := c.startService(configuration, level)
	if err != nil {
		return s.Fail(cli.ExitFailed, err)
	}
	defer stopAdmin()
	c.rememberRules()
	problemsOf(running).Adopt(early)
	if err := c.checkPeerCertificate(running); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	directory, _ := filepath.Abs(c.Directory) // the server has opened it
	logger.Info("serving", "clients", running.Address(), "peers", running.Server().Address(), "version", cli.Version(), "core", raft.Fingerprint, "directory", directory)
	return c.serve(s, running, configuration, signals)
}

func problemsOf(s *service.Service) *problems.List { return hosting.ServerOf(s.Server()).Problems() }

// checkPeerCertificate closes a server whose certificate no peer would accept, unless the server is its cluster's only
// member or may become the only member.
func (c *Command) checkPeerCertificate(running *service.Service) error {
	problem := c.certificates.Check(time.Now(), certificates.UnusableWithPeers)
	if problem == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), transferTimeout)
	defer cancel()
	status, err := running.Server().Status(ctx)
	if err == nil && (len(status.Members) == 1 || len(status.Members) == 0 && len(c.Join) == 0) {
		return nil
	}
	return errors.Join(problem, running.Close(ctx))
}

// serve does a running server's background work, and closes the server after a signal or a failure.
func (c *Command) serve(s cli.Streams, running *service.Service, configuration *service.Config, signals <-chan os.Signal) error {
	logger := configuration.Server.Logger
	ctx, end := context.WithCancelCause(context.Background())
	defer end(nil)
	go c.certificates.ReportProblems(ctx, problemsOf(running))
	go c.keepReviewing(ctx, running)
	go func() { end(running.Wait()) }()
	go func() {
		if err := c.join(ctx, running, configuration); err != nil {
			end(err)
		}
	}()
	if c.WithParent {
		go func() {
			_, _ = io.Copy(io.Discard, s.In) // An error counts as the end of the input too.
			end(errOrphaned)
		}()
	}
	timeout := time.Duration(0)
	select {
	case <-ctx.Done():
	case received := <-signals:
		logger.Info("shutting down gracefully; a second signal exits at once", "signal", received.String())
		timeout = transferTimeout
		go func() {
			<-signals
			os.Exit(cli.ExitInterrupted)
		}()
	}
	cause := context.Cause(ctx)
	closing, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := running.Close(closing); err != nil {
		cause = err
	}
	if cause != nil && !errors.Is(cause, errOrphaned) {
		return s.Fail(cli.ExitFailed, cause)
	}
	logger.Info("ended")
	return nil
}

// signals returns the signals that stop the server. A terminal sends Ctrl-C to all its processes, so a server with a
// parent ignores Ctrl-C and lets the parent handle it.
func (c *Command) signals() []os.Signal {
	if c.WithParent {
		signal.Ignore(os.Interrupt)
		return []os.Signal{syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM}
}
