package locked

import (
	"io"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// A groupWitness distinguishes Ctrl-C, which the job has received too, from "kill -INT", which must be passed on. Go
// does not reveal a signal's sender. So an idle cat waits in the process group, and dies of any signal to that group.
type groupWitness struct {
	cat   *exec.Cmd // nil if none runs
	input io.Closer
}

func (w *groupWitness) start() {
	cat := exec.Command("cat")
	if input, err := cat.StdinPipe(); err == nil && cat.Start() == nil {
		w.cat, w.input = cat, input
		_ = unix.Prlimit(cat.Process.Pid, unix.RLIMIT_CORE, &unix.Rlimit{}, nil) // SIGQUIT should leave no core file.
	}
}

// stop needs no delay, because a pending signal takes effect before the end of the input does.
func (w *groupWitness) stop() (status syscall.WaitStatus) {
	if w.cat != nil {
		_, _ = w.input.Close(), w.cat.Process.Signal(syscall.SIGCONT)
		status, w.cat = waitFor(w.cat), nil
	}
	return status
}

// received reports whether the whole group got a signal that this process has just received.
func (w *groupWitness) received(number syscall.Signal) bool {
	if w.cat == nil { // In an image without cat, the keyboard is the likely sender of these two.
		return number == syscall.SIGINT || number == syscall.SIGQUIT
	}
	defer w.start()
	return w.stop().Signal() == number
}
