package service

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// RecoveredData is the store as a stopped server has left it.
type RecoveredData struct {
	server.RecoveredData
	// CommittedView is the store with the entries that are certainly committed, LatestView with all entries of the log.
	CommittedView, LatestView kv.View
}

// ReadForRecovery reads the store from the directory of a stopped server, without changing anything there. See
// [server.ReadForRecovery], and package backup for [Config.Machine].
func ReadForRecovery(directory string) (*RecoveredData, error) {
	return readForRecovery(environment.Environment{}, directory, 0)
}

// ReadForRecoveryBefore is [ReadForRecovery] without the given entry and all later ones, unless that is 0.
func ReadForRecoveryBefore(directory string, entry raft.Index) (*RecoveredData, error) {
	return readForRecovery(environment.Environment{}, directory, entry)
}

// A stoppingMachine ignores the commands after an entry.
type stoppingMachine struct {
	*storeMachine
	last raft.Index
}

// Apply implements [statemachine.Machine].
func (m stoppingMachine) Apply(index raft.Index, command []byte) []byte {
	if index > m.last {
		return nil
	}
	return m.storeMachine.Apply(index, command)
}

func init() {
	environment.Register(ReadForRecovery, func(env environment.Environment) func(string) (*RecoveredData, error) {
		return func(path string) (*RecoveredData, error) { return readForRecovery(env, path, 0) }
	})
	environment.Register(ReadForRecoveryBefore, func(env environment.Environment) func(string, raft.Index) (*RecoveredData, error) {
		return func(path string, entry raft.Index) (*RecoveredData, error) { return readForRecovery(env, path, entry) }
	})
}

func readForRecovery(env environment.Environment, path string, before raft.Index) (*RecoveredData, error) {
	directory := datadir.At(env, path)
	m := stoppingMachine{newStoreMachine(1, sessionsMax), before - 1} // 0 becomes the highest index.
	s := &RecoveredData{}
	found, err := environment.In(env, server.ReadForRecovery)(path, m, func() { s.CommittedView = m.store.View() })
	if err != nil {
		return nil, err
	}
	s.RecoveredData, s.LatestView = *found, m.store.View()
	if s.Applied = min(s.Applied, m.last); m.last < s.Snapshot {
		return nil, fmt.Errorf("service: entry %d can't be left out, because the snapshot has all up to %d", before, s.Snapshot)
	}
	if before != 0 && s.Identity.Cluster == 0 {
		return nil, fmt.Errorf("service: entry %d can't be left out, because only a snapshot can be read: %w", before, s.Damage)
	}
	var gate restoreGate
	if err := gate.load(directory); err != nil {
		return nil, err
	}
	if record := gate.record.Load(); record != nil && s.LatestView.Revision() < record.Items && (s.Identity.Cluster == record.Cluster || s.Identity.Cluster == 0) {
		s.Warning = fmt.Errorf("it has only %d of the %d keys of the backup that its cluster was created for", s.LatestView.Revision(), record.Items)
	}
	return s, nil
}
