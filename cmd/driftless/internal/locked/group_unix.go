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

// searchPause is the polling interval for processes whose exit the system does not report.
const searchPause = 20 * time.Millisecond

// runDirectly runs a job without a supervisor, on a system where the job's descendants can't be found. The job gets its
// own process group, whose members are treated as its descendants.
func (j job) runDirectly(s cli.Streams, updates <-chan update) (r result) {
	command := j.command(s)
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	// The terminal must not suspend only this process or only the command. In the first case the command would run on
	// without the lock, and in the second case it would block the lock forever.
	signal.Ignore(suspending...) // The command inherits this.
	takeTerminalBack := lendTerminal(command)
	defer takeTerminalBack()
	if err := command.Start(); err != nil {
		return result{StartError: err.Error()}
	}
	// The guard is a shell that kills the job's group when its input ends, which happens if this process is killed. A
	// container image without a shell has no guard.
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
	wasKilled atomic.Bool // After SIGKILL only zombies are left, which may never be reaped.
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

// kill signals a process or a group, which may already have exited. After SIGTERM it resumes a suspended target, so
// that the target can use its grace period.
func kill(target int, number syscall.Signal) {
	if syscall.Kill(target, number) == nil && number == syscall.SIGTERM {
		_ = syscall.Kill(target, syscall.SIGCONT)
	}
}

// lendTerminal makes a command the terminal's foreground process group, if this process is in the foreground. It does
// not do so if the output is a pipe, because a pager may need the terminal.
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
