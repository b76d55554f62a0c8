package locked

import (
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// A groupWitness is an idle shell in the holder's process group, which names each signal that it gets. See passing.go.
// Like the job's first process it is a grandchild of the holder, so that a signal to the holder's children misses both.
type groupWitness struct {
	parent *exec.Cmd // nil if none runs
	pid    int
	input  io.Closer
	output io.Reader
}

const (
	witnessParentScript = `trap : HUP INT QUIT TERM USR1 USR2; /bin/sh -c "$1"; exit`
	// The witness survives its signals, because a process that dies of one signal can't tell of a second one. A signal
	// makes read fail just as the end of the input does, so the variable tells the two cases apart.
	witnessScript = `for s in HUP INT QUIT TERM USR1 USR2; do trap "echo SIG$s; hit=1" $s; done
echo $$; while hit=; read -r line || [ "$hit" ]; do :; done`
)

func (w *groupWitness) start() {
	parent := exec.Command("/bin/sh", "-c", witnessParentScript, "sh", witnessScript)
	// The caller's environment can configure a shell. Hardened systems export TMOUT, after which bash's read gives up.
	parent.Env = []string{}
	input, err := parent.StdinPipe()
	if err != nil {
		return
	}
	output, err := parent.StdoutPipe()
	if err != nil || parent.Start() != nil {
		return
	}
	*w = groupWitness{parent: parent, input: input, output: output}
	if _, err := fmt.Fscanln(output, &w.pid); err != nil {
		w.stop()
	}
}

// stop ends the witness, and returns its testimony on each signal since its start. It needs no delay, because a pending
// signal takes effect before the end of the input does.
func (w *groupWitness) stop() func(syscall.Signal) testimony {
	if w.parent == nil {
		return func(syscall.Signal) testimony { return noWitness }
	}
	_, _ = w.input.Close(), w.parent.Process.Signal(syscall.SIGCONT)
	if w.pid > 0 {
		_ = syscall.Kill(w.pid, syscall.SIGCONT)
	}
	// A signal that is missing from the output is passed on to the job, which is the safe choice.
	names, _ := io.ReadAll(w.output)
	waitFor(w.parent)
	w.parent = nil
	return func(number syscall.Signal) testimony {
		if strings.Contains(string(names), unix.SignalName(number)+"\n") {
			return witnessHit
		}
		return witnessMissed
	}
}
