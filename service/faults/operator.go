//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// commandTime is how long a command may take, whatever the servers do. Its --timeout is for each step.
const commandTime = 90 * time.Second

// newOperator builds the program unless one is given, and adds a context with all addresses that the cluster's servers may
// have.
func newOperator(ctx context.Context, folder, program string, addresses []string) (*proccluster.Operator, error) {
	o := &proccluster.Operator{
		Program: program, Home: filepath.Join(folder, "operator"), Environment: os.Environ(),
		CommandTime: commandTime, Strict: true,
	}
	if program == "" {
		o.Program = filepath.Join(folder, "driftless")
		build := exec.CommandContext(ctx, "go", "build", "-o", o.Program, "github.com/driftless-raft/driftless/cmd/driftless")
		if out, err := build.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("the operator's program can't be built; run this in a clone, or name one by --program: %w: %s", err, out)
		}
	}
	_, err := o.Run(ctx, append([]string{"context", "add", "cluster"}, addresses...)...)
	return o, err
}

// runCreation runs a command that creates a cluster, and returns its number.
func (e *experiment) runCreation(ctx context.Context, words ...string) (cluster string, err error) {
	out, err := e.operator.Run(ctx, append(words, "--json")...)
	if proccluster.IsRefusal(err) {
		err = verdict.FindingError(err.Error())
	}
	if err != nil {
		return "", err
	}
	var created struct {
		Cluster string
		Created string // by `cluster recover`, whose cluster is the old one
	}
	if err := json.Unmarshal(out, &created); err != nil {
		return "", fmt.Errorf("%v printed %q: %w", words, out, err)
	}
	if created.Created != "" {
		created.Cluster = created.Created
	}
	return created.Cluster, nil
}
