package locked

import (
	"syscall"
	"time"
)

// One signal from outside must reach the job as exactly one signal, because many programs take a second signal as the
// order to skip their cleanup. Go does not reveal a signal's sender or target. But the holder, the witness (an idle
// shell in the caller's process group) and the supervisor have different places in the process tree, so which of them a
// signal hits shows what the job has already received:
//
//	sender                     holder  witness  supervisor  passed on to
//	kill PID                   x                            the job
//	kill $PPID, in the job                      x           the job
//	killall, pkill -P          x                x           the job
//	Ctrl-C, hang-up, kill %1   x       x                    the job's processes outside of the caller's group
//	systemctl stop             x       x        x           the job's processes that have left the unit's cgroup

const (
	// gatherTime is how long the holder waits for a sender that signals one process after another.
	gatherTime = 100 * time.Millisecond
	// reportPatience is how long a supervisor that got a signal waits for the holder to report the same signal.
	reportPatience = 5 * gatherTime
)

// A testimony says whether a signal to the holder also hit the witness, which is in the caller's process group.
type testimony int

const (
	witnessMissed testimony = iota
	witnessHit
	noWitness // the system lacks sh
)

// An arrival is all that is known of one signal from outside.
type arrival struct {
	signal        syscall.Signal
	witness       testimony
	hitSupervisor bool
	isHangUp      bool // the holder leads its session, and has lost its terminal
	atTerminal    bool // the job began in the caller's process group
}

// hitCallerGroup reports whether the job's processes in the caller's process group have already received the signal.
func (a arrival) hitCallerGroup() bool {
	isFromKeyboard := a.signal == syscall.SIGINT || a.signal == syscall.SIGQUIT
	return a.atTerminal && (a.witness == witnessHit || a.witness == noWitness && isFromKeyboard)
}

// isReload reports whether the signal is a command to a server process, such as a request to reload. Such a signal goes
// only to the first process, because it would kill the server's workers. Any other signal asks the job to end.
func (a arrival) isReload() bool {
	switch a.signal {
	case syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT:
		return false
	case syscall.SIGHUP:
		return !a.isHangUp && !a.hitCallerGroup() // A shell passes a hang-up on to the whole group.
	}
	return true
}

// delivery returns the delivery that passes the signal on to the processes that have not received it yet.
func (a arrival) delivery() delivery {
	d := delivery{signal: a.signal, isPassedOn: true, onlyFirst: a.isReload()}
	d.skipsUnit = a.hitSupervisor && a.witness == witnessHit
	d.skipsCallerGroup = !d.skipsUnit && a.hitCallerGroup()
	return d
}

// A delivery is a signal to be sent, by default to all processes of the job. The zero value sends none.
type delivery struct {
	signal syscall.Signal
	// isPassedOn is set if the signal came from outside. When the policy itself stops the job, it relies on no process
	// to relay signals.
	isPassedOn       bool
	onlyFirst        bool
	skipsCallerGroup bool
	skipsUnit        bool
}

// skips reports whether a process has received the signal already.
func (d delivery) skips(p process, callerGroup int) bool {
	return d.skipsUnit && !p.hasLeftUnit || d.skipsCallerGroup && p.group == callerGroup
}

// A process is one of a job's processes.
type process struct {
	id, parent, group int
	name              string
	hasLeftUnit       bool // it is in another cgroup than the supervisor
	relaysToGroup     bool // it leads its group, and sends it the signal that it gets, as timeout does
}

// The supervisor's command line names neither this program nor the job, so that a pkill of either spares it.
const supervisorName = "job-supervisor"

// targets returns the arguments for kill, in which a negative number is a group. Parents precede their children.
func (d delivery) targets(job []process, callerGroup int) (targets []int) {
	byID, isTarget := map[int]process{}, map[int]bool{}
	for _, p := range job {
		byID[p.id] = p
	}
	// The job of a nested 'driftless lock' gets the signal from its own supervisor, except for its processes in the
	// group of the nested holder.
	innerHolderGroup := map[int]int{}
	for _, p := range job {
		innerHolderGroup[p.id] = innerHolderGroup[p.parent]
		if p.name == supervisorName && innerHolderGroup[p.id] == 0 {
			innerHolderGroup[p.id] = byID[p.parent].group
		}
		target := -p.group // Signalling the group also reaches children that were forked since the search.
		switch inner := innerHolderGroup[p.id]; {
		case d.skips(p, callerGroup), d.isPassedOn && inner != 0 && p.group != inner:
			continue
		// Signal only this process, because other processes in its group must not get the signal.
		case p.group == callerGroup || p.group <= 1 || d.skipsUnit:
			target = p.id
		case d.isPassedOn && byID[p.group].relaysToGroup:
			target = p.group
		}
		if !isTarget[target] {
			isTarget[target] = true
			targets = append(targets, target)
		}
	}
	return targets
}
