package osfile

import (
	"os"
	"testing"

	"golang.org/x/sys/windows"
)

func TestAFullDiskIsNotTakenForABrokenOne(t *testing.T) {
	for _, full := range []error{windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED} {
		if !outOfSpace(&os.PathError{Op: "truncate", Path: "log-0000000000000002", Err: full}) {
			t.Errorf("%v is a want of space", full)
		}
	}
	if outOfSpace(windows.ERROR_CRC) {
		t.Errorf("%v is no want of space", windows.ERROR_CRC)
	}
}
