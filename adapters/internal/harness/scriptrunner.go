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

// A scriptRunner makes the calls of one script. All servers run on one goroutine, so that the state machines may share
// package variables such as metrics.
type scriptRunner struct {
	*tester
	script *script
	mode   mode

	reference *server
	// responses and reads hold the reference's results, by log index.
	responses, reads []answer
	servers          map[int]*server
	snapshots        map[int]*snapshot
	started          []*server
	calls            []call
}

type mode uint8

const (
	plain mode = iota
	// In mode concurrent, calls that may overlap run on several goroutines, for the race detector.
	concurrent
	// In mode inspecting, the differing fields are collected for the report.
	inspecting
)

// A server is a state machine and its position in the log.
type server struct {
	// Machine is nil before the server starts, and once it is closed.
	*Machine
	stateOrigin
	// name is the server's variable in the generated test.
	name      string
	directory string
	// index is the index of the last entry that the server has applied.
	index uint64
	// command is the index of the last command among those entries.
	command uint64
	// synced is the index of the last command that must survive a restart.
	synced uint64
	// settled is the index up to which a restored fuzzy snapshot may be ahead of the log. Earlier results are not
	// compared.
	settled uint64
	pending *snapshot
	// fields describes the fields that differed from the reference after the last restore or restart.
	fields []string
}

// A stateOrigin records how a state machine got its state, other than by applying the log.
type stateOrigin struct {
	// restored is the snapshot that was last restored, or nil.
	restored *snapshot
	// reopened is true if an on-disk state machine has been restarted since its last restore.
	reopened bool
	// before and after are the server's index before and after that restore or restart.
	before uint64
	after  uint64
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

// locateFailure records in f where in the script the failure happened, and the calls that led to it.
func (p *scriptRunner) locateFailure(f *failure, s *server, steps int) *failure {
	f.stateOrigin, f.index, f.steps, f.calls = s.stateOrigin, max(f.index, s.index), steps, p.calls
	if p.mode == inspecting && f.differs() {
		f.fields, f.earlyFields = p.fieldsAtFailure(s), len(s.fields) > 0 && s.index > s.after
	}
	return f
}

// runReference records the responses and reads of the reference, which applies the log one entry at a time.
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

// perform executes a step, and then compares the server's result of Read with the reference's result at the same index.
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

// start creates a server's state machine, unless the server already has one.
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

// crash closes a server's state machine. An on-disk state machine is reopened at once. Any other server gets a new,
// empty state machine when it next needs one.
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

// cleanUp closes all state machines and deletes their files. It waits for a limited time, because a state machine that
// has panicked may hold its lock for ever.
func (p *scriptRunner) cleanUp() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for _, s := range p.started {
			if s.pending != nil {
				// An error is ignored, because an earlier failure is being reported.
				_ = s.pending.wait()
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
			// The test's own cleanup reports any files that remain.
			_ = os.RemoveAll(s.directory)
		}
	}
}

const cleanUpTimeout = 10 * time.Second
