// Package locked is `driftless lock`, which runs a command while it holds a lock.
//
// The command and all its descendants are a job. A [policy] decides which of them gets which signal, and [supervise]
// carries that out. On Linux it does so in a second process, a subreaper that no descendant can escape from:
//
//	holder               waits for the lock, renews it, and reports deadlines and signals
//	└─ supervisor        stops the job at the deadline, also if the holder is paused or dead
//	   ├─ first process  gives the job its exit code
//	   └─ orphans
//
// The lock is released only after the whole job has ended, unless the user asks otherwise. If the supervisor dies, the
// holder inherits the job and stops it. Other systems have no supervisor: README.md says what they lack.
package locked

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/kvjson"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// Command is `driftless lock`.
type Command struct {
	Name    string        `arg:"" help:"Key to use as the lock."`
	Command []string      `arg:"" allowempty:"" help:"The command and its arguments, after --."`
	TTL     time.Duration `default:"10s" placeholder:"TIME" help:"Time to live (TTL): how long the lock stays held after its holder dies (default: ${default})."`
	Value   *string       `help:"Value to store in the key, such as the holder's address (default: the host name and process ID)."`
	NoWait  bool          `help:"Exit with code 1 instead of waiting if the lock is already held."`
	Timeout time.Duration `placeholder:"TIME" help:"Time to wait for the lock (default: no limit)."`
	Context string        `env:"DRIFTLESS_CONTEXT" placeholder:"NAME" help:"Context to use (default: the current context). See 'driftless context list'."`
	Proxy   string        `env:"DRIFTLESS_PROXY" placeholder:"URL" help:"HTTP proxy to connect through, or 'none' (default: HTTPS_PROXY, unless NO_PROXY lists the server)."`

	KeepDaemons bool `help:"When the command exits on its own, leave its background processes running without the lock."`
}

// Help returns the long description for `driftless lock --help`.
func (Command) Help() string {
	return `The command receives the fencing token in DRIFTLESS_LOCK_TOKEN. 'driftless lock' forwards signals to the
command and returns its exit code. If the lock is lost, the command receives SIGTERM, followed by SIGKILL
after a fifth of the TTL, and the exit code is 5.

On Linux, the command's descendants are also stopped before the lock is released. Any that outlive the
command are reported; pass --keep-daemons to leave them running. SIGTERM, SIGINT and SIGQUIT go to all of
these processes, whereas SIGHUP, SIGUSR1 and SIGUSR2 go only to the command, so that you can tell a server
to reload. A job suspended with Ctrl-Z does not renew its lock. See docs/program/locks.md.

If the wait for the lock ends, the command does not run. The exit code is then 1 for --no-wait, 4 for
--timeout, 128 plus the number of a signal, or 5 if the cluster may still have granted the lock.

A paused command can't be stopped in time, so make its writes conditional on the token:

  driftless kv transact --if NAME=$DRIFTLESS_LOCK_TOKEN --put KEY=VALUE`
}

// Validate is called by kong.
func (l *Command) Validate() error {
	_, err := kvjson.ParseTTL(l.TTL.String())
	return err
}

// An ending is how this process ends. Any message has been printed already.
type ending struct {
	err    error          // err carries the exit code.
	signal syscall.Signal // If signal is set, the process kills itself with that signal instead of exiting.
}

// Run waits for the lock, and runs the command.
func (l *Command) Run(s cli.Streams) error {
	if _, err := exec.LookPath(l.Command[0]); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	var end ending
	which := connect.Flags{Context: l.Context, Proxy: l.Proxy, Timeout: l.timeout(), Needs: connect.Needs{Endless: true}}
	err := which.WithClient(s, func(ctx context.Context, c *client.Client, known *connect.Context) (err error) {
		end, err = l.lockAndRun(ctx, s, c, known.Name)
		return err
	})
	if end.err == nil && errors.Is(err, cli.ExitError(cli.ExitInterrupted)) {
		end.signal = syscall.SIGINT
	}
	// After Ctrl-C, bash ends a script only if its command has died of SIGINT. Callers without a terminal are promised
	// the exit code 130 instead.
	if end.signal != 0 && (end.signal != syscall.SIGINT || hasTerminal()) {
		raise(end.signal)
	}
	return cmp.Or(end.err, err)
}

