package locked

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

const supervisorFlag = "--holder-socket"

// now reads a clock that also counts the time during which the system was suspended.
func now() instant {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) // Every kernel that Go supports has this clock.
	return instant(t.Nano())
}

// run is the holder's side: it sends the job and the updates to a supervisor, and waits for the result.
func (j job) run(s cli.Streams, updates <-chan update) result {
	if !canListProcesses() || adoptOrphans() != nil {
		return j.runDirectly(s, updates)
	}
	var witness groupWitness
	witness.start()
	defer func() { witness.stop() }() // No signal needs its testimony any more.
	if !j.AtTerminal {
		signal.Ignore(suspending...) // No shell would resume the job, which inherits this.
	}
	// A script that ends in "exec driftless lock" may have left children that are no part of the job.
	left := orphans{tree{callerGroup: syscall.Getpgrp(), foreign: tree{}.list()}}
	supervisor, socket, err := startSupervisor(s, j.AtTerminal)
	if err != nil {
		return result{StartError: fmt.Sprint("the job's supervisor could not be started: ", err)}
	}
	defer func() { _ = socket.Close() }()
	ended := make(chan result)
	go func() {
		var r result
		err := gob.NewDecoder(socket).Decode(&r)
		if status := waitFor(supervisor); err != nil {
			r = result{Status: status, SupervisorDied: true}
		}
		ended <- r
	}()
	encoder := gob.NewEncoder(socket)
	_ = encoder.Encode(j) // A write fails only if the supervisor has ended, which the reader reports.
	r := j.relay(updates, &witness, ended, func(u update) {
		_ = encoder.Encode(u)
		_ = supervisor.Process.Signal(syscall.SIGCONT) // A paused supervisor could not stop the job.
	})
	if r.SupervisorDied {
		witness.stop()
		p := newPolicy(j)
		p.lose(now())
		r.GivenUpBy = supervise(left, p, updates, s.Err).GivenUpBy
	}
	return r
}

// relay sends updates to the supervisor until the supervisor has exited. Signals are collected for [gatherTime], during
// which a repeated signal counts once. Then the witness is asked about each signal separately, because one signal may
// have gone to the group and the next only to the holder.
func (j *job) relay(updates <-chan update, witness *groupWitness, ended <-chan result, send func(update)) result {
	var gathered []syscall.Signal
	var gatheringEnds <-chan time.Time
	// The kernel tells only the leader of a session of a hang-up. Under "ssh -t" that is this process, and not a shell.
	session, _ := unix.Getsid(0)
	mayHangUp := j.AtTerminal && session == os.Getpid()
	for {
		select {
		case u := <-updates:
			switch {
			case u.Signal == 0:
				j.TrustedUntil = max(j.TrustedUntil, u.TrustedUntil)
				send(u)
			case len(gathered) == 0:
				gathered, gatheringEnds = append(gathered, u.Signal), time.After(gatherTime)
			case !slices.Contains(gathered, u.Signal):
				gathered = append(gathered, u.Signal)
			}
		case <-gatheringEnds:
			testimonyOn := witness.stop()
			for _, number := range gathered {
				isHangUp := mayHangUp && number == syscall.SIGHUP && !hasTerminal()
				mayHangUp = mayHangUp && !isHangUp
				send(update{Signal: number, Witness: testimonyOn(number), IsHangUp: isHangUp})
			}
			gathered = nil
			// The signals are reported before the next witness starts, which can be slow on a busy machine. If the report
			// took longer than [reportPatience], the supervisor would forward the signal itself, and the job would get it twice.
			witness.start()
		case r := <-ended:
			return r
		}
	}
}

func startSupervisor(s cli.Streams, atTerminal bool) (*exec.Cmd, *os.File, error) {
	// The supervisor inherits its end of the socket under the same descriptor number. ExtraFiles would overwrite a
	// descriptor 3 that is meant for the job.
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	syscall.CloseOnExec(ends[0])
	defer func() { _ = syscall.Close(ends[1]) }()
	supervisor := &exec.Cmd{
		Path:  "/proc/self/exe", // An upgrade may have replaced the program's file during the wait.
		Args:  []string{supervisorName, supervisorFlag, strconv.Itoa(ends[1])},
		Stdin: s.In, Stdout: s.OutFile(), Stderr: s.ErrFile(),
		SysProcAttr: &syscall.SysProcAttr{Setsid: !atTerminal},
	}
	if err := supervisor.Start(); err != nil {
		return nil, nil, errors.Join(err, syscall.Close(ends[0]))
	}
	return supervisor, os.NewFile(uintptr(ends[0]), "supervisor"), nil
}

// RunAsSupervisor runs a job and returns true, if the program's arguments are those of a job's supervisor.
func RunAsSupervisor(arguments []string, s cli.Streams) bool {
	if len(arguments) != 2 || arguments[0] != supervisorFlag {
		return false
	}
	descriptor, err := strconv.Atoi(arguments[1])
	if err != nil {
		return false
	}
	syscall.CloseOnExec(descriptor)
	_ = os.WriteFile("/proc/self/comm", []byte(supervisorName), 0) // Otherwise top shows it as "exe".
	socket := os.NewFile(uintptr(descriptor), "holder")
	decoder := gob.NewDecoder(socket)
	var j job
	if decoder.Decode(&j) != nil {
		return true // The holder has died.
	}
	signals, updates := make(chan os.Signal, signalsMax), make(chan update)
	notify(signals, forwarded...) // A job may signal its parent, believing that the parent is the holder.
	if j.AtTerminal {
		notify(make(chan os.Signal, 1), suspending...) // Unlike an ignored signal, a caught one is not inherited.
	}
	ctx, end := context.WithCancel(context.Background())
	var tasks sync.WaitGroup
	tasks.Go(func() { reportSignals(ctx, signals, updates, update{AtSupervisor: true}) })
	tasks.Go(func() {
		for u := (update{}); decoder.Decode(&u) == nil; u = (update{}) {
			report(ctx, updates, u)
		}
		report(ctx, updates, update{Lost: true})
	})
	_ = gob.NewEncoder(socket).Encode(j.runAsSubreaper(s, updates)) // The holder may have died.
	end()
	_ = socket.Close()
	tasks.Wait()
	return true
}

// runAsSubreaper is the supervisor's side.
func (j job) runAsSubreaper(s cli.Streams, updates <-chan update) result {
	if err := adoptOrphans(); err != nil {
		return result{StartError: err.Error()}
	}
	if now() >= j.TrustedUntil {
		return result{Lost: true}
	}
	// Pdeathsig is the last resort if both the supervisor and the holder are killed. It fires when the thread that
	// started the process exits, so that thread must stay alive.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	command := j.command(s)
	// At a terminal the job stays in the caller's group, so prompts, pipes and keys work as without the lock.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: !j.AtTerminal, Pdeathsig: syscall.SIGKILL}
	if err := command.Start(); err != nil {
		return result{StartError: err.Error()}
	}
	running := tree{first: command.Process, callerGroup: syscall.Getpgrp()}
	if j.AtTerminal {
		// The supervisor must survive "kill -9 %1". In another group of the same session, it would look to the kernel
		// like a shell with job control, and Ctrl-Z would suspend a job that no shell can resume.
		_, _ = syscall.Setsid() // It fails only for the leader of a group.
	}
	return supervise(running, newPolicy(j), updates, s.Err)
}
