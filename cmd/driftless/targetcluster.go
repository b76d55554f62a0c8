package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/contexts"
)

// A targetCluster says which cluster a command is for, and how long it may take.
type targetCluster struct {
	Context string        `env:"DRIFTLESS_CONTEXT" placeholder:"NAME" help:"Context of the cluster to use: see 'driftless context list' (the current one)."`
	Proxy   string        `env:"DRIFTLESS_PROXY" placeholder:"URL" help:"HTTP proxy to connect through, or none (that of HTTPS_PROXY, then directly)."`
	Timeout time.Duration `default:"10s" placeholder:"TIME" help:"${timeout} (${default})."`
	JSON    bool          `help:"Print JSON, one object per line."`

	waitForServers bool            // don't fail if no server can be reached yet
	timeoutPerStep bool            // the timeout applies to each step, since the total depends on the amount of data
	endless        bool            // the command runs until it is interrupted, and reports delays itself
	paged          bool            // a pager may hold the command up, which is no delay to report
	progress       func() string   // says how far a slow command is; called concurrently
	timer          *time.Timer     // cancels the command when a step times out
	servers        []serverAddress // if set, these replace the context's servers
	cluster        uint64          // other clusters are refused; 0: any
	newVoter       uint32          // the ID of a server that has to catch up before the command ends; 0: none
	// hasRevision: is set if the command has a revision as an argument, which is valid only in the context's cluster.
	hasRevision bool
}

// withTimeout applies --timeout to a context.
func (t *targetCluster) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	switch {
	case t.Timeout <= 0:
		return context.WithCancel(ctx)
	case !t.timeoutPerStep:
		return context.WithTimeout(ctx, t.Timeout)
	}
	ctx, end := context.WithCancelCause(ctx)
	t.timer = time.AfterFunc(t.Timeout, func() { end(context.DeadlineExceeded) })
	return ctx, func() { end(nil) }
}

// resetTimer restarts the timeout after progress.
func (t *targetCluster) resetTimer() {
	if t.timer != nil {
		t.timer.Reset(t.Timeout)
	}
}

// stopTimer stops the timer until the next step.
func (t *targetCluster) stopTimer() {
	if t.timer != nil {
		t.timer.Stop()
	}
}

// explainError explains the error of a command with a timeout per step.
func (t *targetCluster) explainError(ctx context.Context, err error) string {
	message := messageOf(err)
	if !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return message
	}
	late := fmt.Sprintf("nothing has happened for %v, and a larger --timeout waits longer", t.Timeout)
	if message == context.Canceled.Error() { // the timeout has cancelled it
		return late
	}
	return late + ": " + message
}

// sleep waits, or returns false if the context ends first.
func sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(duration):
		return true
	}
}

// chosenContext returns the command's context. If servers are named, only its certificates apply.
func (t *targetCluster) chosenContext() (*clusterContext, error) {
	var named []string
	for _, one := range t.servers {
		named = append(named, one.address)
	}
	known, err := loadContext(t.Context)
	switch {
	case len(named) > 0 && errors.Is(err, contexts.ErrNoCluster):
		return nil, fmt.Errorf("there is no context: run 'driftless context add NAME %s' first, with --ca and --certificate if the servers use TLS", strings.Join(named, " "))
	case err != nil:
		return nil, withRunningClusters(err, nil)
	case len(named) > 0:
		known.Name, known.Cluster, known.Servers, known.Directory = "", 0, named, ""
	}
	return known, nil
}

