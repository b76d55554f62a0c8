package main

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// startInSession starts a command in a session of its own, and returns a function that waits for a text in its standard error.
func (u *user) startInSession(c *exec.Cmd) (awaitLog func(text string)) {
	u.Helper()
	log, err := os.Create(filepath.Join(u.home, "serve"))
	if err != nil {
		u.Fatal(err)
	}
	defer log.Close()
	c.Stderr, c.SysProcAttr = log, &syscall.SysProcAttr{Setsid: true, Setctty: c.Stdin != nil}
	if err := c.Start(); err != nil {
		u.Fatal(err)
	}
	late := time.AfterFunc(testTimeout, func() { _ = c.Process.Kill() })
	u.Cleanup(func() { late.Stop(); _ = c.Process.Kill(); _ = c.Wait() })
	return func(text string) {
		u.Helper()
		u.until("the log has "+text, func() bool { return strings.Contains(u.serverLogs(), text) })
	}
}

// attachTerminal gives a command a new terminal, and returns the end whose closing hangs it up.
func (u *user) attachTerminal(c *exec.Cmd) *os.File {
	u.Helper()
	window, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		u.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(window.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(window.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		u.Fatal(err)
	}
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		u.Fatal(err)
	}
	u.Cleanup(func() { terminal.Close(); window.Close() })
	c.Stdin = terminal
	return window
}

func (u *user) emptyServer() *exec.Cmd {
	return u.command("serve", "--directory", u.disk(1), "--address", addressOf(u.port+101), "--peer-address", addressOf(u.port+1))
}

func TestAServerWithoutATerminalIgnoresSIGHUP(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	serving := u.emptyServer()
	awaitLog := u.startInSession(serving)
	awaitLog("msg=serving")
	if err := serving.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	awaitLog("SIGHUP is ignored")
	u.mustRun("context add one " + addressOf(u.port+101))
	u.mustRun("cluster bootstrap 1=" + addressOf(u.port+101))
}

func TestClosingItsTerminalStopsAServerInOrder(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the server would inherit that SIGHUP is ignored, as under nohup")
	}
	u := newUser(t)
	serving := u.emptyServer()
	window := u.attachTerminal(serving)
	u.startInSession(serving)("msg=serving")
	window.Close()
	if err := serving.Wait(); err != nil || !strings.Contains(u.serverLogs(), "signal=hangup") {
		t.Errorf("%v, %s", err, u.serverLogs())
	}
}
