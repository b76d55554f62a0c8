package dragonboattest_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"github.com/driftless-raft/driftless/adapters/internal/reporttest"
)

type fault int

const (
	none fault = iota
	keepsLent
	forgetsField
	savesLatest
	opensBehind
	syncsNothing
	updateFails
	addsFile
	abortsSometimes // legal
)

type state struct {
	Sum, Index uint64
	Last       []byte
	Saved      time.Time
}

// An adder sums the first bytes of its commands. It is the common part of the three kinds of machine.
type adder struct {
	lock  sync.Mutex
	fault fault
	state state
	kept  []sm.Entry
}

func newAdder(f fault) *adder {
	if reporttest.Repaired {
		f = none
	}
	return &adder{fault: f}
}

func (a *adder) add(e sm.Entry) sm.Result {
	a.state = state{Sum: a.state.Sum + uint64(e.Cmd[0]-'0'), Index: e.Index, Last: e.Cmd}
	return sm.Result{Value: a.state.Sum, Data: e.Cmd}
}

func (a *adder) Update(entries []sm.Entry) ([]sm.Entry, error) {
	a.lock.Lock()
	defer a.lock.Unlock()
	if a.fault == updateFails {
		return nil, errors.New("no space")
	}
	for i := range entries {
		entries[i].Result = a.add(entries[i])
	}
	if a.fault == keepsLent {
		a.kept = entries[len(entries)-1:]
	}
	return entries, nil
}

func (a *adder) Lookup(any) (any, error) {
	a.lock.Lock()
	defer a.lock.Unlock()
	last := a.state.Last
	if a.kept != nil {
		last = a.kept[0].Cmd
	}
	return []any{a.state.Sum, string(last)}, nil
}

func (a *adder) PrepareSnapshot() (any, error) { return a.state, nil }

func (a *adder) save(prepared any, to io.Writer) error {
	saved := prepared.(state)
	switch {
	case a.fault == forgetsField:
		saved.Sum = 0
	case a.fault == savesLatest:
		saved = a.state
	case a.fault == abortsSometimes && saved.Sum%2 == 0:
		return sm.ErrSnapshotAborted
	}
	saved.Saved = time.Now()
	return json.NewEncoder(to).Encode(saved)
}

func (a *adder) load(from io.Reader) error {
	a.lock.Lock()
	defer a.lock.Unlock()
	a.state, a.kept = state{}, nil
	err := json.NewDecoder(from).Decode(&a.state)
	a.state.Saved = time.Time{}
	return err
}

func (*adder) Close() error { return nil }

type concurrent struct{ *adder }

func (c concurrent) SaveSnapshot(prepared any, to io.Writer, _ sm.ISnapshotFileCollection, _ <-chan struct{}) error {
	return c.save(prepared, to)
}

func (c concurrent) RecoverFromSnapshot(from io.Reader, _ []sm.SnapshotFile, _ <-chan struct{}) error {
	return c.load(from)
}

type regular struct{ concurrent }

func newRegular(f fault) regular { return regular{concurrent{newAdder(f)}} }

func (r regular) Update(e sm.Entry) (sm.Result, error) {
	if r.fault != keepsLent {
		e.Cmd = bytes.Clone(e.Cmd)
	}
	return r.add(e), nil
}

func (r regular) SaveSnapshot(to io.Writer, files sm.ISnapshotFileCollection, _ <-chan struct{}) error {
	if r.fault == addsFile {
		files.AddFile(1, "table", nil)
	}
	return r.save(r.state, to)
}

// An onDisk machine writes its state in Sync only, and so loses commands in a restart, which is legal.
type onDisk struct {
	*adder
	file string
}

func newOnDisk(f fault, directory string) onDisk {
	return onDisk{newAdder(f), filepath.Join(directory, "state")}
}

func (d onDisk) Open(<-chan struct{}) (uint64, error) {
	data, err := os.ReadFile(d.file)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	err = errors.Join(err, d.load(bytes.NewReader(data)))
	return d.state.Index, err
}

func (d onDisk) Update(entries []sm.Entry) ([]sm.Entry, error) {
	before := d.state.Index
	entries, err := d.adder.Update(entries)
	if d.fault == opensBehind {
		err = d.write(state{Sum: d.state.Sum, Last: d.state.Last, Index: before})
	}
	return entries, err
}

func (d onDisk) Sync() error {
	if d.fault == syncsNothing {
		return nil
	}
	return d.write(d.state)
}

func (d onDisk) write(s state) error {
	data, err := json.Marshal(s)
	return errors.Join(err, os.WriteFile(d.file, data, 0o600))
}

func (d onDisk) SaveSnapshot(prepared any, to io.Writer, _ <-chan struct{}) error {
	return d.save(prepared, to)
}

func (d onDisk) RecoverFromSnapshot(from io.Reader, _ <-chan struct{}) error { return d.load(from) }
