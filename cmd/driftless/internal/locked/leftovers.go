package locked

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// A leftoverReport names the processes that are stopped after the command's end, and those that can't be stopped.
type leftoverReport struct {
	to      io.Writer
	named   map[string]bool
	isStuck bool
	written []chan struct{} // Each channel is closed once its lines have been written.
}

// note reports the processes that a step is about to stop. It must be called before the step is carried out, while they
// are still alive.
func (r *leftoverReport) note(s step, p *policy, running processes) {
	switch {
	case s.signal == 0 || s.isPassedOn || r.isStuck:
	case p.isStuck:
		r.isStuck = true
		r.print("can't stop %s, perhaps because it runs as another user. Waiting for it to exit: Ctrl-C or SIGTERM gives up the lock",
			running.names())
	case p.hasEndedNormally():
		r.print("stopping %s, which the command has left running: --keep-daemons would spare it", r.unnamed(running))
	case p.hasFirstEnded:
		r.print("stopping %s, which the command has left running", r.unnamed(running))
	}
}

func (r *leftoverReport) unnamed(running processes) (names []string) {
	for _, name := range running.names() {
		if !r.named[name] {
			r.named[name] = true
			names = append(names, name)
		}
	}
	return names
}

// print writes a line for each process. It does not wait, because a full pipe must not delay the job's end.
func (r *leftoverReport) print(format string, names []string) {
	if len(names) == 0 {
		return
	}
	var lines strings.Builder
	for _, name := range names {
		fmt.Fprintf(&lines, "driftless: "+format+"\n", name)
	}
	done := make(chan struct{})
	r.written = append(r.written, done)
	go func() {
		defer close(done)
		fmt.Fprint(r.to, lines.String())
	}()
}

// flush waits up to a second for the lines to be written. If their reader takes longer, the lines are lost when the
// program exits, which is better than keeping the lock.
func (r *leftoverReport) flush() {
	late := time.After(time.Second)
	for _, done := range r.written {
		select {
		case <-done:
		case <-late:
			return
		}
	}
}
