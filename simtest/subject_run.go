package simtest

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/sim/panics"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// These are the names of the invariants that a subject can violate. Any other name is an invariant of Raft itself.
const (
	panicRule       = "machine-panic"
	replicaRule     = "machine-determinism"
	snapshotRule    = "machine-snapshot"
	queryRule       = "machine-query"
	sizeRule        = "machine-size"
	upgradeRule     = "machine-upgrade"
	transactionRule = "machine-transaction"
	abilitiesRule   = "machine-abilities"
	workloadRule    = "workload"
	checkRule       = "check"
	judgeRule       = "judge"
	historyRule     = "history"
	repetitionRule  = "repetition"
	vacuityRule     = "vacuity"
)

// snapshotInterval is the number of log entries between the expensive checks: comparing the states of all servers,
// reloading the shadow from a snapshot, and feeding corrupt input to a state machine.
const snapshotInterval = 4

// A subjectRun tests the subject with one seed. It implements [sim.Workload].
//
// The test has no specification of the state machine, so it compares copies of the state machine with each other. Each
// simulated server has a [replica]. The first server to apply an entry records the outcome as a [step], and every later
// server must match that step.
//
// The simulated servers take and load too few snapshots to test them well. So one more state machine, the shadow,
// applies each command along with the first server, and is replaced by a copy from its own snapshot every few entries.
// Anything that a snapshot loses soon makes the shadow differ from the servers.
//
// A state machine with a database can't be compared by its snapshots, and is tested as described at [diskRun].
type subjectRun struct {
	subject *Subject
	seed    uint64
	host    *sim.WorkloadRun
	options *sim.Options
	clients []Client
	history []Operation
	// applied holds the step of each command, by log index.
	applied []step
	// shadow has applied every command that any server has applied, and has been saved and loaded in between.
	shadow statemachine.Machine
	// loaded is the index after which the shadow was last reloaded, and reloads counts those reloads.
	loaded  raft.Index
	reloads int
	// lagging is the previous shadow, which the last reload replaced. It stands in for a follower that has fallen
	// behind.
	lagging statemachine.Machine
	// streamed is the state machine that last loaded a snapshot from a stream, in [subjectRun.freeze].
	streamed statemachine.Machine
	// asked is the state machine that last loaded a snapshot in order to repeat a query.
	asked statemachine.Machine
	// old runs the application's previous version. It is nil without Subject.Old, and once the upgrade is finalized.
	old   statemachine.Machine
	names methodNames
	// disk is nil unless the state machine has a database.
	disk     *diskRun
	warnings []string
	panicked bool
	failed   bool
	recent   eventLog
	stamps   int64 // the latest logical time
	answers  int
	// poisonByte is the value that poison wrote last.
	poisonByte byte

	// comparesJSON is true if states are compared by their JSON instead of their snapshots. See typed_state.go.
	comparesJSON bool
}

// A step records what the command at one index did on the first server that applied it.
type step struct {
	// server is 0 if no server has applied a command at this index.
	server                   int
	command, response, state []byte
	// view is set only for a state machine with a database, whose state is recorded only after some commands.
	view *view
}

// stepAt returns the step at an index. The step is empty if no server has applied a command there.
func (r *subjectRun) stepAt(index raft.Index) *step {
	for raft.Index(len(r.applied)) <= index {
		r.applied = append(r.applied, step{})
	}
	return &r.applied[index]
}

// takesSnapshotAt reports whether the expensive checks, which need several snapshots, follow the command at an index.
func (r *subjectRun) takesSnapshotAt(index raft.Index) bool {
	if r.comparesJSON {
		// Adding the seed makes different seeds check different indexes.
		return (uint64(index)+r.seed)%typedSnapshotInterval == 0
	}
	return index%snapshotInterval == 0
}

// Begin implements [sim.Workload].
func (r *subjectRun) Begin(host *sim.WorkloadRun) {
	r.host = host
	r.clients = make([]Client, r.options.Clients)
	for i := range r.clients {
		r.clients[i] = Client{Number: i, host: host, current: -1}
	}
	r.catchPanic("New", func() { r.shadow = r.subject.New() })
	if r.subject.Old != nil {
		r.catchPanic("Old", func() { r.old = r.subject.Old() })
	}
	if r.shadow == nil {
		r.fail(panicRule, "New made no state machine")
		return
	}
	r.names = methodNamesOf(r.shadow)
	hosted := hosting.Describe(r.shadow)
	if hosted.Program.Database != nil {
		r.beginOnDisk()
	}
	r.comparesJSON = r.disk == nil && r.mayCompareJSON()
	var err error
	r.warnings, err = hosted.Check()
	if err != nil {
		r.fail(abilitiesRule, "a server would not start: "+err.Error())
	}
}