// lockAndRun acquires the lock and runs the job. It returns an error if it did not get as far as the job. If it returns
// both an ending and an error, the ending takes precedence.
func (l *Command) lockAndRun(ctx context.Context, s cli.Streams, c *client.Client, contextName string) (ending, error) {
	// The wait for the lock and the job share this channel, so that no signal is lost between the two.
	signals := make(chan os.Signal, signalsMax)
	notify(signals, endWaiting...)
	defer signal.Stop(signals)
	lock, received, err := l.acquire(ctx, s, c, signals)
	switch {
	case received != 0, errors.Is(err, context.DeadlineExceeded):
		if err == nil {
			l.release(ctx, s, lock)
		}
		end := l.giveUp(s, c, received, err)
		return end, end.err
	case errors.Is(err, client.ErrLocked):
		return ending{}, s.Fail(cli.ExitFailed, fmt.Errorf("the lock %q is held by another client: omit --no-wait to wait for it", l.Name))
	case err != nil:
		return ending{}, err
	}
	defer l.release(ctx, s, lock)
	notify(signals, forwarded...)
	h := holder{lock: lock, share: l.TTL / ttlShares}
	j := job{
		Arguments: l.Command, Environment: l.jobEnvironment(s, lock, contextName),
		AtTerminal: hasTerminal(), KeepsDaemons: l.KeepDaemons,
	}
	r := h.run(j, s, signals)
	return reportResult(s, r, lock.Context().Err() == nil), nil
}

// jobEnvironment returns the job's environment, which holds the fencing token and directs the job's own driftless
// commands to the lock's cluster. It adds no DRIFTLESS_CONTEXT if the commands reach that cluster by default, because
// the variable would override a 'driftless context use' in the job.
func (l *Command) jobEnvironment(s cli.Streams, lock *client.Lock, contextName string) []string {
	variables := append(os.Environ(), fmt.Sprint("DRIFTLESS_LOCK_TOKEN=", lock.Token()))
	current, _ := contexts.Current() // If the current context can't be read, the lock's context is set explicitly.
	current = cmp.Or(os.Getenv("DRIFTLESS_CONTEXT"), current)
	if current != contextName && current != "" {
		fmt.Fprintf(s.Err, "driftless: the job's driftless commands use the lock's context %q, and not the current one, %q\n",
			contextName, current)
	}
	if l.Context != "" || current != contextName {
		variables = append(variables, "DRIFTLESS_CONTEXT="+contextName)
	}
	if l.Proxy != "" {
		variables = append(variables, "DRIFTLESS_PROXY="+l.Proxy)
	}
	return variables
}

func (l *Command) release(ctx context.Context, s cli.Streams, lock *client.Lock) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(l.TTL, 10*time.Second))
	defer cancel()
	if err := lock.Unlock(ctx); err != nil {
		fmt.Fprintf(s.Err, "driftless: the lock was not released, and will expire: %s\n", operator.MessageOf(err))
	}
}

func reportResult(s cli.Streams, r result, isHeld bool) ending {
	switch {
	case r.StartError != "":
		return ending{err: s.Fail(cli.ExitUsage, errors.New(r.StartError))}
	case r.GivenUpBy != 0:
		code := cli.ExitError(128 + r.GivenUpBy)
		if r.Lost || r.SupervisorDied {
			code = cli.ExitUnknown
		}
		return ending{err: s.Fail(code, errors.New("gave up the lock, although a process of the job still runs"))}
	case r.Lost:
		return ending{err: s.Fail(cli.ExitUnknown, errors.New("the lock was lost, so the command was stopped"))}
	case !isHeld:
		return ending{err: s.Fail(cli.ExitUnknown, errors.New("the lock was lost, perhaps before the command had ended"))}
	case r.Status.Signaled() && r.Status.Signal() == syscall.SIGINT:
		return ending{err: cli.ExitError(cli.ExitInterrupted), signal: syscall.SIGINT}
	case r.SupervisorDied:
		return ending{err: s.Fail(cli.ExitUnknown, errors.New("the job's supervisor died, so the command was stopped"))}
	}
	return ending{err: cli.ExitError(r.exitCode())}
}
