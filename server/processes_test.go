//go:build unix

package server

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
)

// A processRunner starts servers as processes of this machine.
type processRunner struct {
	t    *testing.T
	unit time.Duration // a contract's span

	// Unless slowCalls is nil, the servers run a delayingMachine, and it counts their reports.
	slowCalls map[string]int
}

// Name implements [contract.Runner].
func (processRunner) Name() string { return "server, processes" }

// Version implements [contract.Runner].
func (processRunner) Version() string { return "core " + raft.Fingerprint }

// Lacks implements [contract.Runner].
func (processRunner) Lacks(contract.Capability) string { return "" }

// Start implements [contract.Runner].
func (r processRunner) Start(setup contract.Setup) (contract.Cluster, error) {
	p := &processes{runner: r, folder: r.t.TempDir(), network: &network{unit: r.unit, cut: map[[2]int]bool{}}}
	for server := range setup.Servers {
		door, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, errors.Join(err, p.Close())
		}
		one := &process{listener: door}
		p.all = append(p.all, one)
		p.tasks.Go(func() { p.acceptAndProxy(door, server+1, one.address) })
	}
	return startProcesses(p, r.unit, setup)
}

// CopyDisk implements [contract.DiskCopier].
func (processRunner) CopyDisk(c contract.Cluster, server int) (func() error, error) {
	return realFiles.copyDirectory(c.(*processCluster).hosts.(*processes).directory(server))
}

// processes are hosts on this machine. The servers' messages pass through the scenario's network.
type processes struct {
	*network
	runner processRunner
	folder string
	all    []*process
	tasks  sync.WaitGroup
}

// A process is a server's.
type process struct {
	command  *exec.Cmd       // nil: it is down
	listener net.Listener    // at the server's address for peers
	stderr   strings.Builder // It may be read once the command has ended.

	mutex      sync.Mutex
	ownAddress string // at which the server itself listens
}

func (p *process) address() string {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.ownAddress
}

func (p *processes) at(server int) *process      { return p.all[server-1] }
func (p *processes) address(server int) string   { return p.at(server).listener.Addr().String() }
func (p *processes) directory(server int) string { return filepath.Join(p.folder, fmt.Sprint(server)) }

func (p *processes) startProcess(server int, request *StartRequest) (*rpc.Client, error) {
	one := p.at(server)
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), standardInput, "GORACE="+os.Getenv("GORACE")+" log_path=stderr")
	one.stderr.Reset()
	command.Stderr = &one.stderr
	in, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	one.command = command
	client := rpc.NewClient(&duplex{out, in})
	request.Directory, request.Slow = p.directory(server), p.runner.slowCalls != nil
	one.mutex.Lock()
	defer one.mutex.Unlock()
	if err := client.Call("Process.Start", request, &one.ownAddress); err != nil {
		return nil, fmt.Errorf("server %d does not start: %w", server, err)
	}
	return client, nil
}

func (p *processes) kill(server int) error {
	command := p.at(server).command
	p.at(server).command = nil
	err := command.Process.Kill()
	_ = command.Wait() // it was killed: that is all it has to say
	p.runner.checkOutput(server, p.at(server).stderr.String())
	return err
}

// checkOutput reads the standard error of a process, because the exit code of a killed one shows no data race.
func (r processRunner) checkOutput(server int, output string) {
	for line := range strings.Lines(output) {
		if call, is := strings.CutPrefix(line, slowCallPrefix); is {
			r.slowCalls[strings.TrimSpace(call)]++
		} else {
			_, _ = io.WriteString(r.t.Output(), line)
		}
	}
	if got := strings.Count(output, "WARNING: DATA RACE"); got > 0 {
		r.t.Errorf("server %d: got %d data races, want 0", server, got)
	}
}

func (p *processes) signal(server int, what syscall.Signal) error {
	return p.at(server).command.Process.Signal(what)
}

func (p *processes) wipe(server int) error {
	return errors.Join(realFiles.replay(p.directory(server)), os.RemoveAll(p.directory(server)))
}

// Close implements [contract.Cluster].
func (p *processes) Close() error {
	var err error
	for i, one := range p.all {
		if one.command != nil {
			err = errors.Join(err, p.kill(i+1))
		}
		err = errors.Join(err, one.listener.Close())
	}
	p.tasks.Wait()
	for i := range p.all {
		err = errors.Join(err, realFiles.replay(p.directory(i+1)))
	}
	return err
}

// These scenarios kill, stop and restart servers, and replace their disks, which is different for real processes.
// TestTheContractHoldsForServersInOneProcess runs all scenarios in a few seconds.
var processScenarios = []string{
	"elects another leader when the first crashes",
	"a paused leader is replaced and comes back as a follower",
	"everything survives when all crash",
	"a rolling restart loses nothing",
	"a lagging server catches up by snapshot",
	"a wiped server is admitted again",
	"a server with an old disk cannot vote until it is admitted again",
	"exactly once across leader change",
	"mixed versions",
}

func TestTheContractHoldsForServersAsProcesses(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes real time")
	}
	runScenarios(t, processRunner{t: t, unit: 10 * time.Millisecond}, processScenarios, "server-processes")
}
