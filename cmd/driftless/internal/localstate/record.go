// Package localstate is what other commands can see of the cluster of `driftless up`: its ports, its process, and how
// far it has started. It changes no file.
package localstate

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/formation"
	"github.com/driftless-raft/driftless/internal/platform"
)

// A Record is the file cluster.json.
type Record struct {
	Plan *formation.Plan `json:"founding"`
	// Bootstrapped lists the nodes that have received the plan. If one of them is empty, it has lost its disk.
	Bootstrapped []uint32 `json:"told"`
}

// Read reads the record of a cluster's directory.
func (r *Record) Read(directory string) error {
	path := filepath.Join(directory, "cluster.json")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, r); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if r.Plan == nil {
		return fmt.Errorf("%s does not describe a cluster", path)
	}
	return nil
}

// Await waits until the cluster in a directory has finished starting. It returns [contexts.ErrNoCluster] if the cluster
// is not running.
func Await(ctx context.Context, directory string) error {
	for {
		pid, running := Process(directory)
		if !running {
			return contexts.ErrNoCluster
		}
		var r Record
		if pid > 0 && r.Read(directory) == nil && len(r.Bootstrapped) == len(r.Plan.Members) {
			return nil
		}
		if !environment.Sleep(ctx, StartupPollInterval) {
			return fmt.Errorf("the cluster in %s is still starting: the logs of its nodes are there", directory)
		}
	}
}

// StartupPollInterval is how often a cluster is looked at while it starts or stops.
const StartupPollInterval = 20 * time.Millisecond

// Process reports whether `driftless up` is running in a directory, and returns its process ID. The ID is 0 while the
// process is still starting.
func Process(directory string) (pid int, running bool) {
	file, err := os.Open(filepath.Join(directory, "pid"))
	if err != nil {
		return 0, false
	}
	defer file.Close() //nolint:errcheck // it is only read
	if platform.IsUnlocked(file) {
		return 0, false
	}
	text, _ := io.ReadAll(file)
	pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
	return pid, true
}
