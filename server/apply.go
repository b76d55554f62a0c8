package server

import (
	"fmt"
	"io"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// An entryBatch holds committed entries while they are applied. The log reuses its memory when the stand-in reads it.
type entryBatch struct {
	entries [raft.MaxBatch]raft.Entry
	data    []byte
}

// keep copies the data of the first entries.
func (b *entryBatch) keep(count int) {
	b.data = b.data[:0]
	for i := range b.entries[:count] {
		from := len(b.data)
		b.data = append(b.data, b.entries[i].Data...)
		b.entries[i].Data = b.data[from:len(b.data):len(b.data)]
	}
}

// apply applies the committed entries and answers their commands. It stops at an entry that raises the cluster version
// beyond what this program supports: it might apply later entries wrongly. A slow machine takes turns with the reads.
func (m *mainLoop) apply() {
	var begun time.Time
	applied := 0
	mayContinue := func() bool {
		return m.snapshot.unreadable == nil && !m.needsNewerProgram() && m.comparison.check.Err() == nil &&
			(applied == 0 || !m.hasHadItsTurn(begun))
	}
	for !m.machineBusy && mayContinue() {
		count, snapshot := m.driver.Next(m.applying.entries[:])
		if snapshot != nil {
			m.snapshot.unreadable = m.loadSnapshot(new(*snapshot))
			continue
		}
		if count == 0 {
			break
		}
		if applied == 0 {
			begun = time.Now()
		}
		m.applying.keep(count)
		for i := 0; i < count && mayContinue(); i++ {
			e := &m.applying.entries[i]
			response := m.state.apply(e)
			if m.comparison.recordDigest(); m.comparison.check.Err() != nil {
				return
			}
			m.proposals.applied(e, response, begun)
			m.driver.Applied(e.Index)
			applied++
		}
	}
	if applied > 0 {
		took := time.Since(begun)
		m.counters.ApplyTimes.add(took)
		m.proposals.throttle.machine.Add(applied, took)
	}
}

// loadSnapshot replaces the state by that of the present snapshot.
func (m *mainLoop) loadSnapshot(s *raft.Snapshot) error {
	begun := time.Now()
	image := &snapshotReader{log: m.log, bytesLeft: s.Size, standIn: m.standIn}
	var metadata replicatedState
	m.snapshot.loading = s.Index
	m.standIn.release()
	damage := image.load(func(from io.Reader) statemachine.Damage { return m.state.read(from, &metadata) })
	m.standIn.acquire()
	m.snapshot.loading = 0
	switch {
	case image.failed:
		return fmt.Errorf("server: the snapshot at index %d can't be read: %w", s.Index, m.log.Cause())
	case damage != statemachine.Intact:
		return fmt.Errorf("server: the snapshot at index %d, %d bytes: %v", s.Index, s.Size, damage)
	}
	m.state.adopt(&metadata)
	m.state.applied = s.Index
	if !m.snapshot.arrivingSince.IsZero() && m.comparison.check.Unverified.Index != 0 {
		m.dismissStandIn()
		if m.flushAll(nil); m.log.Cause() == nil { // until then a crash brings the wrong data back
			m.comparison.clearMismatch() // this is the leader's data
		}
	}
	m.comparison.recordDigest()
	m.driver.Applied(m.state.applied)
	m.proposals.resolveBySnapshot(s.Index)
	m.config.Logger.Info("loaded a snapshot", "index", uint64(s.Index), "bytes", s.Size)
	m.snapshot.reportInstalled(s, begun)
	return nil
}

// doMachineWork does what has waited for the state machine to be free.
func (m *mainLoop) doMachineWork() {
	if m.machineBusy {
		return
	}
	work := m.machineWork
	m.machineWork = nil
	for _, do := range work {
		do()
	}
}
