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
	muchData     = 256 << 20 // bytes in use
	usualPercent = 100       // of what is in use may be garbage: Go's default
	fewerPercent = 33        // with much data
)

type limiter struct {
	muchData uint64
	percent  int // that is set
	stopped  atomic.Bool
}

// Limit adapts the collector after each collection to the bytes in use, until stop is called. If GOGC is set, it does
// not: the user has chosen. It also tells the collector the limit of the process's control group.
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
