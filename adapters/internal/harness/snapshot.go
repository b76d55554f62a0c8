package harness

import (
	"errors"
	"slices"
	"sync"
	"time"
)

// A snapshot is taken in one step, and persisted when it is needed or its server moves on.
type snapshot struct {
	number         int // in the generated test
	server         *server
	index, command uint64 // of its last entry, and its last command
	persistedAt    uint64 // its server's index by then

	wait     func() *failure // persists it, once
	data     []byte
	declined bool
}

// snapshot has a server take a snapshot. No library does so before the first command.
func (p *scriptRunner) snapshot(s *server, id int) *failure {
	if s.command == 0 || s.index < s.settled {
		return nil
	}
	if f := p.persist(s.pending); f != nil {
		return f
	}
	taken := &snapshot{number: len(p.snapshots) + 1, server: s, index: s.index, command: s.command}
	p.record(s, call{kind: "snapshot", Snapshot: taken.number})
	var persist func() ([]byte, error)
	f := guard(p.Snapshot, func() (err error) {
		persist, err = s.Snapshot()
		return err
	})
	if f != nil {
		return f
	}
	if persist == nil {
		p.calls = p.calls[:len(p.calls)-1]
		p.counts.declined++
		return nil
	}
	taken.wait = sync.OnceValue(func() *failure {
		return guard(p.Persist, func() (err error) {
			taken.data, err = persist()
			taken.declined = errors.Is(err, ErrDeclined)
			return err
		})
	})
	p.snapshots[id], s.pending, s.synced = taken, taken, s.command
	switch {
	case p.LatePersist && p.mode == concurrent:
		go taken.wait()
	case !p.script.overlaps || p.blocked.Load() >= blockedMax:
		return p.persist(taken)
	}
	return nil
}

// persist completes a snapshot, unless it is nil or complete.
func (p *scriptRunner) persist(taken *snapshot) *failure {
	if taken == nil || taken.server.pending != taken {
		return nil
	}
	taken.server.pending, taken.persistedAt = nil, taken.server.index
	p.record(taken.server, call{kind: "persist", Snapshot: taken.number})
	f := taken.wait()
	if taken.declined {
		p.calls = p.calls[:len(p.calls)-1]
		p.counts.declined++
	}
	return f
}

const (
	// blockTimeout is how long a call may take before it is assumed to wait for a pending snapshot.
	blockTimeout = 500 * time.Millisecond
	// After blockedMax such calls, snapshots are persisted at once. One may be due to a busy host.
	blockedMax = 4
)

// unblockLater persists a server's pending snapshot if the next call takes long: a machine may
// hold a lock from Snapshot to Release. It returns the function to call afterwards.
func (p *scriptRunner) unblockLater(s *server) (stop func() bool) {
	pending := s.pending
	if pending == nil || p.mode == concurrent {
		return func() bool { return false }
	}
	return time.AfterFunc(blockTimeout, func() {
		p.blocked.Add(1)
		_ = pending.wait() // persist reports it
	}).Stop
}

// restore has a server load a snapshot, if it exists and is ahead of the server.
func (p *scriptRunner) restore(s *server, taken *snapshot) *failure {
	if taken == nil || taken.command <= s.index {
		return nil
	}
	for _, pending := range []*snapshot{taken, s.pending} {
		if f := p.persist(pending); f != nil {
			return f
		}
	}
	if taken.declined {
		return nil
	}
	if f := p.start(s); f != nil {
		return f
	}
	s.stateOrigin = stateOrigin{restored: taken, before: s.index, after: taken.index}
	s.index, s.command, s.synced = taken.index, taken.command, taken.command
	p.record(s, call{kind: "restore", Snapshot: taken.number, Index: taken.index})
	var f *failure
	wait := p.readMeanwhile(s, &f)
	f = guard(p.Restore, func() error { return s.Restore(taken.index, slices.Clone(taken.data)) })
	wait()
	if f != nil {
		return f
	}
	p.counts.restores++
	if p.Fuzzy && taken.persistedAt > taken.index {
		s.settled, s.fields = taken.persistedAt, nil
	} else {
		s.fields = p.differingFields(s)
	}
	return nil
}
