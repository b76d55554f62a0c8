// Package seeded runs a function in virtual time on the runtime that package overlay has edited.
//
// Invariants, within [Run]:
//
//   - The seed decides the order of goroutines and every random number, also those of math/rand/v2 and crypto/rand.
//   - One goroutine runs at a time, until it waits or, if it belongs to a [Process], reaches a lock, a select or a
//     site. So the simulator's own state needs no locks.
//   - Garbage is collected only by [Collect].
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

// edited has the functions that the overlay adds to the runtime. They are nil in any other build.
var edited struct {
	run        func(seed uint64, checkpoint func(process unsafe.Pointer), main func())
	setProcess func(process unsafe.Pointer)
	process    func() unsafe.Pointer
	goroutines func() int
	collect    func()
}

// Options say how goroutines are scheduled.
type Options struct {
	Seed uint64
	// At one in DelayOneIn locks and selects, a goroutine of a process sleeps for up to DelayMax. 0: at none.
	DelayOneIn int
	DelayMax   time.Duration
	// Quiet reports whether those delays are left out for now.
	Quiet func() bool
	// StallEnd returns when the last goroutine that is held at a site continues.
	StallEnd func() time.Time
	// Spinning is called by a goroutine that keeps running while no time passes. It must not return.
	Spinning func()
}

const (
	// yieldOneIn is how rarely a goroutine lets others go first, as if it were preempted.
	yieldOneIn = 16
	// spinCheckpoints is more locks and selects than most seeds have in all.
	spinCheckpoints = 2_000_000
	// spinVisits is more sites than any goroutine passes between two of those.
	spinVisits = 100_000_000
)

// Run calls a function, which must end all goroutines that it starts, or the program. A program can call Run once.
func Run(options Options, main func()) error {
	if edited.run == nil || runtime.GOMAXPROCS(0) != 1 || debug.SetGCPercent(-1) != -1 {
		return errors.New("this program needs an edited runtime, GOMAXPROCS=1 and GOGC=off: go run ./tools/stacksim")
	}
	s := &scheduler{Options: options}
	probe.Visit, probe.Observe = s.visit, observe
	edited.run(options.Seed, func(process unsafe.Pointer) { s.checkpoint((*Process)(process)) }, main)
	return nil
}

// Collect collects garbage once all other goroutines wait. Only one goroutine may call it.
func Collect() { edited.collect() }

// Goroutines returns how many goroutines there are beside the caller.
func Goroutines() int { return edited.goroutines() }

type scheduler struct {
	Options
	now         time.Time
	outsideAt   time.Time // of the last checkpoint without a process
	checkpoints int       // since time last passed
	visits      int       // since the last checkpoint
}

// checkpoint is called before a goroutine of a process locks or selects, and now and then for one without a process.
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
		// gRPC retries without a pause until the reader of a broken connection has returned, and a site may hold that.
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

// checkpointOutside lets a stall end while gRPC spins in a goroutine without a process. Clients start such goroutines
// during the simulator's own requests. Only a spin gets here twice in one instant. The spinning goroutine also yields,
// because nothing preempts it, and it may wake before the goroutine that was held.
func (s *scheduler) checkpointOutside() {
	if time.Now().Equal(s.outsideAt) {
		time.Sleep(time.Until(s.StallEnd()))
		runtime.Gosched()
	}
	s.outsideAt = time.Now()
}

// A Process is a goroutine with all its descendants.
type Process struct {
	// AtSite, unless nil, is called at the rare outcomes of sites, and at those with a trap.
	AtSite func(*probe.Site, *probe.Outcome)
	// AtEachSite, unless nil, is called at every site.
	AtEachSite func()
	// Observer is that of a living server, or nil.
	Observer probe.Observer

	pausedUntil time.Time
}

// Enter moves the calling goroutine into the process.
func (p *Process) Enter() { edited.setProcess(unsafe.Pointer(p)) }

// Leave takes the calling goroutine out of its process, so that nothing delays it.
func Leave() { edited.setProcess(nil) }

// Pause stops each goroutine at its next lock or select for a while. It can reach no disk, link or clock without one.
func (p *Process) Pause(duration time.Duration) {
	if until := time.Now().Add(duration); until.After(p.pausedUntil) {
		p.pausedUntil = until
	}
}

// Resume ends a pause within a second, and for all goroutines at once. If some continued earlier, gRPC could spin in
// them until the others have returned from a broken connection.
func (p *Process) Resume() {
	if next := nextSecond(); p.pausedUntil.After(next) {
		p.pausedUntil = next
	}
}

// nextSecond returns when paused goroutines next look whether their pause has been cut short.
func nextSecond() time.Time { return time.Now().Truncate(time.Second).Add(time.Second) }

// Sleep waits for a duration, and returns false if the context ends first.
func Sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	return ctx.Err() == nil
}

// OneOf returns a random one of some values.
func OneOf[T any](values ...T) T { return values[rand.N(len(values))] }
