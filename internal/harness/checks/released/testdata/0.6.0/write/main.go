// Command write makes the samples of release 0.6.0. internal/checks/released/make copies it into a release's
// sources and builds it there, together with the files that later releases add.
//
//	write DRIFTLESS OUT    # all but the flash of boards; DRIFTLESS is the release's program
//	write board OUT        # the flash and the journals of boards, built with -tags driftless_board
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/checks/released"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// additions write the samples that later releases add.
var additions []func(*writer)

func main() {
	driftless, out := os.Args[1], os.Args[2]
	if driftless == "board" {
		writeBoard(out)
		writeBoardJournals(out)
		return
	}
	w := &writer{driftless: driftless, out: out, state: filepath.Join(out, "state")}
	w.servers()
	w.local()
	w.state = filepath.Join(out, "..", "state") // the sample of contexts is complete
	w.journals()
	writeFrames(out)
	writeTapes(out)
	w.trace()
	for _, add := range additions {
		add(w)
	}
}

// check ends the program if something has gone wrong.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

// A writer runs the release's program as its users do.
type writer struct{ driftless, out, state string }

func (w *writer) path(elements ...string) string {
	return filepath.Join(append([]string{w.out}, elements...)...)
}

func (w *writer) command(arguments ...string) *exec.Cmd {
	c := exec.Command(w.driftless, arguments...)
	c.Env = append(os.Environ(), "XDG_STATE_HOME="+w.state)
	c.Stderr = os.Stderr
	return c
}

// run runs a command line that must succeed, and returns what it prints.
func (w *writer) run(line string) string {
	fmt.Fprintln(os.Stderr, "driftless", line)
	printed, err := w.command(strings.Fields(line)...).Output()
	check(err)
	return string(printed)
}

// end ends a process: by SIGTERM, as is planned, or by SIGKILL.
func end(c *exec.Cmd, how syscall.Signal) {
	check(c.Process.Signal(how))
	if err := c.Wait(); how != syscall.SIGKILL {
		check(err)
	}
}

// until waits for a condition.
func until(what string, holds func() bool) {
	for late := time.Now().Add(time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(late) {
			panic("in vain: " + what)
		}
	}
}

// save writes JSON that people can read, too.
func save(path string, what any) {
	text, err := json.MarshalIndent(what, "", " ")
	check(err)
	check(os.WriteFile(path, append(text, '\n'), 0o644))
}

// describe writes down what the log in a directory holds. It opens a copy, since opening changes it.
func (w *writer) describe(name string) {
	copied, err := os.MkdirTemp("", "released")
	check(err)
	defer os.RemoveAll(copied)
	check(os.CopyFS(copied, os.DirFS(w.path(name))))
	directory, err := osfile.Open(copied)
	check(err)
	log, _, err := wal.Open(wal.Options{}, directory, directory)
	check(err)
	save(w.path(name+".json"), released.ReadLog(log))
	check(directory.Close())
}
