//go:build unix

package locked

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

// searchPause is the time between looks at processes whose end the system does not report.
const searchPause = 20 * time.Millisecond

// runDirectly runs a job where its descendants can't be found. A process group of its own stands in for them.
func (j job) runDirectly(s cli.Streams, updates <-chan update) (r result) {
	command := j.command(s)
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	// A terminal must not stop one of the two processes: the command would run without the lock, or block it for ever.
	signal.Ignore(suspending...) // The command inherits this.
	takeTerminalBack := lendTerminal(command)
	defer takeTerminalBack()
	if err := command.Start(); err != nil {
		return result{StartError: err.Error()}
	}
	// The guard's input ends if this process is killed. An image without a shell has no guard.
	guard := exec.Command("/bin/sh", "-c", fmt.Sprintf("read line; kill -s KILL -- -%d", command.Process.Pid))
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if input, err := guard.StdinPipe(); err == nil && guard.Start() == nil {
		defer func() {
			if r.HasSurvivors {
				_ = guard.Process.Kill()
			}
			_, _ = input.Close(), guard.Wait()
		}()
	}
	return supervise(&group{leader: command}, newPolicy(j), updates, s.Err)
}

// A group is the process group of a job's first process.
type group struct {
	leader    *exec.Cmd
	wasKilled atomic.Bool // only zombies are left, which may never be reaped
}

func (g *group) send(d delivery) {
	if d.onlyFirst {
		_ = g.leader.Process.Signal(d.signal) // It may have ended.
		return
	}
	kill(-g.leader.Process.Pid, d.signal)
	if d.signal == syscall.SIGKILL {
		g.wasKilled.Store(true)
	}
}

func (g *group) names() []string { return []string{fmt.Sprint("process group ", g.leader.Process.Pid)} }

func (g *group) waitForFirst() syscall.WaitStatus { return waitFor(g.leader) }

func (g *group) waitForRest() {
	for !g.wasKilled.Load() && syscall.Kill(-g.leader.Process.Pid, 0) == nil {
		time.Sleep(searchPause)
	}
}

// kill signals a process or a group, which may have ended. A suspended one is resumed, so that it can use its grace.
func kill(target int, number syscall.Signal) {
	if syscall.Kill(target, number) == nil && number == syscall.SIGTERM {
		_ = syscall.Kill(target, syscall.SIGCONT)
	}
}

// lendTerminal lets a command read the terminal, if this process could. In a pipeline, a pager may need it.
func lendTerminal(command *exec.Cmd) (takeBack func()) {
	own, _ := unix.Getpgid(0) // It can't fail for this process.
	group, err := unix.IoctlGetInt(0, unix.TIOCGPGRP)
	output, _ := os.Stdout.Stat()
	if err != nil || group != own || command.Stdin != os.Stdin || output != nil && output.Mode()&os.ModeNamedPipe != 0 {
		return func() {}
	}
	command.SysProcAttr.Foreground = true
	return func() {
		_ = unix.IoctlSetPointerInt(0, unix.TIOCSPGRP, own)
	}
}
