package service

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/service/internal/store"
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
	return ReadForRecoveryBefore(directory, 0)
}

// ReadForRecoveryBefore is [ReadForRecovery] without the given entry and all later ones, unless that is 0.
func ReadForRecoveryBefore(directory string, entry raft.Index) (*RecoveredData, error) {
	return (&Config{Server: server.Config{Directory: directory}}).ReadForRecovery(entry)
}

// ReadForRecovery is [ReadForRecoveryBefore] for this configuration's directory.
func (c *Config) ReadForRecovery(before raft.Index) (*RecoveredData, error) {
	s, last := &RecoveredData{}, before-1 // 0 becomes the highest index.
	machine, view := store.MachineUpTo(last)
	found, err := c.Server.ReadForRecovery(machine, func() { s.CommittedView = view() })
	if err != nil {
		return nil, err
	}
	s.RecoveredData, s.LatestView = *found, view()
	s.Applied = min(s.Applied, last)
	if last < s.Snapshot {
		return nil, fmt.Errorf("service: entry %d can't be left out, because the snapshot has all up to %d", before, s.Snapshot)
	}
	if before != 0 && s.Identity.Cluster == 0 {
		return nil, fmt.Errorf("service: entry %d can't be left out, because only a snapshot can be read: %w", before, s.Damage)
	}
	record, err := keyrestore.Read(c.directory())
	if err != nil {
		return nil, err
	}
	if record != nil && s.LatestView.Revision() < record.Items &&
		(s.Identity.Cluster == record.Cluster || s.Identity.Cluster == 0) {
		s.Warning = fmt.Errorf("it has only %d of the %s of the backup that its cluster was created for",
			s.LatestView.Revision(), wording.Plural(record.Items, "key"))
	}
	return s, nil
}
