package embedded

import (
	"sync/atomic"

	"github.com/driftless-raft/driftless/raft"
)

// TasksMax is the maximum number of tasks in an executor.
const TasksMax = 8

// Never is a deadline that does not come.
const Never = raft.Instant(1<<64 - 1)

// A Task is a unit of cooperative multitasking.
type Task interface {
	// Poll does the pending work without blocking. It returns the time at
	// which to poll it again even without a Wake, or Never. A time up to now
	// means immediately.
	Poll(now raft.Instant) raft.Instant
}

// A Processor provides an executor's clock and sleep. An interrupt that
// becomes pending between Mask and Unmask must end Wait, and be handled by
// Unmask at the latest. PRIMASK and WFI on a Cortex-M behave this way, as do
// mstatus.MIE and WFI on RISC-V.
type Processor interface {
	Now() raft.Instant
	// Mask keeps interrupts from being handled.
	Mask()
	// Wait sleeps until an interrupt is pending or the deadline arrives. It
	// may return earlier.
	Wait(until raft.Instant)
	// Unmask ends Mask.
	Unmask()
}

// An Executor runs a fixed number of tasks on one processor, each in its turn: when it
// was woken, or when its deadline has come. When there is nothing to do the processor
// sleeps. The zero value is ready for Init.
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

// Polls counts, modulo 2³², why a task was polled.
type Polls struct {
	Woken uint32 // after Wake, from an interrupt or a task
	Due   uint32 // its deadline had come
}

// Init initializes an executor without tasks.
func (e *Executor) Init(p Processor) {
	e.processor = p
	e.count, e.sleeps = 0, 0
	e.woken.Store(0)
}

// Add adds and wakes a task, and returns its number, starting at 0. At most
// TasksMax tasks may be added.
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

// Tasks is how many tasks there are.
func (e *Executor) Tasks() int { return e.count }

// Polls says why a task was polled since Init.
func (e *Executor) Polls(number int) Polls { return e.tasks[number].polls }

// Sleeps counts, modulo 2³², how often the processor was sent to sleep.
func (e *Executor) Sleeps() uint32 { return e.sleeps }
