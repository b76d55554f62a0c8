//go:build !windows

package osfile

import (
	"errors"
	"os"
	"syscall"
)

// openDirectory opens a directory so that it can be synced.
func openDirectory(path string) (*os.File, error) { return os.Open(path) }

// mayBeHeld reports whether an error is what another program causes by holding a name.
func mayBeHeld(err error) bool {
	return errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EBUSY) || errors.Is(err, syscall.ETXTBSY)
}

func outOfSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

func tooManyOpenFiles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}
