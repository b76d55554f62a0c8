package embedded

import (
	"sync/atomic"

	"github.com/driftless-raft/driftless/raft"
)

// TasksMax is the maximum number of tasks in an executor.
const TasksMax = 8

// Never is the deadline that a [Task] returns if it needs to be polled only when it is woken.
const Never = raft.Instant(1<<64 - 1)

// A Task is a unit of cooperative multitasking.
type Task interface {
	// Poll does the pending work without blocking. It returns the time at which the task must be polled again even if
	// it is not woken, or [Never]. A time that is not after now means as soon as possible.
	Poll(now raft.Instant) raft.Instant
}

// A Processor provides an executor's clock and sleep. An interrupt that
// becomes pending between Mask and Unmask must end Wait, and be handled by
// Unmask at the latest. PRIMASK and WFI on a Cortex-M behave this way, as do
// mstatus.MIE and WFI on RISC-V.
type Processor interface {
	// Now returns the time of a monotonic clock.
	Now() raft.Instant
	// Mask disables the handling of interrupts.
	Mask()
	// Wait sleeps until an interrupt is pending or the deadline arrives. It
	// may return earlier.
	Wait(until raft.Instant)
	// Unmask enables the handling of interrupts again.
	Unmask()
}

// An Executor runs up to [TasksMax] tasks in turn on one CPU. It polls a task when the task has been woken or its
// deadline is due, and puts the CPU to sleep when no task is ready. Call [Executor.Init] first. Only [Executor.Wake]
// may be called concurrently with other methods, for example from an interrupt handler.
type Executor struct {
	processor Processor
	tasks     [TasksMax]task
	count     int
	woken     atomic.Uint32 // the tasks to be polled, a bit each
	sleeps    uint32
}

type task struct {
	task     Task
	deadline raft.Instant
	polls    Polls
}

// Polls counts how often a task was polled, by cause. The counters wrap around at 2³².
type Polls struct {
	// Woken counts the polls after an interrupt handler or a task had called [Executor.Wake].
	Woken uint32
	// Due counts the other polls, which happened because the task's deadline was due.
	Due uint32
}

// Init initializes an executor without tasks.
func (e *Executor) Init(p Processor) {
	e.processor = p
	e.count, e.sleeps = 0, 0
	e.woken.Store(0)
}

// Add adds a task and wakes it. It returns the task's number for [Executor.Wake], counted from 0. Add panics if the
// executor already has [TasksMax] tasks.
func (e *Executor) Add(t Task) int {
	number := e.count
	e.tasks[number] = task{task: t, deadline: Never}
	e.count++
	e.Wake(number)
	return number
}

// Wake schedules a task for polling. Interrupts and tasks may call it at any
// time.
func (e *Executor) Wake(number int) {
	for bit := uint32(1) << number; ; {
		before := e.woken.Load()
		if e.woken.CompareAndSwap(before, before|bit) {
			return
		}
	}
}

// Run is a board's main loop: it calls Turn forever. The task that drives the Raft core is [Node.Poll].
func (e *Executor) Run() {
	for {
		e.Turn()
	}
}

// Turn polls each ready task once, or sleeps if there are none.
func (e *Executor) Turn() {
	woken := e.woken.Swap(0)
	now := e.processor.Now()
	polled := false
	for i := range e.tasks[:e.count] {
		t := &e.tasks[i]
		switch {
		case woken>>i&1 != 0:
			t.polls.Woken++
		case t.deadline <= now:
			t.polls.Due++
		default:
			continue
		}
		t.deadline = t.task.Poll(now)
		polled = true
	}
	if !polled {
		e.sleep()
	}
}

// sleep waits for the earliest deadline. To avoid a lost wakeup, the last
// check for woken tasks runs with interrupts masked: a later interrupt stays
// pending and makes Wait return at once.
func (e *Executor) sleep() {
	until := Never
	for i := range e.tasks[:e.count] {
		until = min(until, e.tasks[i].deadline)
	}
	e.processor.Mask()
	if e.woken.Load() == 0 {
		e.sleeps++
		e.processor.Wait(until)
	}
	e.processor.Unmask()
}

// Tasks returns the number of tasks that have been added.
func (e *Executor) Tasks() int { return e.count }

// Polls returns how often the task with the given number has been polled since it was added.
func (e *Executor) Polls(number int) Polls { return e.tasks[number].polls }

// Sleeps returns how often the executor has put the CPU to sleep since [Executor.Init], modulo 2³².
func (e *Executor) Sleeps() uint32 { return e.sleeps }
