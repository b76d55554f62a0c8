//go:build unix

package main

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// A workload runs clients while faults are injected.
type workload struct {
	fleet      *fleet
	history    history
	appliedLog appliedLog
	faults     faultInjector
}

func newWorkload(f *fleet, cuts int) *workload {
	return &workload{
		fleet:      f,
		appliedLog: appliedLog{fleet: f, entries: map[uint64]entry{}, cursors: make([]cursor, len(f.boards))},
		faults:     faultInjector{fleet: f, random: f.random, wanted: cuts},
	}
}

// run runs the clients and the faults, and then checks the result.
func (w *workload) run(ctx context.Context, duration time.Duration, progress func(uint64)) error {
	within, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	stopped, reading := make(chan struct{}), make(chan struct{})
	var working, following sync.WaitGroup
	for number := range clients {
		c := &client{
			number: number + 1, fleet: w.fleet, history: &w.history,
			random: rand.New(rand.NewPCG(w.faults.random.Uint64(), 0)),
		}
		working.Go(func() { failOn(c.run(within, stopped), fail) })
	}
	following.Go(func() { failOn(w.appliedLog.follow(within, reading), fail) })

	failOn(w.faults.run(within, time.Now().Add(duration), progress), fail)
	close(stopped)
	overdue := time.AfterFunc(waitTimeout, func() {
		fail(verdict.FindingError("a client got no answer although no fault is active"))
	})
	working.Wait()
	overdue.Stop()
	if within.Err() == nil {
		failOn(w.checkConvergence(within), fail)
	}
	close(reading)
	following.Wait()
	if within.Err() == nil {
		failOn(w.appliedLog.complete(within), fail)
	}
	if within.Err() != nil {
		return context.Cause(within)
	}
	return w.check()
}

// failOn cancels the run if err is not nil.
func failOn(err error, fail context.CancelCauseFunc) {
	if err != nil {
		fail(err)
	}
}

// checkConvergence waits until all boards agree, reads every register once
// more and compares the boards.
func (w *workload) checkConvergence(ctx context.Context) error {
	if err := w.fleet.awaitAgreement(ctx); err != nil {
		return err
	}
	last := &client{number: clients + 1, fleet: w.fleet, history: &w.history, random: w.faults.random}
	for number := range uint8(registers) {
		o := &operation{register: number}
		o.Client = last.number
		if err := last.read(ctx, o); err != nil {
			return err
		}
	}
	if err := w.fleet.awaitAgreement(ctx); err != nil {
		return err
	}
	return w.fleet.compareRegisters(ctx)
}
