//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/driftless-raft/driftless/internal/serverprocess"
	"github.com/driftless-raft/driftless/internal/verdict"
)

// An operator runs commands of the program `driftless`, as the manual says.
type operator struct {
	program string
	home    string // where the program stores its contexts
}

// commandTime is how long a command may take, whatever the servers do. Its --timeout is for each step.
const commandTime = 90 * time.Second

// A commandError is a command that has failed, with its output.
type commandError struct {
	command []string
	code    int
	output  string
}

// Error implements error.
func (r *commandError) Error() string {
	return fmt.Sprintf("`driftless %v` ended with exit code %d: %s", r.command, r.code, r.output)
}

// newOperator builds the program unless one is given, and adds a context with all addresses that the cluster's servers may
// have.
func newOperator(ctx context.Context, folder, program string, addresses []string) (*operator, error) {
	o := &operator{program: program, home: filepath.Join(folder, "operator")}
	if program == "" {
		o.program = filepath.Join(folder, "driftless")
		build := exec.CommandContext(ctx, "go", "build", "-o", o.program, "github.com/driftless-raft/driftless/cmd/driftless")
		if out, err := build.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("the operator's program can't be built; run this in a clone, or name one by --program: %w: %s", err, out)
		}
	}
	_, err := o.command(ctx, append([]string{"context", "add", "cluster"}, addresses...)...)
	return o, err
}

// command runs a command and returns what it prints. One that does not end is a finding.
func (o *operator) command(ctx context.Context, words ...string) ([]byte, error) {
	within, cancel := context.WithTimeoutCause(ctx, commandTime, verdict.FindingError(fmt.Sprintf("silent: `driftless %v` does not end within %v", words, commandTime)))
	defer cancel()
	command := exec.CommandContext(within, o.program, words...)
	command.Env = append(os.Environ(), "XDG_STATE_HOME="+o.home)
	var out, output bytes.Buffer
	command.Stdout, command.Stderr = &out, &output
	err := command.Run()
	if within.Err() != nil {
		return nil, context.Cause(within)
	}
	if _, is := errors.AsType[*exec.ExitError](err); is {
		if output.Len() == 0 {
			output = out // `cluster status` prints its result even without a leader
		}
		if output.Len() == 0 {
			return nil, verdict.FindingError(fmt.Sprintf("silent: `driftless %v` failed without a message", words))
		}
		return out.Bytes(), &commandError{words, command.ProcessState.ExitCode(), output.String()}
	}
	return out.Bytes(), err
}

// retry repeats a command until it succeeds, because it may fail while the leader changes. If it never succeeds, that is a
// finding.
func (o *operator) retry(ctx context.Context, words ...string) (out []byte, err error) {
	late := time.Now().Add(serverprocess.Timeout)
	for {
		out, err = o.command(ctx, words...)
		if _, refused := errors.AsType[*commandError](err); !refused {
			return out, err
		}
		if time.Now().After(late) {
			return nil, verdict.FindingError(fmt.Sprintf("an operator can't do what the manual says: %v", err))
		}
		if err := serverprocess.Sleep(ctx, time.Second); err != nil {
			return nil, err
		}
	}
}

// create runs a command that creates a cluster, and returns the cluster's number and how many keys it starts with.
func (o *operator) create(ctx context.Context, words ...string) (cluster string, keys uint64, err error) {
	out, err := o.command(ctx, append(words, "--json")...)
	if refused, is := errors.AsType[*commandError](err); is {
		err = verdict.FindingError(refused.Error())
	}
	if err != nil {
		return "", 0, err
	}
	var created struct {
		Cluster  string
		Created  string // by `cluster recover`, whose cluster is the old one
		Restored uint64
	}
	if err := json.Unmarshal(out, &created); err != nil {
		return "", 0, fmt.Errorf("%v printed %q: %w", words, out, err)
	}
	if created.Created != "" {
		created.Cluster = created.Created
	}
	return created.Cluster, created.Restored, nil
}
