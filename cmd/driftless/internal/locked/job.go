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
	Grace        time.Duration // between SIGTERM and SIGKILL
	TrustedUntil instant       // unless an update extends it
	AtTerminal   bool
	KeepsDaemons bool // after a normal end
}

func (j job) command(s cli.Streams) *exec.Cmd {
	command := exec.Command(j.Arguments[0], j.Arguments[1:]...)
	command.Stdin, command.Stdout, command.Stderr, command.Env = s.In, s.Out, s.ErrFile(), j.Environment
	return command
}

// A result says how a job has ended.
type result struct {
	Status         syscall.WaitStatus // of the first process
	StartError     string
	Lost           bool           // the job was stopped because the lock was lost
	SupervisorDied bool           // the job was stopped because of that, and Status is the supervisor's
	HasSurvivors   bool           // they were spared, or could not be stopped
	GivenUpBy      syscall.Signal // has ended the wait for processes that could not be stopped
}

// exitCode follows the shells for a command that a signal has ended.
func (r result) exitCode() int {
	if r.Status.Signaled() {
		return 128 + int(r.Status.Signal())
	}
	return r.Status.ExitStatus()
}

// processes are those of a running job, as far as the system can find them.
type processes interface {
	send(delivery)
	names() []string // of those that live, for messages
	waitForFirst() syscall.WaitStatus
	waitForRest()
}

// supervise carries out a policy until all processes have ended, or the policy leaves them. Then the wait for them ends
// only with this program, which exits next.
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
	if _ = command.Wait(); command.ProcessState != nil { // The state says more than the error.
		status, _ = command.ProcessState.Sys().(syscall.WaitStatus)
	}
	return status
}

// notify is [signal.Notify], but a signal that is ignored, as under nohup, stays so for the job to inherit.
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
