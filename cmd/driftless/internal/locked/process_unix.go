//go:build unix

package locked

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

var forwarded = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2}

// start starts a command in a group of its own, so that signals reach its children too. Nothing of that group outlives
// cleanUp, or this process.
func start(command *exec.Cmd) (send func(os.Signal), cleanUp func(), err error) {
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	// A terminal must not stop one of the two processes: the command would run without the lock, or block it for ever.
	signal.Ignore(syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU) // The command inherits this.
	takeTerminalBack := lendTerminal(command)
	if err := command.Start(); err != nil {
		takeTerminalBack()
		return nil, nil, err
	}
	send = func(s os.Signal) {
		number, _ := s.(syscall.Signal)
		_ = syscall.Kill(-command.Process.Pid, number) // The group may have ended.
	}
	// The guard's input ends if this process is killed. An image without a shell has no guard.
	guard := exec.Command("/bin/sh", "-c", fmt.Sprintf("read line; kill -s KILL -- -%d", command.Process.Pid))
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := guard.StdinPipe()
	isGuarded := err == nil && guard.Start() == nil
	return send, func() {
		send(os.Kill)
		if takeTerminalBack(); isGuarded {
			_, _ = input.Close(), guard.Wait()
		}
	}, nil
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

// exitCode follows the shells for a command that a signal has ended.
func exitCode(state *os.ProcessState) int {
	if status, is := state.Sys().(syscall.WaitStatus); is && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return state.ExitCode()
}
