package server

import (
	"bufio"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/raft"
)

// checkReplaceable returns an error if an initial member must not accept a leader's snapshot, because its database can't
// be copied and may hold the only data. This can't wait for keep: once the snapshot is stored, a restarted server no
// longer knows that it was an initial member. A leader that could not save its state either is taken to have begun alike.
func (f *firstState) checkReplaceable(leader raft.Member) error {
	isUnsaved := f.own.Fails && f.applier.HasDatabase() && f.isFounder(f.stored.Identity.Self)
	if !isUnsaved || f.state.Applied > 0 || f.presentedBy(leader).Fails || !f.isOnlyAssumed() {
		return nil
	}
	return fmt.Errorf("server: the database may differ from the cluster's, and is left as it is because it can't be "+
		"saved: fix the error in this server's log and restart it. If the cluster has the right data, you can also "+
		"replace this member with an empty server. Otherwise %s", firststate.WayOut)
}

// keep is called before a snapshot replaces the machine's state. It copies a database that no server has used, unless
// the data is known to exist elsewhere. After an error the state must not be replaced.
func (f *firstState) keep(s *raft.Snapshot) error {
	if f.state.Applied > 0 || !f.applier.HasDatabase() || !f.mayHoldOnlyCopy() || f.hasCopy() {
		return nil
	}
	if f.own.Fails && f.failsWithoutData() { // New members are meant to be empty, and nothing shows that this one is not.
		f.config.Logger.Warn("the database can't be saved, so the cluster's state replaces it without a backup")
		return nil
	}
	path := f.directory.Path(datadir.FirstState)
	if err := f.writeCopy(); err != nil {
		return fmt.Errorf("server: the database may differ from the cluster's, and is left as it is because it can't "+
			"be copied to %s: %w. If the cluster has the right data, start this server with an empty database. "+
			"Otherwise %s", path, errors.Join(err, f.directory.Remove(datadir.FirstState)), firststate.WayOut)
	}
	const headBytes = 1 << 10 // of a snapshot, before the program's state
	mayHoldMore := f.own.Fails || f.own.Bytes+headBytes >= s.Size || f.isFounder(f.stored.Identity.Self)
	if mayHoldMore && !f.own.IsSmall() {
		f.config.Logger.Warn("the cluster's state replaces the data that this server began with, of which a backup is kept",
			"file", path)
	} else {
		f.config.Logger.Info("kept a copy of the initial state", "file", path)
	}
	return nil
}

// mayHoldOnlyCopy reports whether replacing the initial state could destroy data. If the leader began with the same
// bytes, they are the cluster's initial state, or else the leader has kept a copy.
func (f *firstState) mayHoldOnlyCopy() bool {
	leader := f.driver.Node().Leader()
	isLeadersToo := leader != f.driver.Node().Self() && firststate.Compare(f.own, f.presentedBy(leader)) == firststate.Same
	return f.own.Fails || f.own.Filled > 0 && !isLeadersToo
}

func (f *firstState) failsWithoutData() (fails bool) {
	f.applier.Call(func() { fails = firststate.FailsWithoutData(f.applier.SaveProgram) })
	return fails
}

// hasCopy reports whether an earlier start has kept a copy. The database may be the cluster's by now.
func (f *firstState) hasCopy() (isWhole bool) {
	f.applier.Call(func() {
		if file, err := f.directory.Reader(datadir.FirstState); err == nil {
			_, err = backupfile.Check(file, nil)
			isWhole = errors.Join(err, file.Close()) == nil
		}
	})
	return isWhole
}

func (f *firstState) writeCopy() (err error) {
	header := backupfile.Header{MachineVersion: f.applier.NewestVersion()}
	f.applier.Call(func() {
		file, unopened := f.directory.Begin(datadir.FirstState)
		err = unopened
		if err != nil {
			return
		}
		out := bufio.NewWriterSize(writerFunc(func(b []byte) (int, error) {
			if abandoned := f.applier.Abandoned(); abandoned != nil {
				return 0, abandoned
			}
			return file.Write(b)
		}), streamChunkBytes)
		err = errors.Join(backupfile.Write(out, header, f.applier.SaveProgram), out.Flush(), file.Sync(), file.Close())
	})
	return err
}

// A writerFunc is a function that serves as an [io.Writer].
type writerFunc func([]byte) (int, error)

// Write implements [io.Writer].
func (w writerFunc) Write(b []byte) (int, error) { return w(b) }
