package failures

import (
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// Symptoms reports the problem [problems.FailingRequests] while valid requests keep failing, whatever the cause. The
// problem clears by itself once the failures stop. The exported fields must be set before the first use. Symptoms is
// safe for concurrent use.
type Symptoms struct {
	Problems *problems.List
	// LeaderSince returns when the server last learned of a leader, or lost its leader.
	LeaderSince func() time.Time
	// ElectionTimeout is the server's election timeout. Failures must last for at least four election timeouts, and at
	// least ten seconds, to be reported.
	ElectionTimeout time.Duration

	mutex     sync.Mutex
	answering streak
}

// expectedReasons are the reasons of refusals that are intended, or that belong to planned maintenance. Like
// [protocol.CallersMistakes], the list names only the exceptions, so that a reason that nobody has thought of is
// reported.
var expectedReasons = []string{
	protocol.NotAllowed, protocol.NotOperator, protocol.NotUpgraded, protocol.Restoring, protocol.NoCluster,
	protocol.Stopped,
}

// FailedAnswer records a failed request, and has the signature of a [Counter]. It ignores the caller's own mistakes,
// and intended refusals such as those by access rules.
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
