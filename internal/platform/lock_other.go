//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd || windows)

package platform

import (
	"errors"
	"os"
)

// This system has no file locks: Lock always succeeds, and IsUnlocked is always
// false.

func exclusive(*os.File) error { return nil }

func shared(*os.File) error { return errors.ErrUnsupported }

func unlock(*os.File) {}
