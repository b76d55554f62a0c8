package locked

import (
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

// A job is a command with all its descendants. Its fields are exported so that it can be sent to the supervisor.
type job struct {
	Arguments    []string
	Environment  []string
	Grace        time.Duration // Grace is the time between SIGTERM and SIGKILL.
	TrustedUntil instant       // TrustedUntil is when the lock counts as lost, unless an update extends it.
	AtTerminal   bool
	KeepsDaemons bool // KeepsDaemons leaves the remaining processes running after a normal exit.
}

func (j job) command(s cli.Streams) *exec.Cmd {
	command := exec.Command(j.Arguments[0], j.Arguments[1:]...)
	command.Stdin, command.Stdout, command.Stderr, command.Env = s.In, s.OutFile(), s.ErrFile(), j.Environment
	return command
}

// A result says how a job has ended.
type result struct {
	Status         syscall.WaitStatus // Status is the status of the first process.
	StartError     string
	Lost           bool           // the job was stopped because the lock was lost
	SupervisorDied bool           // The job was stopped because the supervisor died, whose status is in Status.
	HasSurvivors   bool           // Some processes were spared, or could not be stopped.
	GivenUpBy      syscall.Signal // This signal ended the wait for processes that could not be stopped.
}

// exitCode returns the first process's exit code or, as shells do, 128 plus the number of the signal that killed it.
func (r result) exitCode() int {
	if r.Status.Signaled() {
		return 128 + int(r.Status.Signal())
	}
	return r.Status.ExitStatus()
}

// processes gives access to the processes of a running job, as far as the system can find them.
type processes interface {
	send(delivery)
	names() []string // names describes the live processes, for messages.
	waitForFirst() syscall.WaitStatus
	waitForRest()
}

// supervise carries out a policy until all processes have exited, or the policy decides to leave them running. In the
// second case, the goroutine that waits for them ends only with this program, which exits next.
func supervise(running processes, p *policy, updates <-chan update, messages io.Writer) (r result) {
	ended := make(chan syscall.WaitStatus, 1)
	go func() {
		defer close(ended)
		ended <- running.waitForFirst()
		running.waitForRest()
	}()
	notify(make(chan os.Signal, 1), syscall.SIGPIPE) // A message to a closed pipe must not end the supervision.
	leftovers := leftoverReport{to: messages, named: map[string]bool{}}
	defer leftovers.flush()
	send := func(d delivery) {
		if d.signal != 0 {
			running.send(d)
		}
	}
	for {
		s := p.due(now())
		leftovers.note(s, p, running)
		send(s.delivery)
		r.Lost = p.isLost
		if s.leaves {
			r.HasSurvivors, r.GivenUpBy = true, p.givesUpBy
			return r
		}
		select {
		case <-time.After(s.next - now()):
		case u := <-updates:
			send(p.apply(u, now()))
		case status, isFirst := <-ended:
			if !isFirst {
				return r
			}
			r.Status = status
			p.firstEnded(now(), status.Signaled())
		}
	}
}

func waitFor(command *exec.Cmd) (status syscall.WaitStatus) {
	if _ = command.Wait(); command.ProcessState != nil { // ProcessState says more than the error of Wait.
		status, _ = command.ProcessState.Sys().(syscall.WaitStatus)
	}
	return status
}

// notify is like [signal.Notify], but a signal that is ignored, as under nohup, stays ignored so that the job inherits
// that.
func notify(to chan<- os.Signal, signals ...os.Signal) {
	for _, one := range signals {
		if !signal.Ignored(one) {
			signal.Notify(to, one)
		}
	}
}

func numberOf(s os.Signal) syscall.Signal {
	number, _ := s.(syscall.Signal)
	return number
}
