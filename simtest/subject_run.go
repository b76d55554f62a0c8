package simtest

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/panics"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// The rules that a subject can break. Any other is one of Raft itself.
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

// snapshotInterval is after how many commands all servers are compared, the shadow is loaded anew, and garbage is tried.
const snapshotInterval = 4

// A subjectRun runs the subject under one seed. It implements [sim.Workload].
type subjectRun struct {
	subject    *Subject
	seed       uint64
	host       *sim.WorkloadRun
	options    *sim.Options
	clients    []Client
	history    []Operation
	applied    []step               // by index
	shadow     statemachine.Machine // has applied all that any server has, and was saved and loaded in between
	loaded     raft.Index           // the last command before that
	reloads    int                  // how often that has happened
	lagging    statemachine.Machine // the shadow before that
	streamed   statemachine.Machine // the last one that loaded a frozen state
	asked      statemachine.Machine // the last one that was loaded to repeat a query
	old        statemachine.Machine // the previous version, until the upgrade is final
	disk       *diskRun             // nil unless the machine is durable
	warnings   []string
	panicked   bool
	failed     bool
	recent     eventLog
	stamps     int64
	answers    int
	poisonByte byte // the latest value that poison wrote

	comparesJSON bool // in place of snapshots
}

// A step is what applying the command at an index did, on the server that was first.
type step struct {
	server                   int // 0: none
	command, response, state []byte
	view                     *view // of a machine on disk, which has a state only after some commands
}

// stepAt returns that of an index, which is empty if no server has applied a command there.
func (v *subjectRun) stepAt(index raft.Index) *step {
	for raft.Index(len(v.applied)) <= index {
		v.applied = append(v.applied, step{})
	}
	return &v.applied[index]
}

// takesSnapshotAt reports whether the checks that need several snapshots follow a command.
func (v *subjectRun) takesSnapshotAt(index raft.Index) bool {
	if v.comparesJSON { // The seed shifts the longer interval, so that no index is always left out.
		return (uint64(index)+v.seed)%typedSnapshotInterval == 0
	}
	return index%snapshotInterval == 0
}

// Begin implements [sim.Workload].
func (v *subjectRun) Begin(host *sim.WorkloadRun) {
	v.host = host
	v.clients = make([]Client, v.options.Clients)
	for i := range v.clients {
		v.clients[i] = Client{Number: i, host: host, current: -1}
	}
	v.catchPanic("New", func() { v.shadow = v.subject.New() })
	if v.subject.Old != nil {
		v.catchPanic("Old", func() { v.old = v.subject.Old() })
	}
	if v.shadow == nil {
		v.fail(panicRule, "New made no state machine")
		return
	}
	hosted := hosting.Describe(v.shadow)
	if hosted.Program.Database != nil {
		v.beginOnDisk()
	}
	v.comparesJSON = v.disk == nil && v.mayCompareJSON()
	var err error
	v.warnings, err = hosted.Check()
	if err != nil {
		v.fail(abilitiesRule, "a server would not start: "+err.Error())
	}
}

// Machine implements [sim.Workload].
func (v *subjectRun) Machine(server int) statemachine.Machine {
	v.recent.add(v.host, server, started, nil)
	memory := session.Memory{
		Slots:     make([]session.TableEntry, v.options.Sessions),
		Responses: make([]byte, int(v.options.Sessions)*session.CellBytes(v.subject.ResponseBytes)),
	}
	wrapped := new(session.Machine)
	wrapped.Format(&memory, v.newReplica(server))
	return wrapped
}

func (v *subjectRun) newReplica(server int) statemachine.Machine {
	if v.disk != nil {
		return v.newDiskReplica(server)
	}
	r := &replica{run: v, server: server}
	v.catchPanic("New", func() { r.machine = v.subject.New() })
	return r
}

// Next implements [sim.Workload].
func (v *subjectRun) Next(client int) (body []byte, question bool) {
	c := &v.clients[client]
	var o Operation
	v.catchPanic("Next", func() { o = v.nextAllowed(c) })
	if (o.Command == nil) == (o.Question == nil) {
		v.fail(workloadRule, "Next must return an Operation with a Command or a Question, and one of them only")
	}
	if len(o.Command) > v.subject.CommandBytes {
		v.fail(sizeRule, fmt.Sprintf("a command of %d bytes, but Subject.CommandBytes is %d: raise it", len(o.Command), v.subject.CommandBytes))
	}
	o.Client, o.Invoked, o.Returned = client, v.stamp(), neverReturned
	o.Command, o.Question = slices.Clone(o.Command), slices.Clone(o.Question)
	o.Response, o.Unknown, o.Stale = nil, false, false
	c.current = len(v.history)
	v.history = append(v.history, o)
	if o.Question != nil {
		return o.Question, true
	}
	return o.Command, false
}

// operationOf finds the operation that has these command bytes.
func (v *subjectRun) operationOf(command []byte) Operation {
	for i := range v.clients {
		c := &v.clients[i]
		for _, at := range slices.Concat(c.abandoned, []int{c.current}) {
			if at >= 0 && bytes.Equal(v.history[at].Command, command) {
				return v.history[at]
			}
		}
	}
	return Operation{Client: -1, Command: slices.Clone(command)}
}

// stamp returns the next logical time.
func (v *subjectRun) stamp() int64 {
	v.stamps++
	return v.stamps
}

// Answered implements [sim.Workload].
func (v *subjectRun) Answered(client int, response []byte, fresh bool) {
	c := &v.clients[client]
	o := &v.history[c.current]
	o.Response, o.Returned, o.Stale, o.at = slices.Clone(response), v.stamp(), !fresh, v.host.Now()
	c.Last, c.current = *o, -1
	v.answers++
	if v.failed {
		return
	}
	v.recent.add(v.host, 0, answered, o)
	if v.subject.Judge == nil {
		return
	}
	var err error
	v.catchPanic("Judge", func() { err = v.subject.Judge(o) })
	if err != nil {
		v.fail(judgeRule, fmt.Sprintf("client %d %s: %v", client, v.describe(o), err))
	}
}

// Lost implements [sim.Workload].
func (v *subjectRun) Lost(client int) {
	c := &v.clients[client]
	o := &v.history[c.current]
	o.Unknown = true
	c.abandoned = append(c.abandoned, c.current)
	c.Last, c.current = *o, -1
}

// Over implements [sim.Workload].
func (v *subjectRun) Over(client int) {
	c := &v.clients[client]
	for _, at := range c.abandoned {
		v.history[at].Returned = v.stamp()
	}
	c.abandoned = c.abandoned[:0]
}

// fail ends the run.
func (v *subjectRun) fail(rule, what string) {
	v.failed = true // only the first failure counts
	v.host.Fail(rule, what)
}

// describe says what an operation asked for, and what it was answered.
func (v *subjectRun) describe(o *Operation) (text string) {
	if v.subject.Describe != nil {
		defer func() {
			if cause := recover(); cause != nil {
				text = fmt.Sprintf("does what Describe panics at: %v", cause)
			}
		}()
		return v.subject.Describe(o)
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

// catchPanic calls the subject's code and turns a panic into a broken rule.
func (v *subjectRun) catchPanic(what string, call func()) {
	if v.failed {
		return
	}
	defer func() {
		if cause := recover(); cause != nil {
			v.panicked = true
			v.fail(panicRule, fmt.Sprintf("%s panicked: %v (%s)", what, cause, panics.Origin(string(debug.Stack()), 4, "simtest.(*subjectRun)")))
		}
	}()
	call()
}
