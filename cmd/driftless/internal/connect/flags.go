// Package connect leads a command to its cluster: it has the common flags, the contexts, and `driftless context`.
//
// A context is pinned to the cluster that it is first used with, and the servers of any other cluster refuse its requests.
// Only a command that creates a cluster at the context's addresses moves the pin.
package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/progress/meter"
)

// Flags say which cluster a command is for, and how long it may take.
type Flags struct {
	Context string        `env:"DRIFTLESS_CONTEXT" placeholder:"NAME" help:"Context to use (default: the current context). See 'driftless context list'."`
	Proxy   string        `env:"DRIFTLESS_PROXY" placeholder:"URL" help:"HTTP proxy to connect through, or 'none' (default: HTTPS_PROXY, unless NO_PROXY lists the server)."`
	Timeout time.Duration `default:"10s" placeholder:"TIME" help:"${timeout} (default: ${default})."`
	JSON    bool          `help:"Print JSON, one object per line."`

	Needs  `kong:"-"`
	steps  *operator.StepTimeout // cancels the command when a step times out
	report func(meter.Step)      // is told the steps of a procedure, unless it is nil
}

// Needs are options that a command sets itself before it connects, as opposed to the flags that the user gives.
type Needs struct {
	WaitForServers bool              // don't fail if no server can be reached yet
	TimeoutPerStep bool              // the timeout applies to each step, since the total depends on the amount of data
	Endless        bool              // the command runs until it is interrupted, and reports delays itself
	Paged          bool              // a pager may hold the command up, which is no delay to report
	NamedServers   []operator.Server // if set, these replace the context's servers
	LeavesContext  bool              // the command creates a cluster of NamedServers, and a context if needed
	OnlyCluster    uint64            // other clusters are refused; 0: any
	NewVoter       uint32            // the ID of a server that has to catch up before the command ends; 0: none
	// Progress says how far a slow command is. It is called concurrently, with a status that is empty at first.
	Progress func(*clusterview.Status) meter.Step
	// Interrupted is cancelled by Ctrl-C. A command that connects twice sets it, so that no signal is lost between the
	// connections.
	Interrupted context.Context
}

// ShowSteps makes the command show the progress that its procedure reports, and the text first until then.
func (t *Flags) ShowSteps(first string) {
	var latest atomic.Pointer[meter.Step]
	latest.Store(&meter.Step{Text: first})
	t.report = func(step meter.Step) { latest.Store(&step) }
	t.Progress = func(*clusterview.Status) meter.Step { return *latest.Load() }
}

// withTimeout applies --timeout to a context.
func (t *Flags) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	switch {
	case t.Timeout <= 0:
		return context.WithCancel(ctx)
	case !t.TimeoutPerStep:
		return context.WithTimeout(ctx, t.Timeout)
	}
	ctx, steps, end := operator.WithStepTimeout(ctx, t.Timeout)
	t.steps = steps
	return ctx, end
}

// Working calls do, which may take any time. If the command's timeout applies to each step, the timeout is suspended
// during the call and restarts afterwards.
func (t *Flags) Working(do func() error) error { return t.steps.Without(do) }

// chosenContext returns the command's context. If the command names servers, only the context's certificates apply.
func (t *Flags) chosenContext() (*Context, error) {
	var named []string
	for _, one := range t.NamedServers {
		named = append(named, one.Address)
	}
	known, err := LoadContext(t.Context)
	switch {
	case len(named) > 0 && errors.Is(err, contexts.ErrNoCluster) && t.LeavesContext:
		known = &Context{contexts.Context{Servers: named}}
	case len(named) > 0 && errors.Is(err, contexts.ErrNoCluster):
		return nil, fmt.Errorf("there is no context: run 'driftless context add NAME %s' first, with --ca and --certificate if the servers use TLS", strings.Join(named, " "))
	case err != nil:
		return nil, WithRunningClusters(err, nil)
	case len(named) > 0:
		known.Name, known.Cluster, known.Servers, known.Directory = "", 0, named, ""
	}
	return known, nil
}

// WithClient calls a function with a client of the cluster, and converts its error into an exit code.
func (t *Flags) WithClient(s cli.Streams, do func(context.Context, *client.Client, *Context) error) error {
	if _, isSet := os.LookupEnv("DRIFTLESS_PROXY"); isSet && t.Proxy == "" {
		return s.Fail(cli.ExitUsage, errors.New("DRIFTLESS_PROXY is empty: set it to a URL or to 'none', or unset it"))
	}
	interrupted, stop := s.NotifyContext(cmp.Or(t.Interrupted, context.Background()), os.Interrupt)
	defer stop()
	known, err := t.chosenContext()
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	ctx, end := t.withTimeout(interrupted)
	defer end()
	if !t.WaitForServers && !t.usesProxy(known) {
		stop := s.PrintDelayNotices(func() string { return "connecting to " + strings.Join(known.Servers, ", ") })
		err := known.checkReachable(ctx)
		// A script may have started the servers of a new cluster a moment ago.
		for tries := 15; err != nil && len(t.NamedServers) > 0 && tries > 0 && environment.Sleep(ctx, 100*time.Millisecond); tries-- {
			err = known.checkReachable(ctx)
		}
		stop()
		if interrupted.Err() != nil {
			return cli.ExitError(cli.ExitInterrupted)
		}
		if err != nil {
			return s.Fail(cli.ExitUsage, WithRunningClusters(err, known))
		}
	}
	c, err := t.client(known)
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	defer func() { _ = c.Close() }() // no request is in flight
	known.connectToFastest(ctx, c)
	return t.runRequests(interrupted, s, c, known, func() error {
		err := operator.UntilBootstrapped(ctx, func() error { return do(ctx, c, known) })
		if err == nil {
			known.PinCluster(interrupted, c)
		}
		return err
	})
}

