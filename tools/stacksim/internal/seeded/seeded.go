// Package seeded runs a function deterministically and in virtual time, on the Go runtime that package overlay has patched.
//
// The simulator can delay the product's goroutines at two kinds of places. A checkpoint is a call of sync.Mutex.Lock, or a select
// among several channels. A site is an injection point that package instrument has added to the product's code, at a condition or
// where goroutines synchronize.
//
// Invariants, within [Run]:
//
//   - The seed determines the order of goroutines and every random number, including those of math/rand/v2 and crypto/rand.
//   - One goroutine runs at a time, until it blocks or, if it belongs to a [Process], reaches a checkpoint or a site. The
//     simulator's own state therefore needs no locks.
//   - Garbage is collected only by [CollectGarbage].
package seeded

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"time"
	"unsafe"

	"github.com/driftless-raft/driftless/internal/probe"
)

// runtimeHooks holds the functions that package overlay adds to the runtime. They are nil without the build tag stacksim.
var runtimeHooks struct {
	run        func(seed uint64, checkpoint func(process unsafe.Pointer), main func())
	setProcess func(process unsafe.Pointer)
	process    func() unsafe.Pointer
	goroutines func() int
	collect    func()
}

// Options say how goroutines are scheduled.
type Options struct {
	Seed uint64
	// At one in DelayOneIn checkpoints, a goroutine of a [Process] sleeps for up to DelayMax. A DelayOneIn of 0 disables these delays.
	DelayOneIn int
	DelayMax   time.Duration
	// Quiet reports whether the random delays at checkpoints are currently suspended.
	Quiet func() bool
	// StallEnd returns the time at which the last of the stalls ends that the simulator has injected at sites.
	StallEnd func() time.Time
	// Spinning is called on a goroutine that keeps running while virtual time stands still. It must not return.
	Spinning func()
}

const (
	// A goroutine yields at one in yieldOneIn checkpoints, which simulates preemption.
	yieldOneIn = 16
	// If goroutines pass this many checkpoints while virtual time stands still, they are taken to be in an endless loop.
	spinCheckpoints = 2_000_000
	// If goroutines pass this many sites without a checkpoint in between, they are taken to be in an endless loop.
	spinVisits = 100_000_000
)

// Run calls main in virtual time. main must either end all goroutines that it starts, or exit. A binary can call Run only once.
func Run(options Options, main func()) error {
	if runtimeHooks.run == nil || runtime.GOMAXPROCS(0) != 1 || debug.SetGCPercent(-1) != -1 {
		return errors.New("this program needs an edited runtime, GOMAXPROCS=1 and GOGC=off: go run ./tools/stacksim")
	}
	s := &scheduler{Options: options}
	probe.Visit, probe.Observe = s.visit, observe
	runtimeHooks.run(options.Seed, func(process unsafe.Pointer) { s.checkpoint((*Process)(process)) }, main)
	return nil
}

// CollectGarbage waits until all other goroutines are blocked, and then collects garbage. Only one goroutine may call it.
func CollectGarbage() { runtimeHooks.collect() }

// Goroutines returns the number of goroutines in the simulation, not counting the caller.
func Goroutines() int { return runtimeHooks.goroutines() }

type scheduler struct {
	Options
	now         time.Time
	outsideAt   time.Time // outsideAt is the time of the last call of checkpointOutside.
	checkpoints int       // checkpoints counts the checkpoints since virtual time last advanced.
	visits      int       // visits counts the visits to sites since the last checkpoint.
}

// checkpoint may delay the calling goroutine, and detects endless loops. The runtime calls it before a goroutine of a process locks
// a mutex or runs a select. For goroutines outside of any process, the runtime calls it only occasionally, with a nil process.
func (s *scheduler) checkpoint(p *Process) {
	if p == nil {
		s.checkpointOutside()
		return
	}
	s.visits = 0
	if now := time.Now(); !now.Equal(s.now) {
		s.now, s.checkpoints = now, 0
	}
	s.checkpoints++
	if s.checkpoints >= spinCheckpoints {
		// gRPC retries in a busy loop until the goroutine that reads a broken connection has returned. If the simulator has stalled
		// that reader at a site, the loop is not a bug, so sleep until the stall ends.
		left := time.Until(s.StallEnd())
		if left <= 0 && s.checkpoints == spinCheckpoints {
			s.Spinning()
		}
		time.Sleep(left)
	}
	switch {
	case s.DelayOneIn > 0 && rand.N(s.DelayOneIn) == 0 && !s.Quiet():
		time.Sleep(rand.N(s.DelayMax))
	case rand.N(yieldOneIn) == 0:
		runtime.Gosched()
	}
	for time.Now().Before(p.pausedUntil) {
		time.Sleep(min(time.Until(p.pausedUntil), time.Until(nextSecond())))
	}
}

// checkpointOutside handles a busy loop of gRPC in a goroutine that belongs to no process. Such a loop may be waiting for a stalled
// goroutine, but keeps virtual time from advancing, so the stall would never end. Two calls at the same virtual time indicate such
// a loop. The caller then sleeps until the stall ends, and yields so that the stalled goroutine can run.
func (s *scheduler) checkpointOutside() {
	if time.Now().Equal(s.outsideAt) {
		time.Sleep(time.Until(s.StallEnd()))
		runtime.Gosched()
	}
	s.outsideAt = time.Now()
}

// A Process is a simulated operating system process: a goroutine, and all goroutines that it starts directly or indirectly.
type Process struct {
	// AtSite, unless nil, is called when a goroutine of the process passes a site, if the visit is among the first [RareVisits] to
	// that branch of the site, or has the number in Outcome.TrapAt. The visits of all processes are numbered together.
	AtSite func(*probe.Site, *probe.Outcome)
	// AtEachSite, unless nil, is called whenever a goroutine of the process passes a site.
	AtEachSite func()
	// Observer, unless nil, is told what the process's server does, such as applying an entry or sending a message.
	Observer probe.Observer

	pausedUntil time.Time
}

// Enter moves the calling goroutine into the process.
func (p *Process) Enter() { runtimeHooks.setProcess(unsafe.Pointer(p)) }

// Leave takes the calling goroutine out of its process, so that nothing delays it.
func Leave() { runtimeHooks.setProcess(nil) }

// Pause stops each goroutine of the process at its next checkpoint, until the duration has passed. To its peers the process appears
// frozen, because using the simulated disk or network locks a mutex, which is a checkpoint.
func (p *Process) Pause(duration time.Duration) {
	if until := time.Now().Add(duration); until.After(p.pausedUntil) {
		p.pausedUntil = until
	}
}

// IsPaused reports whether a pause is in effect.
func (p *Process) IsPaused() bool { return time.Now().Before(p.pausedUntil) }

// Resume ends a pause within a second. All goroutines of the process resume at the same virtual time, because gRPC could otherwise
// loop endlessly in a resumed goroutine, waiting for a goroutine that is still paused.
func (p *Process) Resume() {
	if next := nextSecond(); p.pausedUntil.After(next) {
		p.pausedUntil = next
	}
}

// nextSecond returns the next whole second, which is when paused goroutines check whether Resume was called.
func nextSecond() time.Time { return time.Now().Truncate(time.Second).Add(time.Second) }

// Sleep waits for a duration, and returns false if the context ends first.
func Sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	return ctx.Err() == nil
}

// OneOf returns one of the values, chosen at random.
func OneOf[T any](values ...T) T { return values[rand.N(len(values))] }
