package locked

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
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
	first *os.Process
	// callerGroup is the caller's process group, which also has processes outside the job.
	callerGroup int
	foreign     []procfs.ProcStat // foreign processes are not part of the job, and neither are their descendants.
}

// list returns the job's processes, with parents before their children. Signalling them in that order keeps a script
// from seeing one step die and starting the next.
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
	if d.onlyFirst {
		t.sendToFirst(d)
		return
	}
	var job []process
	for _, p := range t.list() {
		job = append(job, process{
			id: p.PID, parent: p.PPID, group: p.PGRP, name: p.Comm,
			hasLeftUnit: d.skipsUnit && hasLeftUnit(p.PID), relaysToGroup: d.isPassedOn && relaysToGroup(p, d.signal),
		})
	}
	for _, target := range d.targets(job, t.callerGroup) {
		kill(target, d.signal)
	}
}

func (t tree) sendToFirst(d delivery) {
	if t.first == nil {
		return
	}
	group, _ := syscall.Getpgid(t.first.Pid)
	if !d.skips(process{group: group, hasLeftUnit: hasLeftUnit(t.first.Pid)}, t.callerGroup) {
		_ = t.first.Signal(d.signal) // It may have ended.
	}
}

func hasLeftUnit(pid int) bool {
	own, _ := os.ReadFile("/proc/self/cgroup") // Without cgroups, both are empty.
	other, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	return !slices.Equal(own, other)
}

// relaysToGroup reports whether a process is the timeout command, and will relay the signal to its group. That command
// relays each kind of signal only once, and then no longer catches it.
func relaysToGroup(p procfs.ProcStat, number syscall.Signal) bool {
	if p.Comm != "timeout" || p.PID != p.PGRP || p.State == "Z" {
		return false
	}
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.PID))
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID)) // A process that has ended catches nothing.
	_, mask, _ := strings.Cut(string(status), "SigCgt:")
	var caught uint64
	_, _ = fmt.Sscanf(mask, "%x", &caught)
	return caught&(1<<(number-1)) != 0 && !foregroundFlag.Match(line)
}

// foregroundFlag matches the flag with which timeout relays only to its child. Its flags end at the duration.
var foregroundFlag = regexp.MustCompile(
	`^[^\x00]*(\x00(-[pv]*[ks]|--kill-after|--signal)\x00[^\x00]*|\x00-[^\x00]*)*\x00-(-|[pv]*)f`)

func (t tree) names() (names []string) {
	for _, p := range t.list() {
		if p.State != "Z" {
			names = append(names, fmt.Sprintf("process %d (%q)", p.PID, p.Comm))
		}
	}
	return names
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

// waitForRest has to poll the process list, because the holder may also have children that are not part of the job.
func (o orphans) waitForRest() {
	for left := o.list(); len(left) > 0; left = o.list() {
		time.Sleep(searchPause)
		for _, process := range left {
			_, _ = syscall.Wait4(process.PID, nil, syscall.WNOHANG|syscall.WALL, nil) // It may not be a child yet.
		}
	}
}
