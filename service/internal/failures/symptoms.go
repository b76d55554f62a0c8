package failures

import (
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// Symptoms put a duty that keeps failing on the server's list of problems, whatever the cause. The exported fields are
// set before the first use. Any goroutine may call the methods.
type Symptoms struct {
	Problems        *problems.List
	LeaderSince     func() time.Time
	ElectionTimeout time.Duration

	mutex     sync.Mutex
	answering streak
}

// expectedReasons are those of refusals that are intended, or that belong to planned maintenance. Like
// [protocol.CallersMistakes], the list names only exceptions, so that a reason that nobody has thought of is reported.
var expectedReasons = []string{
	protocol.NotAllowed, protocol.NotOperator, protocol.NotUpgraded, protocol.Restoring, protocol.NoCluster,
	protocol.Stopped,
}

// FailedAnswer takes in a failed answer, as a [Counter] does.
func (s *Symptoms) FailedAnswer(reason string, took time.Duration) {
	if slices.Contains(protocol.CallersMistakes, reason) || slices.Contains(expectedReasons, reason) {
		return
	}
	if holdsFor := s.add(took); holdsFor > 0 {
		known := apierror.Describe(reason)
		s.Problems.SetFor(holdsFor, problems.FailingRequests, "", known.Reason, known.Explanation())
	}
}

func (s *Symptoms) add(took time.Duration) (holdsFor time.Duration) {
	leaderSince := s.LeaderSince()
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.answering.add(failure{at: time.Now(), took: took, leaderSince: leaderSince, electionTimeout: s.ElectionTimeout})
}
