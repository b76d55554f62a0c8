package locked

import (
	"fmt"
	"io"
	"os/exec"
	"slices"
	"syscall"
)

// A groupWitness is an idle cat in the holder's process group, which dies of any signal. See passing.go. Like the job's
// first process it is a grandchild of the holder, so that a signal to the holder's children misses both.
type groupWitness struct {
	shell *exec.Cmd // nil if none runs
	cat   int
	input io.Closer
}

const witnessScript = `command -v cat >/dev/null || exit; ulimit -c 0; trap : HUP INT QUIT TERM USR1 USR2
/bin/sh -c 'echo $$; exec cat'; exit $?`

func (w *groupWitness) start() {
	shell := exec.Command("/bin/sh", "-c", witnessScript)
	input, err := shell.StdinPipe()
	if err != nil {
		return
	}
	output, err := shell.StdoutPipe()
	if err != nil || shell.Start() != nil {
		return
	}
	*w = groupWitness{shell: shell, input: input}
	if _, err := fmt.Fscanln(output, &w.cat); err != nil {
		w.stop()
	}
}

// stop returns the signal that has ended the cat, or 0. It needs no delay, because a pending signal takes effect before
// the end of the input does.
func (w *groupWitness) stop() syscall.Signal {
	if w.shell == nil {
		return 0
	}
	_, _ = w.input.Close(), w.shell.Process.Signal(syscall.SIGCONT)
	if w.cat > 0 {
		_ = syscall.Kill(w.cat, syscall.SIGCONT)
	}
	code := waitFor(w.shell).ExitStatus()
	w.shell = nil
	return syscall.Signal(max(0, code-128))
}

// testify says whether one of some signals has hit the witness since the last call.
func (w *groupWitness) testify(signals []syscall.Signal) testimony {
	defer w.start()
	switch {
	case w.shell == nil:
		return noWitness
	case slices.Contains(signals, w.stop()):
		return witnessHit
	}
	return witnessMissed
}
