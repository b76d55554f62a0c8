package harness

import (
	"errors"
	"slices"
	"sync"
	"time"
)

// A snapshot is captured in one step, but may be persisted later: when a server restores it, or when its own server
// takes another snapshot, restores or crashes. The delay exposes a snapshot that shares memory with the live state.
type snapshot struct {
	// number identifies the snapshot in the generated test.
	number int
	server *server
	// index and command are the indexes of the snapshot's last entry and of its last command.
	index, command uint64
	// persistedAt is the index that the server had reached when the snapshot was persisted.
	persistedAt uint64

	// wait persists the snapshot on its first call, and returns the same result on every call.
	wait     func() *failure
	data     []byte
	declined bool
}

// snapshot has a server take a snapshot. It does nothing before the server's first command, because no library takes a
// snapshot then.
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

// persist completes a snapshot, unless the snapshot is nil or already complete.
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
	// blockedMax is the number of blocked calls after which snapshots are persisted at once. A single slow call may
	// just be due to a busy host.
	blockedMax = 4
)

// unblockLater persists a server's pending snapshot if the next call takes long, because a state machine may hold a
// lock from Snapshot until Release. Call stop once that call has returned.
func (p *scriptRunner) unblockLater(s *server) (stop func() bool) {
	pending := s.pending
	if pending == nil || p.mode == concurrent {
		return func() bool { return false }
	}
	return time.AfterFunc(blockTimeout, func() {
		p.blocked.Add(1)
		// The method persist reports any failure later.
		_ = pending.wait()
	}).Stop
}

// restore has a server load a snapshot, if the snapshot exists and is ahead of the server.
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
