//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/embedded/emulator"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/raft"
)

// The timing of the test benches, from embedded/firmware/timing.go.
const (
	electionTimeout = 792 * time.Millisecond // T
	heartbeat       = 100 * time.Millisecond
)

// waitTimeout bounds every wait when no fault is active, allowing for a busy
// host.
const waitTimeout = time.Minute

// A fleet is boards with their power switches, wired to each other.
type fleet struct {
	folder    string // for logs, flash images and sockets
	cluster   uint64
	begin     time.Time
	events    *logFile
	cable     *emulator.Switch
	elections *elections
	boards    []*board
	random    *rand.Rand
	durable   bool // all boards keep their logs in flash
}

// A kind is a machine with the firmware for it.
type kind struct {
	machine string // as QEMU names it
	program string // a file
}

// hasFlash reports whether the firmware has a flash to keep its log in.
func (k *kind) hasFlash() bool { return k.machine == "emcraft-sf2" }

// A board is an emulated one, with or without power.
type board struct {
	kind
	number      int
	incarnation uint32 // distinguishes successive members with this ID
	flash       string // the file of its flash; empty: it has none
	logFile     *logFile
	line        atomic.Pointer[line] // nil without power
}

func (b *board) String() string { return fmt.Sprintf("board %d", b.number) }

// member formats the board's identity as the shell does.
func (b *board) member() string { return fmt.Sprintf("%d/%x", b.number, b.incarnation) }

// erase erases the board's flash, if it has one.
func (b *board) erase() error {
	if b.flash == "" {
		return nil
	}
	return emulator.EraseFlash(b.flash)
}

// newFleet creates powered-off boards with erased flashes, cycling through
// kinds.
func newFleet(folder string, boards int, kinds []kind, random *rand.Rand) (*fleet, error) {
	f := &fleet{folder: folder, cluster: random.Uint64(), begin: time.Now(), random: random, durable: true}
	var err error
	if f.events, err = newLogFile(folder, "events.log", f.begin); err != nil {
		return nil, err
	}
	sockets := map[int]string{}
	for number := 1; number <= boards; number++ {
		b := &board{number: number, kind: kinds[(number-1)%len(kinds)]}
		if f.boards = append(f.boards, b); b.hasFlash() {
			b.flash = f.path("flash", number)
		}
		f.durable = f.durable && b.hasFlash()
		if b.logFile, err = newLogFile(folder, fmt.Sprintf("serial-%d.log", number), f.begin); err != nil {
			return nil, err
		}
		if err := b.erase(); err != nil {
			return nil, err
		}
		sockets[number] = f.path("socket", number)
	}
	f.elections = newElections(boards, f.events)
	if f.cable, err = emulator.NewSwitch(f.path("cable", 0), sockets); err != nil {
		return nil, err
	}
	f.cable.Watch(f.elections.observe)
	return f, nil
}

func (f *fleet) path(what string, number int) string {
	return filepath.Join(f.folder, fmt.Sprintf("%s-%d", what, number))
}

// close powers off all boards and closes the logs.
func (f *fleet) close() error {
	var failures []error
	for _, b := range f.boards {
		if b.line.Load() != nil {
			failures = append(failures, f.cut(b))
		}
		failures = append(failures, b.logFile.close())
	}
	return errors.Join(append(failures, f.cable.Close(), f.events.close())...)
}

// startEmulator starts a board's emulator.
func (f *fleet) startEmulator(b *board) (*emulator.Board, error) {
	debugger := f.path("debugger", b.number)
	if err := os.Remove(debugger); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	f.events.printf("%v gets power", b)
	return emulator.Start(&emulator.Options{
		Program: b.program, Machine: b.machine, Flash: b.flash, Debugger: debugger,
		Socket: f.path("socket", b.number), Cable: f.path("cable", 0),
	})
}

// switchOn gives a board power, and waits until it has greeted.
func (f *fleet) switchOn(ctx context.Context, b *board) error {
	powered, err := f.startEmulator(b)
	if err != nil {
		return err
	}
	l, greeted := listen(powered, b.logFile)
	within, cancel := context.WithTimeoutCause(ctx, waitTimeout, verdict.FindingError(fmt.Sprintf("%v does not greet", b)))
	defer cancel()
	words, err := l.await(within, greeted)
	switch {
	case errors.Is(err, errOff):
		err = verdict.FindingError(fmt.Sprintf("%v has stopped before it greeted", b))
	case err == nil && words[0] != "core="+raft.Fingerprint:
		err = verdict.FindingError(fmt.Sprintf("%v runs another core than this command: %s", b, words[0]))
	}
	if err != nil {
		return errors.Join(err, powered.Cut())
	}
	b.line.Store(l) // the board accepts input from here on
	return nil
}

