//go:build !linux

package soak

import (
	"errors"
	"os"
	"os/exec"
)

var errNotLinux = errors.New("it needs Linux")

var pauseSignal, resumeSignal os.Signal // nil: servers are not paused

// EnterMountNamespace returns why this program can have no mount namespace.
func EnterMountNamespace(string) error { return errNotLinux }

func mountDisk(string) error   { return errNotLinux }
func unmountDisk(string) error { return errNotLinux }
func tryClocks() error         { return errNotLinux }
func ownHost() string          { return "127.0.0.1" }
func endWithParent(*exec.Cmd)  {}