// withClient calls a function with a client of the cluster, and converts its error into an exit code.
func (t *targetCluster) withClient(s streams, do func(context.Context, *client.Client, *clusterContext) error) error {
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	known, err := t.chosenContext()
	if err != nil {
		return s.fail(exitUsage, err)
	}
	ctx, end := t.withTimeout(interrupted)
	defer end()
	if !t.waitForServers && !t.usesProxy(known) {
		stop := s.printDelayNotices(func() string { return "connecting to " + strings.Join(known.Servers, ", ") })
		err := known.checkReachable(ctx)
		stop()
		if interrupted.Err() != nil {
			return exitError(exitInterrupted)
		}
		if err != nil {
			return s.fail(exitUsage, withRunningClusters(err, known))
		}
	}
	c, err := t.client(known)
	if err != nil {
		return s.fail(exitUsage, err)
	}
	defer func() { _ = c.Close() }() // no request is in flight
	if remembered := known.Cluster; remembered != 0 {
		if err := known.switchToSuccessor(ctx, s, c, t.hasRevision); err != nil {
			return s.fail(exitRefused, err)
		}
		if known.Cluster != remembered {
			_ = c.Close() // it is for the old cluster alone
			if c, err = t.client(known); err != nil {
				return s.fail(exitUsage, err)
			}
		}
	}
	return t.runRequests(interrupted, s, known, func() error {
		err := do(ctx, c, known)
		if err == nil {
			known.pinCluster(interrupted, c)
		}
		return err
	})
}

// runRequests runs a command's requests and reports their error, with its cause if the cluster is unwell.
func (t *targetCluster) runRequests(interrupted context.Context, s streams, known *clusterContext, do func() error) error {
	stop := t.diagnoseWhileWaiting(s, known)
	err := do()
	cause := stop()
	if err != nil && interrupted.Err() != nil {
		return s.interrupted(err)
	}
	_, reported := errors.AsType[exitError](err)
	if err != nil && known.CA == "" && strings.Contains(messageOf(err), "error reading server preface") { // gRPC has no code for it
		cause = "if the servers use TLS, repeat 'driftless context add' with --ca and --certificate"
	}
	err = s.reportRequestError(err)
	if reported || !errors.Is(err, exitError(exitRefused)) && !errors.Is(err, exitError(exitUnknown)) {
		return err
	}
	for _, line := range append(known.certificateWarnings(), cause) {
		if line != "" {
			fmt.Fprintln(s.err, "driftless: "+line)
		}
	}
	return err
}

// client returns a client of a context's cluster.
func (t *targetCluster) client(known *clusterContext) (*client.Client, error) {
	security, err := known.TLS()
	if err != nil {
		return nil, err
	}
	return client.New(&client.Config{Servers: known.Servers, TLS: security, Proxy: t.proxyFor(known), Cluster: cmp.Or(t.cluster, known.Cluster)})
}

// proxyFor returns [client.Config.Proxy] for a context.
func (t *targetCluster) proxyFor(known *clusterContext) string {
	if known.Directory != "" { // the cluster is on this machine
		return clientconn.NoProxy
	}
	return t.Proxy
}

// usesProxy reports whether connections may go through a proxy, so that a direct one proves nothing.
func (t *targetCluster) usesProxy(known *clusterContext) bool {
	if proxy := t.proxyFor(known); proxy != "" {
		return proxy != clientconn.NoProxy
	}
	return slices.ContainsFunc(known.Servers, func(address string) bool { return clientconn.EnvironmentProxy(address) != nil })
}

// checkReachable returns an error if nothing listens at any of the servers' addresses.
func (c *clusterContext) checkReachable(ctx context.Context) error {
	if c.Directory != "" {
		return awaitLocal(ctx, c.Directory)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reached := make(chan error, len(c.Servers))
	for _, address := range c.Servers {
		go func() {
			connection, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
			if err == nil {
				_ = connection.Close()
			}
			reached <- err
		}()
	}
	var cause error
	for range c.Servers {
		if cause = <-reached; cause == nil {
			return nil
		}
	}
	whose := "these servers"
	if c.Name != "" {
		whose = "the servers of " + c.Name
	}
	return fmt.Errorf("none of %s can be reached: %s (%w)", whose, strings.Join(c.Servers, ", "), cause)
}
