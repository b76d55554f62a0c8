package gctuning

import (
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// setMemoryLimit has the collector keep the process within nine tenths of its control group's memory, unless GOMEMLIMIT is set. Go
// does not look at that limit, and the kernel would end a process that is half garbage.
func setMemoryLimit(groupLimit memlimit.Provider) {
	if _, chosen := os.LookupEnv("GOMEMLIMIT"); chosen {
		return
	}
	if bytes, err := groupLimit(); err == nil && bytes > 0 {
		debug.SetMemoryLimit(int64(bytes / 10 * 9))
	}
}
