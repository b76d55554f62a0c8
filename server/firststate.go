package server

import (
	"bufio"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// A firstState keeps servers from assuming what a program's machine held before the first entry. The store always begins
// empty, and needs none of this.
//
//   - Each server takes a snapshot before it applies a command, and cuts the first entry. From then on a restart and a
//     new member begin with that snapshot.
//   - Until then a leader sends the first entry only to founders, the members that were bootstrapped.
//   - Founders compare their first states. One that meets other data ends before it has stored an entry.
//   - A machine that already holds a snapshot's state does not load it. So a program whose servers all begin alike does
//     not notice the first snapshot.
//   - A server keeps a copy of its own database before a snapshot replaces that, if it may hold more.
type firstState struct {
	*replica

	own        firststate.Fingerprint // zero: the machine did not start in its first state
	founders   raft.Configuration     // as far as the log tells
	replicated bool                   // it is a program's, and can be saved
	awaited    bool                   // a member waits for the snapshot
	unsaving   map[raft.Member]bool   // peers whose machines can't save a state, and so have none to load
	err        error
}

// blankBytes is the most that a state takes which plainly holds nothing, such as "null".
const blankBytes = 4

// measure takes the fingerprint of a machine in its first state. It is called before the core starts.
func (f *firstState) measure() {
	f.replicated, f.unsaving = f.applier.Kind() != hosting.Store, map[raft.Member]bool{}
	if !f.replicated {
		return
	}
	var err error
	if f.own, err = f.applier.MeasureFirstState(); err != nil && f.stored.Snapshot.Index == 0 { // Such a program works until its log is full.
		f.replicated = false
		f.config.problems.Set(problems.Setting, "first state", fmt.Sprintf(
			"the state machine can't save its state, so new members get only its commands: %v", err))
	}
}

// start notes the founders, and returns the fingerprint to present to peers.
func (f *firstState) start() firststate.Fingerprint {
	if f.stored.Snapshot.Index == 0 {
		f.founders = f.stored.Snapshot.Configuration
	}
	if !f.isFounder(f.stored.Identity.Self) && !f.own.Fails {
		return firststate.Fingerprint{}
	}
	return f.own
}

func (f *firstState) isFounder(m raft.Member) bool { return f.founders.Find(m) != 0 }

// meet compares the first state that a peer presents.
func (f *firstState) meet(h *peers.Handshake) {
	if h.Info.FirstState.Fails && f.replicated {
		f.unsaving[h.Identity.Self] = true
	}
	f.log.Stored(&f.stored)
	if f.stored.Last > 0 {
		return
	}
	theirs, peer := h.Info.FirstState, h.Identity.Self.ID
	switch verdict := firststate.Compare(f.own, theirs); {
	case verdict == firststate.Different && f.isFounder(f.stored.Identity.Self):
		f.err = fmt.Errorf("server: %w", firststate.Difference("this server", f.own, fmt.Sprint("server ", peer), theirs))
	case verdict == firststate.Doubtful, verdict == firststate.Different && f.own.Filled >= theirs.Filled:
		f.config.problems.Set(problems.DoubtfulFirstState, "", peer)
	}
}

// isOnlyAssumed reports whether the log still begins with the first entry, and so with a state that it does not hold.
func (f *firstState) isOnlyAssumed() bool {
	if f.replicated {
		f.log.Stored(&f.stored)
	}
	return f.replicated && f.stored.Base == 0
}

// withholds reports whether a message would have a new member apply the log to whatever its machine holds. A leader
// that has applied nothing can't take the snapshot, and may need a voter's answer to get any further.
func (f *firstState) withholds(m *raft.Message) bool {
	if m.Kind != raft.Append || m.Index != 0 || f.isFounder(m.To) || f.unsaving[m.To] || !f.isOnlyAssumed() {
		return false
	}
	members, _ := f.driver.Node().Configuration()
	f.awaited = true
	return f.state.Applied > 0 || members.Find(m.To)&members.Learners != 0
}

// needsSnapshot reports whether the first one is due although no command is next. It waits for the release in which
// snapshots are streams, since the state may be larger than memory.
func (f *firstState) needsSnapshot() bool {
	return (f.awaited || f.state.StreamsSnapshots()) && f.isOnlyAssumed()
}

// keep is called before a snapshot replaces the machine's state. After an error it must not. All that it decides by is
// still there after a crash, except that a server was a founder.
func (f *firstState) keep(s *raft.Snapshot) error {
	const headBytes = 1 << 10 // of a snapshot, before the program's state
	mayHoldMore := f.own.Bytes+headBytes >= s.Size || f.isFounder(f.stored.Identity.Self)
	if f.state.Applied > 0 || !f.applier.HasDatabase() || f.own.Filled <= blankBytes || !mayHoldMore || f.hasCopy() {
		return nil
	}
	path := f.directory.Path(datadir.FirstState)
	if err := f.writeCopy(); err != nil {
		return fmt.Errorf("server: the machine's first state may differ from the cluster's, and can't be kept in %s: %w",
			path, err)
	}
	f.config.Logger.Warn("the cluster's state replaces the data that this server began with, of which a backup is kept",
		"file", path)
	return nil
}

// hasCopy reports whether an earlier start has kept one. The database may be the cluster's by now.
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
	header := backupfile.Header{MachineVersion: f.own.Version}
	f.applier.Call(func() {
		file, unopened := f.directory.Begin(datadir.FirstState)
		err = unopened
		if err != nil {
			return
		}
		out := bufio.NewWriterSize(file, streamChunkBytes)
		err = errors.Join(backupfile.Write(out, header, f.applier.SaveProgram), out.Flush(), file.Sync(), file.Close())
	})
	return err
}

// FirstState implements [hosting.Server].
func (s ownedServer) FirstState() firststate.Fingerprint { return s.loop.first.own }