// cut powers a board off immediately.
func (f *fleet) cut(b *board) error {
	f.events.printf("%v loses its power", b)
	return b.line.Swap(nil).board.Cut()
}

// cutWithin lets a number of flash writes complete and powers the board off
// during the next. If no write comes in time, it powers the board off anyway.
// It reports whether a write was interrupted.
func (f *fleet) cutWithin(b *board, powered *emulator.Board, write emulator.FlashWrite, others int) (bool, error) {
	err := powered.CutWithin(write, others, 2*electionTimeout, f.random)
	if errors.Is(err, emulator.ErrNoWrite) {
		f.events.printf("%v loses its power", b)
		return false, powered.Cut()
	}
	f.events.printf("%v has lost its power within the %s of flash", b, write)
	return err == nil, err
}

// execute runs a shell command on a board and returns the answer's last line.
func (f *fleet) execute(ctx context.Context, b *board, command string) (string, error) {
	l := b.line.Load()
	if l == nil {
		return "", errOff
	}
	within, cancel := context.WithTimeoutCause(ctx, waitTimeout, verdict.FindingError(fmt.Sprintf("%v does not answer: %s", b, command)))
	defer cancel()
	lines, err := l.ask(within, command)
	if errors.Is(err, errOff) {
		return "", verdict.FindingError(fmt.Sprintf("%v has stopped although it has power", b))
	}
	if err != nil {
		return "", err
	}
	return lines[len(lines)-1], nil
}

// mustExecute runs a shell command and treats a refusal as a finding.
func (f *fleet) mustExecute(ctx context.Context, b *board, command string) error {
	answer, err := f.execute(ctx, b, command)
	if err == nil && answer != "done" {
		return verdict.FindingError(fmt.Sprintf("%v did not execute %q: %s", b, command, answer))
	}
	return err
}

// bootstrap creates the cluster on all boards at once.
func (f *fleet) bootstrap(ctx context.Context) error {
	members := make([]string, len(f.boards))
	for i, b := range f.boards {
		b.incarnation = f.random.Uint32()
		members[i] = b.member()
		if err := f.switchOn(ctx, b); err != nil {
			return err
		}
	}
	founded := make(chan error)
	for _, b := range f.boards {
		go func() {
			founded <- f.mustExecute(ctx, b, fmt.Sprintf("bootstrap %x %s %s", f.cluster, b.member(), strings.Join(members, " ")))
		}()
	}
	var failures []error
	for range f.boards {
		failures = append(failures, <-founded)
	}
	if err := errors.Join(failures...); err != nil {
		return err
	}
	return f.awaitAgreement(ctx)
}

// status is how a board sees itself and its cluster.
type status struct {
	self, role, leader    string
	last, commit, applied string
	term                  string
	voters, learners      string
	settled               bool
}

func (f *fleet) status(ctx context.Context, b *board) (status, error) {
	answer, err := f.execute(ctx, b, "status")
	var s status
	fields := map[string]*string{
		"self": &s.self, "role": &s.role, "leader": &s.leader, "last": &s.last, "commit": &s.commit,
		"applied": &s.applied, "term": &s.term, "voters": &s.voters, "learners": &s.learners,
	}
	for word := range strings.FieldsSeq(answer) {
		key, value, _ := strings.Cut(word, "=")
		if field := fields[key]; field != nil {
			*field = value
		}
		s.settled = s.settled || word == "settled"
	}
	return s, err
}

// awaitAgreement waits until all boards follow one leader and have applied its
// whole log.
func (f *fleet) awaitAgreement(ctx context.Context) error {
	return f.until(ctx, "the boards did not converge although no fault is active", func() (bool, error) {
		var first status
		for i, b := range f.boards {
			s, err := f.status(ctx, b)
			if err != nil {
				return false, err
			}
			s.self, s.role = "", ""
			if i == 0 {
				first = s
			}
			if s != first || s.leader == "0" || s.applied != s.last || !s.settled {
				return false, nil
			}
		}
		return true, nil
	})
}

// until polls a condition. On timeout it returns otherwise as a finding.
func (f *fleet) until(ctx context.Context, otherwise string, condition func() (bool, error)) error {
	within, cancel := context.WithTimeoutCause(ctx, waitTimeout, verdict.FindingError(otherwise))
	defer cancel()
	for {
		if holds, err := condition(); holds || err != nil {
			return err
		}
		if err := pause(within, heartbeat/4); err != nil {
			return err
		}
	}
}

// pause sleeps for d or until the context ends.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
