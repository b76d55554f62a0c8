package server

import (
	"fmt"
	"sync"
)

// lastDigests holds, by directory, the digest with which the last server of this process has left a machine that it has
// changed. It is not stored, since another version of the program may have another first state.
var lastDigests sync.Map

// rememberLastState notes the machine's digest for [replica.checkFirstState].
func (m *mainLoop) rememberLastState() {
	lastDigests.Delete(m.directory.Resolved())
	if m.snapshot.unreadable != nil { // the machine must not be used any more
		return
	}
	if last := m.state.stateDigest(); last != m.state.firstDigest {
		lastDigests.Store(m.directory.Resolved(), last)
	}
}

// checkFirstState returns an error if the log would be applied to a machine that has applied it before.
func (r *replica) checkFirstState() error {
	replays := r.stored.Last > 0 && r.stored.Snapshot.Index == 0 && r.database.machine == nil
	if last, known := lastDigests.Load(r.directory.Resolved()); replays && known && last == r.state.firstDigest {
		return fmt.Errorf("server: the machine has served %s before, and would apply its commands twice: make a new one, in its first state", r.config.Directory)
	}
	return nil
}
