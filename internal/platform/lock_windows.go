package platform

import (
	"os"

	"golang.org/x/sys/windows"
)

func exclusive(file *os.File) error { return take(file, windows.LOCKFILE_EXCLUSIVE_LOCK) }

func shared(file *os.File) error { return take(file, 0) }

// The locked byte is far beyond the end of the file, because other processes
// cannot read locked bytes.
const reserved, bytes, offsetHigh = 0, 1, 1 << 30

func take(file *os.File, how uint32) error {
	beyond := windows.Overlapped{OffsetHigh: offsetHigh}
	return windows.LockFileEx(windows.Handle(file.Fd()), how|windows.LOCKFILE_FAIL_IMMEDIATELY, reserved, bytes, 0, &beyond)
}

func unlock(file *os.File) {
	_ = windows.UnlockFileEx(windows.Handle(file.Fd()), reserved, bytes, 0, &windows.Overlapped{OffsetHigh: offsetHigh})
}
