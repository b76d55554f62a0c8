package service

import (
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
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
// [server.ReadForRecovery].
func ReadForRecovery(directory string) (*RecoveredData, error) {
	return readForRecovery(environment.Environment{}, directory)
}

func init() {
	environment.Register(ReadForRecovery, func(env environment.Environment) func(string) (*RecoveredData, error) {
		return func(path string) (*RecoveredData, error) { return readForRecovery(env, path) }
	})
}

func readForRecovery(env environment.Environment, path string) (*RecoveredData, error) {
	directory, m := datadir.At(env, path), newStoreMachine(1, sessionsMax)
	s := &RecoveredData{}
	found, err := environment.In(env, server.ReadForRecovery)(path, m, func() { s.CommittedView = m.store.View() })
	if err != nil {
		return nil, err
	}
	s.RecoveredData, s.LatestView = *found, m.store.View()
	if marked, _ := directory.Read(datadir.Removed); s.Warning == nil && string(marked) == fmt.Sprint(s.Identity) {
		s.Warning = errors.New("its server was removed from the cluster, or replaced")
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
