package client

import (
	"cmp"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A cluster does not record from which cluster it was restored, but its numbers tell when. They begin at the time of the
// restore in microseconds, and then grow far more slowly than the clock.

// clockErrorMax allows for a clock that was set by the wrong time zone.
const clockErrorMax = 24 * time.Hour

// A past is what a client remembers of its cluster.
type past struct {
	revision uint64    // It is the highest that the client has seen.
	aliveAt  time.Time // The cluster was last known to be alive then.
}

// isContinuedBy reports whether the client may change to the cluster that has sent a status. An empty cluster would issue
// the same revisions and fencing tokens again. One that was restored while the client's own still had long to run has
// another history, even if its revisions are higher.
func (p past) isContinuedBy(status *api.StatusResponse) bool {
	// A custom state machine has log indexes instead of revisions.
	position := cmp.Or(status.GetRevision(), status.GetLast())
	earliest := max(protocol.LeastRestoredIndex, p.aliveAt.Add(-clockErrorMax).UnixMicro()) // A clock may still say 1970.
	return position > p.revision && position >= uint64(earliest)
}

// past returns what the client remembers. The caller holds the mutex.
func (s *servers) past() past {
	p := past{revision: s.highestRevision.Load(), aliveAt: s.clusterChosenAt}
	if s.members.confirmedAt.After(p.aliveAt) {
		p.aliveAt = s.members.confirmedAt
	}
	return p
}

// isSuccessor reports whether a status comes from a cluster that has a leader, and to which the client may change.
func (s *servers) isSuccessor(status *api.StatusResponse) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return status.GetLeader() != 0 && s.past().isContinuedBy(status)
}

// noteRevision takes in a revision of the client's cluster.
func (s *servers) noteRevision(revision uint64) {
	for known := s.highestRevision.Load(); revision > known && !s.highestRevision.CompareAndSwap(known, revision); {
		known = s.highestRevision.Load()
	}
}

// highestRevisionOf returns the highest revision in a message, or 0.
func highestRevisionOf(response *api.PipelineResponse) (highest uint64) {
	for _, a := range response.GetAnswers() {
		highest = max(highest, a.GetPut().GetRevision(), a.GetDelete().GetRevision(), a.GetCompareAndSwap().GetRevision(),
			a.GetGet().GetItem().GetRevision(), a.GetRange().GetRevision(), a.GetTransact().GetRevision(), a.GetRenew().GetRevision())
	}
	return highest
}
