package proccluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// An Operator runs commands of the program `driftless`, as the manual says.
type Operator struct {
	Program     string
	Home        string // where the program stores its contexts, so that the user's stay as they are
	Environment []string
	CommandTime time.Duration // CommandTime is the time after which Run kills a command. Zero means [Timeout].
	Strict      bool          // Strict makes it a finding if a command times out, or fails without a message.

	// These are for [Operator.Cluster], and optional.
	ClusterFlags []string
	Watched      []*Server               // servers that must not crash meanwhile
	Failed       func(subcommand string) // is called for each attempt that fails
}

// A commandError is a command that has run and failed.
type commandError struct {
	words  []string
	exit   *exec.ExitError
	output []byte
}

// Error implements error.
func (e *commandError) Error() string {
	return fmt.Sprintf("'driftless %s' fails with %v: %s", strings.Join(e.words, " "), e.exit, e.output)
}

// IsRefusal reports whether an error is that of a command that has run and failed, and may succeed another time.
func IsRefusal(err error) bool {
	_, is := errors.AsType[*commandError](err)
	return is
}

// Command prepares a command, for a caller that handles its input and output.
func (o *Operator) Command(ctx context.Context, words ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, o.Program, words...)
	command.Env = append(slices.Clip(o.Environment), "XDG_STATE_HOME="+o.Home)
	endWithParent(command)
	return command
}

// Run runs a command once, and returns its standard output.
func (o *Operator) Run(ctx context.Context, words ...string) ([]byte, error) {
	limit := cmp.Or(o.CommandTime, Timeout)
	within, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	out, err := o.Command(within, words...).Output()
	exit, failed := errors.AsType[*exec.ExitError](err)
	if !failed {
		return out, err
	}
	if status, is := exit.Sys().(syscall.WaitStatus); is && status.Signal() == syscall.SIGINT {
		// Ctrl-C reached the command before it had its own process group, and will end the context too.
		<-within.Done()
	}
	output := bytes.TrimSpace(slices.Concat(exit.Stderr, out)) // `cluster status` prints its result even without a leader
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case o.Strict && within.Err() != nil:
		return nil, finding("silent: 'driftless %s' does not end within %v", strings.Join(words, " "), limit)
	case o.Strict && len(output) == 0:
		return nil, finding("silent: 'driftless %s' failed without a message", strings.Join(words, " "))
	}
	return nil, &commandError{words: words, exit: exit, output: output}
}

// Cluster runs a subcommand of `driftless cluster`. That may be refused while the leader changes, so it is repeated as
// [Retry] says.
func (o *Operator) Cluster(ctx context.Context, words ...string) (out []byte, err error) {
	stuck := Retry(ctx, o.Watched, func() error {
		out, err = o.Run(ctx, slices.Concat([]string{"cluster"}, words, o.ClusterFlags)...)
		if !IsRefusal(err) {
			return nil // another attempt would hide a finding
		}
		if o.Failed != nil {
			o.Failed(words[0])
		}
		return err
	})
	return out, cmp.Or(stuck, err)
}
