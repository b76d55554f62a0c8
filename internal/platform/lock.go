package platform

import (
	"errors"
	"os"
	"time"
)

// This file provides file locks between processes.

// Lock locks an open file exclusively, until it is closed or the process
// exits. On Unix the file may be a directory.
func Lock(file *os.File) error {
	return retry(func() error { return exclusive(file) })
}

// LockAcrossMachines is like Lock for a regular file, but uses the kind of lock that network file systems enforce
// across machines. Unless writing is set, the lock is shared, and excludes only writers. The call succeeds if the file
// system has no locks.
func LockAcrossMachines(file *os.File, writing bool) error {
	return retry(func() error { return acrossMachines(file, writing) })
}

// Unlock unlocks and closes a file. Closing alone leaves the lock to a child process that is being started, which shares
// all open files for a moment.
func Unlock(file *os.File) error {
	unlock(file) // If unlocking fails, closing the file releases the lock.
	unlockAcrossMachines(file)
	return file.Close()
}

func retry(take func() error) error {
	err := errors.New("not tried")
	for range 5 { // IsFree may hold the lock for a moment
		if err = take(); err == nil {
			return nil
		}
		time.Sleep(10 * time.Millisecond)
	}
	return err
}

// IsUnlocked reports whether no process has locked an open file. Close the file soon: until then no
// process can lock it.
func IsUnlocked(file *os.File) bool { return shared(file) == nil }
