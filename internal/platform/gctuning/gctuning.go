// Package gctuning makes the garbage collector run more often when the heap is large.
//
// Go's collector lets a heap grow to twice of what is in use. A store of gigabytes is collected so seldom that a third
// of this growth costs little.
package gctuning

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

const (
	muchData     = 256 << 20 // From this many live bytes on, a heap counts as large.
	usualPercent = 100       // Go's default allows as much garbage as there is live data.
	fewerPercent = 33        // A large heap is allowed this percentage of garbage.
)

type limiter struct {
	muchData uint64
	percent  int // percent is the GC percentage that is currently set.
	stopped  atomic.Bool
}

// Limit adjusts the GC percentage to the size of the live heap after each collection, until stop is called. It leaves
// the percentage alone if the user has set GOGC. It also derives the collector's memory limit from the process's
// control group.
func Limit() (stop func()) {
	setMemoryLimit(memlimit.FromCgroup)
	return limit(muchData)
}

func limit(muchData uint64) (stop func()) {
	if _, chosen := os.LookupEnv("GOGC"); chosen {
		return func() {}
	}
	l := &limiter{muchData: muchData, percent: usualPercent}
	l.awaitCollection()
	return func() { l.stopped.Store(true) }
}

// awaitCollection has adapt called once the next collection has found an object that is no longer used.
func (l *limiter) awaitCollection() {
	runtime.AddCleanup(new([64]byte), (*limiter).adapt, l)
}

func (l *limiter) adapt() {
	inUse := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(inUse)
	wanted, stopped := usualPercent, l.stopped.Load()
	if inUse[0].Value.Uint64() >= l.muchData && !stopped {
		wanted = fewerPercent
	}
	if wanted != l.percent {
		l.percent = wanted
		debug.SetGCPercent(wanted)
	}
	if !stopped {
		l.awaitCollection()
	}
}
