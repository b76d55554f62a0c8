package applier

import (
	"fmt"
	"sync"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
)

// lastDigests catches an application that restarts a server with the state machine of the previous server, to which the
// log would be applied a second time. For each directory, it holds the digest that the state machine had when the last
// server of this process ended, if that server had changed it. The digests are not stored on disk, since another
// version of the application may have another initial state.
var lastDigests sync.Map

// RememberLastState notes the state machine's digest when its server ends, for the [Applier.CheckFirstState] of the
// next server that this process starts in the same directory.
func (a *Applier) RememberLastState(directory *datadir.Directory) {
	lastDigests.Delete(directory.Resolved())
	if a.unreadable != nil { // After a failed load the state machine must not be used any more.
		return
	}
	if last := a.state.hosted.Program.Digest(); last != a.firstDigest {
		lastDigests.Store(directory.Resolved(), last)
	}
}

// CheckFirstState returns an error if the log would be applied from its start to a state machine that has applied it
// before. It recognizes such a state machine by the digest that [Applier.RememberLastState] has noted.
func (a *Applier) CheckFirstState(directory *datadir.Directory, stored *raft.Stored) error {
	replays := stored.Last > 0 && stored.Snapshot.Index == 0 && a.database.machine == nil
	if last, known := lastDigests.Load(directory.Resolved()); replays && known && last == a.firstDigest {
		return fmt.Errorf("server: the state machine has served %s before, and would apply its commands twice: make "+
			"a new one, in its initial state", directory)
	}
	return nil
}
