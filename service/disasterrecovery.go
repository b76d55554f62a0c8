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

// RecoveredData is the key-value store as a stopped server has left it in its data directory. The embedded
// [server.RecoveredData] describes the server's log. Check its Damage and Warning fields before you trust the data.
type RecoveredData struct {
	server.RecoveredData
	// CommittedView and LatestView are two versions of the store. CommittedView includes only the log entries that this
	// server knew to be committed, so it may lack acknowledged writes. LatestView includes all entries that were read
	// from the log, so it may also contain writes that were never acknowledged.
	CommittedView, LatestView kv.View
}

// ReadForRecovery reads the key-value store from the data directory of a stopped server, and changes nothing in the
// directory. It is the last resort for disaster recovery, when a cluster has permanently lost its quorum. A damaged log
// does not always cause an error: the result may hold the readable part, and report the rest in its Damage field.
//
// ReadForRecovery can't read the data of a [Config.Machine]. For that, and to choose the best of several directories,
// use [github.com/driftless-raft/driftless/backup.Recover]. See also [server.ReadForRecovery].
func ReadForRecovery(directory string) (*RecoveredData, error) {
	return ReadForRecoveryBefore(directory, 0)
}

// ReadForRecoveryBefore is like [ReadForRecovery], but leaves out the log entry with the given index and all later
// entries. If entry is 0, it leaves out nothing. It returns an error if the server's snapshot already includes the
// entry, or if the log is so damaged that only a snapshot can be read.
func ReadForRecoveryBefore(directory string, entry raft.Index) (*RecoveredData, error) {
	return (&Config{Server: server.Config{Directory: directory}}).ReadForRecovery(entry)
}

// ReadForRecovery is like [ReadForRecoveryBefore], and reads the data directory c.Server.Directory.
func (c *Config) ReadForRecovery(before raft.Index) (*RecoveredData, error) {
	s := new(RecoveredData)
	machine, view := store.MachineForRecovery()
	machine.RecoverBefore = before
	found, err := c.Server.ReadForRecovery(machine, func() { s.CommittedView = view() })
	if err != nil {
		return nil, err
	}
	s.RecoveredData, s.LatestView = *found, view()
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