// Machine implements [sim.Workload].
func (r *subjectRun) Machine(server int) statemachine.Machine {
	r.recent.add(r.host, server, started, nil)
	memory := session.Memory{
		Slots:     make([]session.TableEntry, r.options.Sessions),
		Responses: make([]byte, int(r.options.Sessions)*session.CellBytes(r.subject.ResponseBytes)),
	}
	wrapped := new(session.Machine)
	wrapped.Format(&memory, r.newReplica(server))
	return wrapped
}

func (r *subjectRun) newReplica(server int) statemachine.Machine {
	if r.disk != nil {
		return r.newDiskReplica(server)
	}
	created := &replica{run: r, server: server}
	r.catchPanic("New", func() { created.machine = r.subject.New() })
	return created
}

// Next implements [sim.Workload].
func (r *subjectRun) Next(client int) (body []byte, question bool) {
	c := &r.clients[client]
	var o Operation
	r.catchPanic("Next", func() { o = r.nextAllowed(c) })
	if (o.Command == nil) == (o.Question == nil) {
		r.fail(workloadRule, "Next must return an Operation with a Command or a Question, and one of them only")
	}
	if len(o.Command) > r.subject.CommandBytes {
		r.fail(sizeRule, fmt.Sprintf("a command of %d bytes, but Subject.CommandBytes is %d: raise it",
			len(o.Command), r.subject.CommandBytes))
	}
	o.Client = client
	o.Invoked = r.stamp()
	o.Returned = neverReturned
	o.Command = slices.Clone(o.Command)
	o.Question = slices.Clone(o.Question)
	o.Response = nil
	o.Unknown = false
	o.Stale = false
	c.current = len(r.history)
	r.history = append(r.history, o)
	if o.Question != nil {
		return o.Question, true
	}
	return o.Command, false
}

// operationOf returns the pending or abandoned operation that has these command bytes, or a placeholder with client -1.
func (r *subjectRun) operationOf(command []byte) Operation {
	for i := range r.clients {
		c := &r.clients[i]
		for _, at := range slices.Concat(c.abandoned, []int{c.current}) {
			if at >= 0 && bytes.Equal(r.history[at].Command, command) {
				return r.history[at]
			}
		}
	}
	return Operation{Client: -1, Command: slices.Clone(command)}
}

// stamp returns the next logical time.
func (r *subjectRun) stamp() int64 {
	r.stamps++
	return r.stamps
}

// Answered implements [sim.Workload].
func (r *subjectRun) Answered(client int, response []byte, fresh bool) {
	c := &r.clients[client]
	o := &r.history[c.current]
	o.Response = slices.Clone(response)
	o.Returned = r.stamp()
	o.Stale = !fresh
	o.at = r.host.Now()
	c.Last = *o
	c.current = -1
	r.answers++
	if r.failed {
		return
	}
	r.recent.add(r.host, 0, answered, o)
	if r.subject.Judge == nil {
		return
	}
	var err error
	r.catchPanic("Judge", func() { err = r.subject.Judge(o) })
	if err != nil {
		r.fail(judgeRule, fmt.Sprintf("client %d %s: %v", client, r.describe(o), err))
	}
}

// Lost implements [sim.Workload].
func (r *subjectRun) Lost(client int) {
	c := &r.clients[client]
	o := &r.history[c.current]
	o.Unknown = true
	c.abandoned = append(c.abandoned, c.current)
	c.Last = *o
	c.current = -1
}

// Over implements [sim.Workload].
func (r *subjectRun) Over(client int) {
	c := &r.clients[client]
	for _, at := range c.abandoned {
		r.history[at].Returned = r.stamp()
	}
	c.abandoned = c.abandoned[:0]
}

// fail ends the run because an invariant is violated. Only the first failure of a run is reported.
func (r *subjectRun) fail(rule, what string) {
	r.failed = true
	r.host.Fail(rule, what)
}

// describe formats an operation and its response for a failure report.
func (r *subjectRun) describe(o *Operation) (text string) {
	if r.subject.Describe != nil {
		defer func() {
			if cause := recover(); cause != nil {
				text = fmt.Sprintf("does what Describe panics at: %v", cause)
			}
		}()
		return r.subject.Describe(o)
	}
	text = "commands " + quoteBytes(o.Command)
	if o.Question != nil {
		text = "asks " + quoteBytes(o.Question)
	}
	if o.Unknown {
		return text + ", without an answer"
	}
	return fmt.Sprintf("%s, and is answered %s", text, quoteBytes(o.Response))
}

// catchPanic calls the subject's code, and reports a panic as a violated invariant. It does nothing once the run has
// failed.
func (r *subjectRun) catchPanic(what string, call func()) {
	if r.failed {
		return
	}
	defer func() {
		if cause := recover(); cause != nil {
			r.panicked = true
			origin := panics.Origin(string(debug.Stack()), 4, "simtest.(*subjectRun)")
			r.fail(panicRule, fmt.Sprintf("%s panicked: %v (%s)", what, cause, origin))
		}
	}()
	call()
}
