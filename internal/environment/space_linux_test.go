package environment

import (
	"syscall"
	"testing"
)

func TestSpaceIsCountedInFragmentsAndNotInTransfers(t *testing.T) {
	free, size, known := spaceOf(&syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Bavail: 2, Blocks: 3})
	if free != 2*4096 || size != 3*4096 || !known {
		t.Errorf("got %d of %d bytes and known: %t, want 8192 of 12288 and true", free, size, known)
	}
}
