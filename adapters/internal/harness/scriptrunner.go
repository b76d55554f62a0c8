package harness

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// A scriptRunner makes the calls of one script, on one goroutine, so that machines may share package
// variables such as metrics.
type scriptRunner struct {
	*tester
	script *script
	mode   mode

	reference        *server
	responses, reads []answer // of the reference, by index
	servers          map[int]*server
	snapshots        map[int]*snapshot
	started          []*server
	calls            []call
}

type mode uint8

const (
	plain      mode = iota
	concurrent      // calls that may overlap run on several goroutines, for the race detector
	inspecting      // differing fields are collected for the report
)

// A server is a machine and its place in the log.
type server struct {
	*Machine // nil once it is closed
	stateOrigin
	name      string // its variable in the generated test
	directory string
	index     uint64 // of the last entry that it has applied
	command   uint64 // of the last command
	synced    uint64 // of the last command that must survive a restart
	settled   uint64 // up to which a fuzzy snapshot may be ahead of the log
	pending   *snapshot
	fields    []string // that differed when it was last restored or reopened
}

// A stateOrigin is how a machine came to its state, other than by applying the log.
type stateOrigin struct {
	restored *snapshot // the last one, or nil
	reopened bool      // after that
	before   uint64    // its index before the restore or restart
	after    uint64    // and after it
}

// play runs a script, and returns its first failure or nil.
func (t *tester) play(s *script, mode mode) *failure {
	p := &scriptRunner{tester: t, script: s, mode: mode, servers: map[int]*server{}, snapshots: map[int]*snapshot{}}
	defer p.cleanUp()
	if f := p.runReference(); f != nil {
		return p.locateFailure(f, p.reference, 0)
	}
	referenceCalls := p.calls
	p.calls = nil
	if s.late {
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second + time.Millisecond)))
	}
	for i, st := range s.steps {
		if f := p.perform(st); f != nil {
			f.referenceCalls = referenceCalls
			return p.locateFailure(f, p.servers[st.server], i+1)
		}
	}
	for _, number := range slices.Sorted(maps.Keys(p.servers)) {
		if f := p.persist(p.servers[number].pending); f != nil {
			return p.locateFailure(f, p.servers[number], len(s.steps))
		}
	}
	return nil
}

// locateFailure adds to a failure where it happened.
func (p *scriptRunner) locateFailure(f *failure, s *server, steps int) *failure {
	f.stateOrigin, f.index, f.steps, f.calls = s.stateOrigin, max(f.index, s.index), steps, p.calls
	if p.mode == inspecting && f.differs() {
		f.fields, f.earlyFields = p.fieldsAtFailure(s), len(s.fields) > 0 && s.index > s.after
	}
	return f
}

// runReference records the answers of a machine that applies the log one entry at a time.
func (p *scriptRunner) runReference() *failure {
	p.reference = p.newServer(referenceName)
	p.responses = make([]answer, len(p.script.log)+1)
	if f := p.start(p.reference); f != nil {
		return f
	}
	for index := range uint64(len(p.responses)) {
		if f := p.apply(p.reference, index); f != nil {
			return f
		}
		first, f := p.read(p.reference)
		if f != nil {
			return f
		}
		if second, f := p.read(p.reference); f != nil {
			return f
		} else if second.text != first.text {
			return &failure{kind: readVaries, method: "Read", got: second, want: first}
		}
		p.reads = append(p.reads, first)
		p.stateSeen = p.stateSeen || first.text != p.reads[0].text
	}
	return nil
}

