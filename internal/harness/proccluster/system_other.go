//go:build !linux

package proccluster

import (
	"errors"
	"os/exec"
)

var errNotLinux = errors.New("it needs Linux")

// EnterNamespaces returns why this program can have no mount namespace.
func EnterNamespaces(string) error { return errNotLinux }

// CheckClocks returns why a server can't get clocks of its own.
func CheckClocks() error { return errNotLinux }

// CheckPause returns why a server can't be paused.
func CheckPause() error { return errNotLinux }

// Pause fails on this system.
func (*Server) Pause() error { return errNotLinux }

// Resume fails on this system.
func (*Server) Resume() error { return errNotLinux }

func mount(string, int) error { return errNotLinux }
func unmount(string) error    { return errNotLinux }
func endWithParent(*exec.Cmd) {}
