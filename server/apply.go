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
	applied, expected := 0, 0
	mayContinue := func() bool {
		return m.snapshot.unreadable == nil && !m.needsNewerProgram() && m.comparison.check.Err() == nil &&
			m.database.failure == nil && (applied == 0 || expected > 0 || !m.hasHadItsTurn(begun))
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
			if expected == 0 {
				expected = m.expectBatch(m.applying.entries[i:count])
			}
			expected--
			m.probeApplying(e)
			response := m.state.apply(e)
			m.probeApplied(e, response)
			m.database.note(e, response)
			if m.comparison.recordDigest(); m.comparison.check.Err() != nil {
				return
			}
			m.proposals.applied(e, response, begun)
			m.driver.Applied(e.Index)
			applied++
		}
		if m.database.bytes >= commitBytes {
			m.database.commit()
		}
	}
	if applied > 0 {
		took := time.Since(begun)
		m.counters.ApplyTimes.add(took)
		m.proposals.throttle.machine.Add(applied, took)
	}
}

// expectBatch tells a [machines.Batcher] the commands of the first entries. It returns how many entries must then be
// applied without a pause, at least one.
func (m *mainLoop) expectBatch(entries []raft.Entry) int {
	if m.batcher == nil {
		return 1
	}
	var indexes []raft.Index
	var commands [][]byte
	for i := 0; i < len(entries) && isForProgram(&entries[i]); i++ {
		indexes, commands = append(indexes, entries[i].Index), append(commands, entries[i].Data[commandHeaderBytes:])
	}
	count := m.state.host.Fresh(commands)
	if count < 2 {
		return 1
	}
	for i := range count {
		commands[i], _ = m.state.host.Unwrap(commands[i])
	}
	m.state.batchEnd = indexes[count-1]
	m.batcher.ExpectBatch(indexes[:count], commands[:count])
	return count
}

// loadSnapshot replaces the state by that of the present snapshot.
func (m *mainLoop) loadSnapshot(s *raft.Snapshot) error {
	begun := time.Now()
	image := &snapshotReader{log: m.log, bytesLeft: s.Size, standIn: m.standIn}
	metadata := replicatedState{applied: s.Index}
	m.snapshot.loading = s.Index
	if err := m.prepareDatabase(); err != nil {
		return err
	}
	m.standIn.release()
	damage := image.load(func(from io.Reader) statemachine.Damage { return m.state.read(from, &metadata) })
	m.standIn.acquire()
	m.snapshot.loading = 0
	switch {
	case image.failed:
		return fmt.Errorf("server: the snapshot at index %d can't be read: %w", s.Index, m.log.Cause())
	case metadata.refusal != nil:
		return fmt.Errorf("server: the state machine can't restore the snapshot at index %d: %w", s.Index, metadata.refusal)
	case damage != statemachine.Intact:
		return fmt.Errorf("server: the snapshot at index %d, %d bytes: %v", s.Index, s.Size, damage)
	}
	m.state.adopt(&metadata)
	m.state.applied = s.Index
	m.probeLoaded()
	if m.database.noteLoaded(); !m.database.commit() {
		return m.database.failure
	}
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

// prepareDatabase ends the machine's transaction, and makes the snapshot durable that is about to replace its database.
// After a crash, only that snapshot tells what the database holds.
func (m *mainLoop) prepareDatabase() error {
	if m.database.machine == nil || !m.database.commit() {
		return m.database.failure
	}
	m.dismissStandIn()
	m.flushAll(nil)
	return m.log.Cause()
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