// perform does a step, and then compares what the server's machine reads with the reference.
func (p *scriptRunner) perform(st step) *failure {
	s := p.servers[st.server]
	if s == nil {
		s = p.newServer("server" + strconv.Itoa(len(p.servers)+1))
		p.servers[st.server] = s
	}
	var f *failure
	switch st.kind {
	case applyStep:
		f = p.apply(s, p.script.indexOf(st.id))
	case snapshotStep:
		f = p.snapshot(s, st.id)
	case restoreStep:
		f = p.restore(s, p.snapshots[st.id])
	case crashStep:
		f = p.crash(s)
	}
	if f != nil || s.Machine == nil || s.index < s.settled {
		return f
	}
	got, f := p.read(s)
	if f == nil && got.text != p.reads[s.index].text {
		p.calls = append(p.calls, call{kind: "read", Machine: s.name})
		return &failure{kind: readDiffers, method: "Read", got: got, want: p.reads[s.index]}
	}
	return f
}

func (p *scriptRunner) newServer(name string) *server {
	s := &server{name: name}
	if p.OnDisk {
		s.directory = filepath.Join(p.directory, strconv.Itoa(len(p.started)))
	}
	p.started = append(p.started, s)
	return s
}

// start gives a server a machine, unless it has one.
func (p *scriptRunner) start(s *server) *failure {
	if s.Machine != nil {
		return nil
	}
	p.calls = append(p.calls, call{kind: "new", Machine: s.name})
	if p.OnDisk {
		if err := os.MkdirAll(s.directory, 0o700); err != nil {
			p.t.Fatal(err)
		}
	}
	if f := guard("New", func() error { s.Machine = p.Start(s.directory); return nil }); f != nil || !p.OnDisk {
		return f
	}
	p.record(s, call{kind: "open", Low: s.synced, High: s.index})
	return guard(p.Open, func() error {
		index, err := s.Open()
		switch {
		case err != nil:
			return err
		case index < s.synced:
			return fmt.Errorf("it returned index %d, but index %d had been synced", index, s.synced)
		case index > s.index:
			return fmt.Errorf("it returned index %d, but only index %d had been applied", index, s.index)
		}
		s.index, s.command = index, index
		return nil
	})
}

// crash ends a server's machine. One on disk is opened again; another starts empty when it is needed.
func (p *scriptRunner) crash(s *server) *failure {
	if s.Machine == nil {
		return nil
	}
	if f := p.persist(s.pending); f != nil {
		return f
	}
	p.counts.crashes++
	if p.OnDisk {
		p.record(s, call{kind: "close"})
	}
	if f := s.close(); f != nil {
		return f
	}
	if !p.OnDisk {
		*s = server{name: s.name}
		return nil
	}
	s.stateOrigin = stateOrigin{reopened: true, before: s.index, after: s.index}
	if f := p.start(s); f != nil {
		return f
	}
	s.after, s.fields = s.index, p.differingFields(s)
	return nil
}

func (s *server) close() *failure {
	m := s.Machine
	s.Machine = nil
	if m == nil || m.Close == nil {
		return nil
	}
	return guard("Close", m.Close)
}

// read calls the user's Read.
func (p *scriptRunner) read(s *server) (got answer, f *failure) {
	defer p.unblockLater(s)()
	f = guard("Read", func() error { got = answerOf(s.Read()); return nil })
	if f != nil {
		p.calls = append(p.calls, call{kind: "read", Machine: s.name})
	}
	return got, f
}

// record notes a call for the generated test.
func (p *scriptRunner) record(s *server, c call) {
	c.Machine = s.name
	p.calls = append(p.calls, c)
}

// cleanUp releases the machines. One that has panicked may hold its lock for ever, so the wait
// is bounded.
func (p *scriptRunner) cleanUp() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for _, s := range p.started {
			if s.pending != nil {
				_ = s.pending.wait() // an earlier failure is reported
			}
			_ = s.close()
		}
	}()
	select {
	case <-done:
	case <-time.After(cleanUpTimeout):
	}
	for _, s := range p.started {
		if s.directory != "" {
			_ = os.RemoveAll(s.directory) // the test's own cleanup reports what is left
		}
	}
}

const cleanUpTimeout = 10 * time.Second
