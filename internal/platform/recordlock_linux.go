package platform

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// acrossMachines takes a record lock that belongs to the open file. An NFS server holds the locks of its clients as record
// locks, so a flock on that machine would not conflict with them.
func acrossMachines(file *os.File, writing bool) error {
	whole := unix.Flock_t{Type: unix.F_RDLCK}
	if writing {
		whole.Type = unix.F_WRLCK
	}
	err := unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &whole)
	if errors.Is(err, unix.ENOLCK) || errors.Is(err, unix.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil // there are no such locks here
	}
	return err
}

func unlockAcrossMachines(file *os.File) {
	_ = unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_UNLCK})
}
