package applier

import (
	"fmt"
	"sync"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
)

// lastDigests holds, by directory, the digest with which the last server of this process has left a machine that it has
// changed. It is not stored, since another version of the program may have another first state.
var lastDigests sync.Map

// RememberLastState notes the machine's digest for [Applier.CheckFirstState].
func (a *Applier) RememberLastState(directory *datadir.Directory) {
	lastDigests.Delete(directory.Resolved())
	if a.unreadable != nil { // the machine must not be used any more
		return
	}
	if last := a.state.hosted.Program.Digest(); last != a.firstDigest {
		lastDigests.Store(directory.Resolved(), last)
	}
}

// CheckFirstState returns an error if the log would be applied to a machine that has applied it before.
func (a *Applier) CheckFirstState(directory *datadir.Directory, stored *raft.Stored) error {
	replays := stored.Last > 0 && stored.Snapshot.Index == 0 && a.database.machine == nil
	if last, known := lastDigests.Load(directory.Resolved()); replays && known && last == a.firstDigest {
		return fmt.Errorf("server: the state machine has served %s before, and would apply its commands twice: make "+
			"a new one, in its initial state", directory)
	}
	return nil
}
