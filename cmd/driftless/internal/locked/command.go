// Package locked is `driftless lock`, which runs a command while it holds a lock.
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
	"github.com/driftless-raft/driftless/internal/kvjson"
	"github.com/driftless-raft/driftless/internal/operator"
)

// Command is `driftless lock`.
type Command struct {
	Name    string        `arg:"" help:"Key of the lock."`
	Command []string      `arg:"" help:"The command and its arguments, after --."`
	TTL     time.Duration `default:"10s" placeholder:"TIME" help:"Time after which the lock of a dead holder is free (${default})."`
	Value   *string       `help:"Value of the key, such as the holder's address (the host's name and the process ID)."`
	NoWait  bool          `help:"Exit with 1 if another has the lock."`
	Timeout time.Duration `placeholder:"TIME" help:"Time to wait for the lock (for ever)."`
	Context string        `env:"DRIFTLESS_CONTEXT" placeholder:"NAME" help:"Context of the cluster to use: see 'driftless context list' (the current one)."`
	Proxy   string        `env:"DRIFTLESS_PROXY" placeholder:"URL" help:"HTTP proxy to connect through, or none (that of HTTPS_PROXY, then directly)."`
}

// Help returns the long description for `driftless lock --help`.
func (Command) Help() string {
	return `The command gets the fencing token in DRIFTLESS_LOCK_TOKEN. Signals are passed on to it, and its exit
code is returned. If the lock is lost, it gets SIGTERM, and SIGKILL after a fifth of the time to live.
The exit code is then 5. Ctrl-Z is ignored.

A command that is paused can't be stopped in time, so let its writes depend on the
token: driftless kv transact --if NAME=$DRIFTLESS_LOCK_TOKEN --put KEY=VALUE`
}

// Validate is called by kong.
func (l *Command) Validate() error {
	_, err := kvjson.ParseTTL(l.TTL.String())
	return err
}

// Run waits for the lock, and runs the command.
func (l *Command) Run(s cli.Streams) error {
	if _, err := exec.LookPath(l.Command[0]); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	var outcome error
	which := connect.Flags{Context: l.Context, Proxy: l.Proxy, Timeout: l.Timeout, Needs: connect.Needs{Endless: true}}
	if l.NoWait {
		which.Timeout = cmp.Or(l.Timeout, 10*time.Second)
	}
	err := which.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
		lock, err := l.acquire(ctx, s, c)
		if err != nil {
			return err
		}
		outcome = l.runWith(lock, s)
		releasing, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(l.TTL, 10*time.Second))
		defer cancel()
		if err := lock.Unlock(releasing); err != nil {
			fmt.Fprintf(s.Err, "driftless: the lock was not released, and will expire: %s\n", operator.MessageOf(err))
		}
		return nil
	})
	return cmp.Or(err, outcome)
}

func (l *Command) acquire(ctx context.Context, s cli.Streams, c *client.Client) (*client.Lock, error) {
	host, _ := os.Hostname() // It only helps people to find the holder.
	value := []byte(*cmp.Or(l.Value, new(fmt.Sprintf("%s, process %d", host, os.Getpid()))))
	if l.NoWait {
		lock, err := c.TryLock(ctx, l.Name, value, l.TTL)
		if errors.Is(err, client.ErrLocked) {
			err = s.Fail(cli.ExitFailed, fmt.Errorf("another has the lock %q", l.Name))
		}
		return lock, err
	}
	notice := time.AfterFunc(cli.FirstNoticeAfter, func() {
		fmt.Fprintf(s.Err, "driftless: waiting for the lock %q: 'driftless kv get' shows its holder\n", l.Name)
	})
	defer notice.Stop()
	lock, err := c.Lock(ctx, l.Name, value, l.TTL)
	if errors.Is(err, context.DeadlineExceeded) {
		err = s.Fail(cli.ExitRefused, fmt.Errorf("the lock %q was not free within %v", l.Name, l.Timeout))
	}
	return lock, err
}

// runWith runs the command, and returns its exit code.
func (l *Command) runWith(lock *client.Lock, s cli.Streams) error {
	signals := make(chan os.Signal, 8)
	for _, one := range forwarded {
		if !signal.Ignored(one) { // as under nohup
			signal.Notify(signals, one)
		}
	}
	defer signal.Stop(signals)
	command := exec.Command(l.Command[0], l.Command[1:]...)
	command.Stdin, command.Stdout, command.Stderr = s.In, s.Out, s.ErrFile()
	command.Env = append(os.Environ(), fmt.Sprint("DRIFTLESS_LOCK_TOKEN=", lock.Token()))
	send, cleanUp, err := start(command)
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	defer cleanUp()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = command.Wait() // Its state has the exit code.
	}()
	for {
		select {
		case received := <-signals:
			send(received)
		case <-ended:
			if lock.Context().Err() != nil {
				return s.Fail(cli.ExitUnknown, errors.New("the lock was lost, perhaps before the command had ended"))
			}
			return cli.ExitError(exitCode(command.ProcessState))
		case <-lock.Context().Done():
			send(syscall.SIGTERM)
			force := time.AfterFunc(l.TTL/5, func() { send(os.Kill) })
			<-ended
			force.Stop()
			return s.Fail(cli.ExitUnknown, errors.New("the lock was lost, so the command was stopped"))
		}
	}
}
