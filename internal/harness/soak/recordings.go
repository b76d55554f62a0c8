package soak

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// checkRecordings replays the recordings of all members. It runs after each step, because servers keep only their
// latest recordings. A server whose disk was full has given up its recordings, and needs a moment to begin another.
func (r *run) checkRecordings() {
	for _, n := range r.members {
		r.await(fmt.Sprintf("silent: server %d has recorded nothing for a minute", n.Number), func(context.Context) bool { return r.replay(n) > 0 })
	}
}

// replay feeds a server's journals to the core, which must have the recorded effects again. It returns the number of inputs.
func (r *run) replay(n *node) (inputs uint64) {
	for _, name := range r.filesOf(n, datadir.JournalPrefix, datadir.IncidentPrefix) {
		recorded, err := os.ReadFile(name)
		if !errors.Is(err, fs.ErrNotExist) {
			r.must(err)
		}
		if len(recorded) == 0 { // The file is only a marker, has just been created, or has been deleted meanwhile.
			continue
		}
		replayed, err := trace.ReplayJournal(bytes.NewReader(recorded), nil)
		isOfOlderCore := r.From != "" && replayed.Core != "" && replayed.Core != raft.Fingerprint
		if err != nil && !isOfOlderCore {
			r.must(finding("diverged: %s does not replay: %v", name, err))
		}
		inputs += replayed.Inputs
	}
	r.report.Replayed += inputs
	return inputs
}
