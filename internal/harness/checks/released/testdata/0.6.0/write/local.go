package main

import (
	"bufio"
	"context"
	"os"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/trace"
)

// local makes the folder of a cluster that `driftless up` runs, and contexts.
func (w *writer) local() {
	c := w.command("up", "--json", "--nodes", "1", "--port", "2950", "--dir", w.path("up"))
	out, err := c.StdoutPipe()
	check(err)
	check(c.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	check(err)
	w.run("kv put hello world")
	w.run("kv put other value")
	w.run("kv del other")
	end(c, syscall.SIGINT)
	w.run("context add secured a.example:7400 b.example:7400 --ca " + w.path("up/certificates/ca.pem") + " --certificate " + w.path("up/certificates/client.pem"))
	w.run("context use store")
	check(os.WriteFile(w.path("contexts.json"), []byte(w.run("context list --json")), 0o644))
}

// trace makes a trace of the beginning of a tape.
func (w *writer) trace() {
	w.run("replay --until 200 --trace " + w.path("played.trace") + " " + w.path("played.tape"))
}

// writeTapes makes a tape of a session that was played, and the two of a run that fails: the whole and
// what is left of it. No leader can be elected there, for messages take too long.
func writeTapes(out string) {
	options := sim.Expand(3, 3)
	session := sim.Play(3, options, func(*trace.Event) {})
	for session.Events() < 800 {
		session.Wait()
	}
	writeTape(out+"/played.tape", session.Tape())

	options.DelayMin, options.DelayMax = 5*options.ElectionTimeout, 5*options.ElectionTimeout
	failed := sim.Run(3, options)
	shrunk, err := sim.Shrink(context.Background(), &failed, 5*time.Second)
	check(err)
	writeTape(out+"/whole.tape", shrunk.Whole())
	writeTape(out+"/short.tape", shrunk.Tape())
}

func writeTape(path string, tape *trace.Tape) {
	file, err := os.Create(path)
	check(err)
	check(tape.Write(file))
	check(file.Close())
}
