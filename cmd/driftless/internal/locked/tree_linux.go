package locked

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// adoptOrphans makes this process a subreaper, so that neither a double fork nor setsid leaves its tree.
func adoptOrphans() error {
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0))
}

// canListProcesses reports whether /proc is mounted, and is of this PID namespace.
func canListProcesses() bool {
	self, err := os.Readlink("/proc/self")
	return err == nil && self == strconv.Itoa(os.Getpid())
}

// A tree is the descendants of this process, which is a subreaper.
type tree struct {
	first       *os.Process
	callerGroup int               // has processes that are not the job's
	foreign     []procfs.ProcStat // left out, with their descendants
}

// list returns parents before their children, so that no script sees a step die and begins the next.
func (t tree) list() []procfs.ProcStat {
	all, _ := procfs.AllProcs() // After a failure, the next round of SIGKILL searches again.
	children := map[int][]procfs.ProcStat{}
	for _, process := range all {
		stat, err := process.Stat()
		isSame := func(other procfs.ProcStat) bool { return other.PID == stat.PID && other.Starttime == stat.Starttime }
		if err == nil && !slices.ContainsFunc(t.foreign, isSame) {
			children[stat.PPID] = append(children[stat.PPID], stat)
		}
	}
	found := []procfs.ProcStat{{PID: os.Getpid()}}
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i].PID]...)
		delete(children, found[i].PID) // An ID that was reused during the search must not close a cycle.
	}
	return found[1:]
}

func (t tree) send(d delivery) {
	if d.to == firstProcess {
		if t.first != nil {
			_ = t.first.Signal(d.signal) // It may have ended.
		}
		return
	}
	sent := map[int]bool{}
	for _, process := range t.list() {
		target := process.PID
		if process.PGRP != t.callerGroup && process.PGRP > 1 {
			target = -process.PGRP // That includes the children that were forked since the search.
		} else if d.to == otherGroups {
			continue
		}
		if !sent[target] {
			sent[target] = true
			kill(target, d.signal)
		}
	}
}

func (t tree) waitForFirst() syscall.WaitStatus { return reapUntil(t.first.Pid) }

// waitForRest needs no search that could miss a process: a subreaper without children has no descendants.
func (tree) waitForRest() { reapUntil(0) }

// reapUntil reaps children until the given one has ended, or none is left.
func reapUntil(pid int) (status syscall.WaitStatus) {
	for {
		if ended, err := syscall.Wait4(-1, &status, syscall.WALL, nil); ended == pid || errors.Is(err, syscall.ECHILD) {
			return status
		}
	}
}

// orphans are the processes that the holder inherits from a dead supervisor.
type orphans struct{ tree }

func (orphans) waitForFirst() syscall.WaitStatus { return 0 }

// waitForRest has to search, because the holder may have foreign children too.
func (o orphans) waitForRest() {
	for left := o.list(); len(left) > 0; left = o.list() {
		time.Sleep(searchPause)
		for _, process := range left {
			_, _ = syscall.Wait4(process.PID, nil, syscall.WNOHANG|syscall.WALL, nil) // It may not be a child yet.
		}
	}
}