// runRequests runs a command's requests and reports their error, with its cause if the cluster is unwell.
func (t *Flags) runRequests(interrupted context.Context, s cli.Streams, c *client.Client, known *Context, do func() error) error {
	stop := t.diagnoseWhileWaiting(s, known)
	err := do()
	cause := stop()
	if err != nil && interrupted.Err() != nil {
		return s.Interrupted(err)
	}
	_, reported := errors.AsType[cli.ExitError](err)
	// gRPC has no status code for a plaintext connection to a TLS server, so match the message.
	if err != nil && known.CA == "" && strings.Contains(operator.MessageOf(err), "error reading server preface") {
		cause = "if the servers use TLS, repeat 'driftless context add' with --ca and --certificate"
	}
	cause = cmp.Or(operator.HandshakeProblem(err), cause)
	if timeout := leaderlessTimeout(err); timeout != nil && !reported {
		timeout.Message = cmp.Or(cause, "no leader accepted it; see 'driftless cluster status'")
		err, cause = timeout, ""
	}
	err = s.ReportRequestError(err)
	if reported || !errors.Is(err, cli.ExitError(cli.ExitRefused)) && !errors.Is(err, cli.ExitError(cli.ExitUnknown)) {
		return err
	}
	for _, line := range append(known.CertificateWarnings(), cmp.Or(known.describeReplacement(interrupted, c), cause)) {
		if line != "" {
			fmt.Fprintln(s.Err, "driftless: "+line)
		}
	}
	return err
}

// leaderlessTimeout returns a copy of the error if a request timed out without effect, and the last server said only that
// it is not the leader. That response is a symptom, so the command prints the cause instead. Other errors give nil.
func leaderlessTimeout(err error) *client.Error {
	refused, is := errors.AsType[*client.Error](err)
	if !is || operator.MayHaveHappened(err) || !errors.Is(refused, context.DeadlineExceeded) ||
		!strings.HasPrefix(refused.Message, "refused: not the leader") {
		return nil
	}
	timeout := *refused
	return &timeout
}

// WithSession is like [Flags.WithClient], but for a procedure of package operator.
func (t *Flags) WithSession(s cli.Streams, do func(context.Context, *operator.Session) error) error {
	return t.WithClient(s, func(ctx context.Context, c *client.Client, known *Context) error {
		target, err := t.TargetOf(known)
		if err != nil {
			return err
		}
		return do(ctx, &operator.Session{
			Target: target, Client: c, Previous: t.previous(), Steps: t.steps, Progress: t.report,
			Warn: func(text string) { fmt.Fprintln(s.Err, "driftless: "+text) },
			Created: func(ctx context.Context, cluster uint64) {
				t.PinCreatedCluster(ctx, c, cluster)
				if t.LeavesContext {
					t.leaveContext(ctx, s, c, known, cluster)
				}
			},
		})
	})
}

// previous returns the cluster that the context itself points to, regardless of the servers that the command names. It
// returns nil if the context or its certificates can't be loaded.
func (t *Flags) previous() *operator.Target {
	known, err := LoadContext(t.Context)
	if err != nil {
		return nil
	}
	target, err := t.TargetOf(known)
	if err != nil {
		return nil
	}
	return &target
}

// TargetOf returns a context's cluster, with its certificates loaded.
func (t *Flags) TargetOf(known *Context) (operator.Target, error) {
	security, err := known.TLS()
	return operator.Target{
		Name: known.Name, Servers: known.Servers, Cluster: cmp.Or(t.OnlyCluster, known.Cluster),
		TLS: security, Proxy: t.proxyFor(known), Environment: environment.Environment{Dialer: dial},
	}, err
}

// client returns a client of a context's cluster.
func (t *Flags) client(known *Context) (*client.Client, error) {
	target, err := t.TargetOf(known)
	if err != nil {
		return nil, err
	}
	return target.NewClient()
}

// proxyFor returns [client.Config.Proxy] for a context.
func (t *Flags) proxyFor(known *Context) string {
	if known.Directory != "" { // the cluster is on this machine
		return clientconn.NoProxy
	}
	return t.Proxy
}

// usesProxy reports whether connections may go through a proxy, in which case a failed direct connection proves
// nothing.
func (t *Flags) usesProxy(known *Context) bool {
	if proxy := t.proxyFor(known); proxy != "" {
		return proxy != clientconn.NoProxy
	}
	return slices.ContainsFunc(known.Servers, func(address string) bool { return clientconn.EnvironmentProxy(address) != nil })
}

// checkReachable returns an error if nothing listens at any of the servers' addresses.
func (c *Context) checkReachable(ctx context.Context) error {
	if c.Directory != "" {
		return localstate.Await(ctx, c.Directory)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reached, begun := make(chan error, len(c.Servers)), time.Now()
	for _, address := range c.Servers {
		go func() {
			connection, err := dial(ctx, address)
			if err == nil {
				_ = connection.Close()
			}
			reached <- err
		}()
	}
	var cause error
	for range c.Servers {
		cause = <-reached
		if cause == nil {
			// Name lookups are slow. Give the other lookups a moment to finish, so that slowLookups caches them too.
			if time.Since(begun) > slowDial {
				environment.Sleep(ctx, 100*time.Millisecond)
			}
			return nil
		}
	}
	whose := "these servers"
	if c.Name != "" {
		whose = "the servers of " + c.Name
	}
	return fmt.Errorf("none of %s can be reached: %s (%w)", whose, strings.Join(c.Servers, ", "), cause)
}
