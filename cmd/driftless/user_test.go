package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/local"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/harness/heapfloor"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

// asProgram makes the test binary act as the program, so that tests run it in separate processes, as users do.
const asProgram = "TEST_RUNS_AS_DRIFTLESS"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	lastPortRange.Store(rand.Uint32N(portRanges))
	heapfloor.Raise()
	// These tests mostly wait for other processes, so more run at once than a small machine has processors.
	_ = flag.Set("test.parallel", fmt.Sprint(max(6, runtime.GOMAXPROCS(0)))) // The command line overrides it.
	os.Exit(m.Run())
}

// testTimeout is how long anything may take on a busy machine.
const testTimeout = time.Minute

// testSegmentBytes keeps the directories of servers small.
const testSegmentBytes = "16777216"

// addressOf returns the loopback address with a port.
var addressOf = localstate.Address

// A user has a separate state directory, and runs commands.
type user struct {
	*testing.T
	home    string
	port    int
	program string // what is run; empty: this one
}

func newUser(t *testing.T) *user {
	t.Helper()
	return &user{T: t, home: t.TempDir(), port: reservePorts(t)}
}

// portRanges is how many ranges of 300 ports there are. They lie below the ephemeral ports, and two processes seldom use
// the same one at once.
const portRanges = 70

var (
	lastPortRange  atomic.Uint32
	portRangeInUse [portRanges]atomic.Bool
)

// reservePorts returns the first port of a range that no other test gets until this one ends.
func reservePorts(t *testing.T) int {
	t.Helper()
	for range portRanges {
		if i := lastPortRange.Add(1) % portRanges; portRangeInUse[i].CompareAndSwap(false, true) {
			t.Cleanup(func() { portRangeInUse[i].Store(false) })
			return 10000 + 300*int(i)
		}
	}
	t.Fatal("all port ranges are in use")
	return 0
}

func (u *user) command(arguments ...string) *exec.Cmd {
	c := exec.Command(cmp.Or(u.program, os.Args[0]), arguments...)
	c.Env = append(os.Environ(), asProgram+"=1", "XDG_STATE_HOME="+u.home)
	return c
}

// run runs a command and returns its exit code and what it has written.
func (u *user) run(line string) (int, string, string) {
	u.Helper()
	var out, err bytes.Buffer
	c := u.command(strings.Fields(line)...)
	c.Stdout, c.Stderr = &out, &err
	failure := c.Run()
	var ended *exec.ExitError
	if failure != nil && !errors.As(failure, &ended) {
		u.Fatal(failure)
	}
	return c.ProcessState.ExitCode(), out.String(), err.String()
}

// mustRun returns the output of a command that must succeed, however busy the machine is.
func (u *user) mustRun(line string) string {
	u.Helper()
	if !strings.HasPrefix(line, "context") {
		line += " --timeout " + testTimeout.String()
	}
	code, out, err := u.run(line)
	if code != cli.ExitOK {
		u.Fatalf("driftless %s: exit code %d, %s", line, code, err)
	}
	return strings.TrimSpace(out)
}

// needInterrupts skips a test that stops a process as Ctrl-C does, on the system where a program cannot do that.
func needInterrupts(t *testing.T) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("os.Interrupt cannot be sent to a process on Windows")
	}
}

// An upProcess is `driftless up` in a process.
type upProcess struct {
	*user
	local.ReadyCluster
	process *exec.Cmd
	said    *os.File
}

// up starts a cluster and waits until it can be used.
func (u *user) up(arguments ...string) *upProcess {
	u.Helper()
	needInterrupts(u.T)
	c := &upProcess{user: u, process: u.command(append([]string{"up", "--json", "--port", fmt.Sprint(u.port)}, arguments...)...)}
	var err error
	if c.said, err = os.CreateTemp(u.home, "said"); err != nil {
		u.Fatal(err)
	}
	c.process.Stderr = c.said
	out, err := c.process.StdoutPipe()
	if err != nil {
		u.Fatal(err)
	}
	if err := c.process.Start(); err != nil {
		u.Fatal(err)
	}
	u.Cleanup(func() {
		_ = c.process.Process.Signal(os.Interrupt) // its servers write to their directories until they have ended
		late := time.AfterFunc(testTimeout, func() { _ = c.process.Process.Kill() })
		_ = c.process.Wait()
		late.Stop()
		if u.Failed() {
			said, _ := os.ReadFile(c.said.Name())
			u.Logf("driftless up: %s", said)
		}
	})
	late := time.AfterFunc(testTimeout, func() { _ = c.process.Process.Kill() })
	defer late.Stop()
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, &c.ReadyCluster)
	}
	if err != nil {
		u.Fatalf("driftless up printed %q: %v", line, err)
	}
	return c
}

// stop interrupts the cluster and waits until it is gone.
func (c *upProcess) stop() {
	c.Helper()
	if err := c.process.Process.Signal(os.Interrupt); err != nil {
		c.Fatal(err)
	}
	if err := c.process.Wait(); err != nil {
		c.Errorf("driftless up: %v", err)
	}
}

// until waits for a condition.
func (u *user) until(what string, holds func() bool) {
	u.Helper()
	for end := time.Now().Add(testTimeout); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			u.Fatalf("in vain: %s", what)
		}
	}
}

// isGone reports whether all ports of a cluster are closed.
func (c *upProcess) isGone() bool {
	for _, n := range c.Nodes {
		for _, address := range []string{n.Clients, n.Peers, strings.TrimPrefix(n.Console, "http://")} {
			var port int
			if _, err := fmt.Sscanf(address, localstate.Loopback+":%d", &port); err != nil {
				c.Fatal(err)
			}
			if !localstate.IsFree(port) {
				return false
			}
		}
	}
	return true
}

// status returns the cluster's status.
func (u *user) status() *clusterview.Status {
	u.Helper()
	_, out, said := u.run("cluster status --json")
	s := &clusterview.Status{}
	if err := json.Unmarshal([]byte(out), s); err != nil {
		u.Fatalf("cluster status: %v in %q, %s", err, out, said)
	}
	return s
}

// awaitVoters waits until count servers answer and vote.
func (u *user) awaitVoters(count int) {
	u.Helper()
	u.until(fmt.Sprintf("%d servers vote and answer", count), func() bool {
		s := u.status()
		voters := 0
		for i := range s.Servers {
			if s.Servers[i].Part == "voter" && s.Servers[i].Role != "" {
				voters++
			}
		}
		return voters == count && len(s.Servers) == count && s.Leader != 0 && s.Settled
	})
}
