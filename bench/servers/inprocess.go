package servers

import (
	"context"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
)

// inProcess are libraries that are called in the leader's own process, ours first. Their state machines only
// count the commands.
func inProcess() []system {
	return []system{
		{
			name:     "driftless, in process",
			settings: "package server as shipped, called by a goroutine for each caller",
			serve:    serveInProcess,
		},
		{
			name:     "libraft",
			settings: "Debian's C Raft with its own disk and network; what callers ask in a round of its event loop is one batch",
			build:    buildLibraft,
		},
	}
}

//go:embed craft/node.c
var libraftNode []byte

// ErrNoLibraft is returned where there is no C compiler, or no libraft for it.
var ErrNoLibraft = errors.New("libraft can't be compared with: bench/install installs it on Debian")

// buildLibraft compiles the program of libraft's nodes.
func buildLibraft(folder string) (string, error) {
	source, program := filepath.Join(folder, "node.c"), filepath.Join(folder, "node")
	if err := os.WriteFile(source, libraftNode, 0o600); err != nil {
		return "", err
	}
	if said, err := exec.Command("cc", "-O2", "-o", program, source, "-lraft", "-luv").CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w (%w)\n%s", ErrNoLibraft, err, said)
	}
	return program, nil
}

// runInProcess has the leader put itself under the load.
func (l *load) runInProcess(c *cluster, length time.Duration) (*turnResult, error) {
	before, err := c.processorTime()
	if err != nil {
		return nil, err
	}
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(retryPause) {
		for _, p := range c.processes {
			var writes int
			done := &turnResult{}
			if err := p.ask(fmt.Sprint(l.Callers, " ", l.Bytes, " ", length.Milliseconds()), &writes, &done.p50, &done.p99, &done.p999); err != nil {
				return nil, fmt.Errorf("%s: %w", c.name, err)
			}
			if writes == 0 { // another one leads
				continue
			}
			after, err := c.processorTime()
			done.second, done.processor = float64(writes)/length.Seconds(), microseconds(after-before)/float64(writes)
			return done, err
		}
	}
	return nil, fmt.Errorf("%s: there is no leader", c.name)
}

func serveInProcess(s *nodeConfig) (func() error, error) {
	return serveMachine(s, &counter{}, func(value []byte) []byte { return value })
}

func serveMachine(s *nodeConfig, m statemachine.Machine, commandOf func(value []byte) []byte) (func() error, error) {
	node, err := server.New(configOfDriftless(s), m)
	if err != nil {
		return nil, err
	}
	s.answer = func(question string) (string, error) {
		status, _ := node.Status(context.Background()) // A server that has ended does not lead.
		return callInProcess(question, status.Role == raft.Leader, func(value []byte) error {
			_, err := node.Propose(context.Background(), commandOf(value))
			return err
		})
	}
	return func() error { return node.Close(context.Background()) }, createDriftless(s, node)
}

// callInProcess is the other side of runInProcess.
func callInProcess(question string, leads bool, write func(value []byte) error) (string, error) {
	const nothing = "0 0 0 0"
	var callers, bytes, milliseconds int
	if _, err := fmt.Sscan(question, &callers, &bytes, &milliseconds); err != nil {
		return "", err
	}
	if !leads {
		return nothing, nil
	}
	end := time.Now().Add(time.Duration(milliseconds) * time.Millisecond)
	results, failures := make([][]time.Duration, callers), make([]error, callers)
	var tasks sync.WaitGroup
	for caller := range callers {
		tasks.Go(func() {
			command := valueOf(bytes)
			for begun := time.Now(); begun.Before(end) && failures[caller] == nil; begun = time.Now() {
				failures[caller] = write(command)
				results[caller] = append(results[caller], time.Since(begun))
			}
		})
	}
	tasks.Wait()
	latencies := slices.Sorted(slices.Values(slices.Concat(results...)))
	if err := errors.Join(failures...); err != nil || len(latencies) == 0 {
		return nothing, err
	}
	return fmt.Sprintf("%d %d %d %d", len(latencies), quantile(latencies, .5).Microseconds(),
		quantile(latencies, .99).Microseconds(), quantile(latencies, .999).Microseconds()), nil
}

// A counter is a state machine that counts its commands.
type counter struct{ applied uint64 }

// Apply implements [statemachine.Machine].
func (c *counter) Apply(raft.Index, []byte) []byte {
	c.applied++
	return nil
}

// Query implements [statemachine.Machine].
func (*counter) Query([]byte) []byte { return nil }

// SnapshotBytes implements [statemachine.Machine].
func (*counter) SnapshotBytes() int { return 8 }

// Save implements [statemachine.Machine].
func (c *counter) Save(into []byte) int {
	if len(into) < c.SnapshotBytes() {
		return 0
	}
	binary.LittleEndian.PutUint64(into, c.applied)
	return c.SnapshotBytes()
}

// Load implements [statemachine.Machine].
func (c *counter) Load(from []byte) statemachine.Damage {
	if len(from) != c.SnapshotBytes() {
		return statemachine.Truncated
	}
	c.applied = binary.LittleEndian.Uint64(from)
	return statemachine.Intact
}
