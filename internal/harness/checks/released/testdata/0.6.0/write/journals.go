package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/trace"
)

// journals are what the flight recorders of three servers have written. Their leader is killed.
func (w *writer) journals() {
	home := w.path("trio")
	c := w.command("up", "--json", "--port", "2970", "--dir", home)
	out, err := c.StdoutPipe()
	check(err)
	check(c.Start())
	line, err := bufio.NewReader(out).ReadBytes('\n')
	check(err)
	var up struct {
		Leader int
		Nodes  []struct{ ID, Process int }
	}
	check(json.Unmarshal(line, &up))
	w.run("kv put a 1")
	w.run("kv put b 2")
	for _, node := range up.Nodes {
		if node.ID == up.Leader {
			check(syscall.Kill(node.Process, syscall.SIGKILL))
		}
	}
	w.run("kv put c 3")
	end(c, syscall.SIGINT)
	for _, node := range up.Nodes {
		folder := fmt.Sprint("node", node.ID)
		recorded, err := filepath.Glob(filepath.Join(home, folder, "journal-*"))
		check(err)
		check(os.MkdirAll(w.path("journals", folder), 0o755))
		for _, file := range recorded {
			text, err := os.ReadFile(file)
			check(err)
			check(os.WriteFile(w.path("journals", folder, filepath.Base(file)), text, 0o644))
		}
	}
	check(os.RemoveAll(home))
}

// writeBoardJournals writes those of three simulated boards, to which nothing bad happens.
func writeBoardJournals(out string) {
	check(os.MkdirAll(filepath.Join(out, "board-journals"), 0o755))
	tape := &trace.Tape{Core: raft.Fingerprint, Seed: 3}
	for option := range strings.FieldsSeq(sim.Expand(3, 3).String()) {
		name, value, _ := strings.Cut(option, "=")
		tape.Options = append(tape.Options, trace.Option{Name: name, Value: value})
	}
	var ends []func() error
	_, err := sim.Replay(tape, sim.Playback{Journal: func(id raft.ID) *trace.Journal {
		if id > 3 {
			return nil
		}
		file, err := os.Create(filepath.Join(out, "board-journals", fmt.Sprint("board", id)))
		check(err)
		journal := trace.NewJournal(file, os.Getenv("RELEASE"))
		ends = append(ends, journal.Close, file.Close)
		return journal
	}})
	check(err)
	for _, end := range ends {
		check(end())
	}
}
