//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package platform

import (
	"errors"
	"os"
	"syscall"
)

func exclusive(file *os.File) error { return flock(file, syscall.LOCK_EX) }

func shared(file *os.File) error { return flock(file, syscall.LOCK_SH) }

func unlock(file *os.File) { _ = flock(file, syscall.LOCK_UN) }

func flock(file *os.File, how int) error {
	for {
		if err := syscall.Flock(int(file.Fd()), how|syscall.LOCK_NB); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}
