package client

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A leaderSearch keeps the leader, or finds it. One caller at a time searches: it sends its own request to one
// server after another, and the other callers wait. If a thousand callers tried every server, the load would keep
// the cluster from electing a leader.
//
// It has three states: the leader is known; it is unknown and no caller searches; it is unknown and one caller
// searches. searching is a channel and not a mutex because a waiting caller must also wake up when the leader is
// found or its context ends. The mutex of [servers] guards the other fields.
type leaderSearch struct {
	searching chan struct{} // holds an element while a caller searches
	found     chan struct{} // closed when the leader is found

	leader     *server       // nil: unknown
	failed     *server       // the last one that did not answer as the leader, or nil
	redirect   *server       // named as the leader by a server that is not; nil: none
	redirected bool          // the last candidate was a redirect
	pause      time.Duration // after the next failure, until that has reached retryPause
	pauses     backoff       // from then on
	failedAt   time.Time
}

func newLeaderSearch() leaderSearch {
	return leaderSearch{searching: make(chan struct{}, 1), found: make(chan struct{}), pause: retryPause}
}

// firstPause is that after the loss of a leader. One that hands over has a successor within a few syncs.
const firstPause = retryPause / 8

// nextPause returns how long the caller that searches pauses after a failure.
func (l *leaderSearch) nextPause() time.Duration {
	if time.Since(l.failedAt) > troubleGap { // Callers had stopped searching.
		l.pauses = backoff{}
	}
	l.failedAt = time.Now()
	if wait := l.pause; wait < retryPause {
		l.pause = wait * 3 / 2
		return wait
	}
	return l.pauses.next(requestBackoff)
}

// leader returns the leader if it is known. Otherwise it waits until the search succeeds, or until the caller may
// search itself: then it returns the next candidate. A caller that searches must then call leaderFound,
// attemptFailed or endSearch.
func (s *servers) leader(ctx context.Context) (leader *server, searching bool, err error) {
	for {
		s.mutex.Lock()
		leader, found := s.search.leader, s.search.found
		s.mutex.Unlock()
		if s.context.Err() != nil {
			return nil, false, ErrClosed
		}
		if leader != nil {
			return leader, false, nil
		}
		select {
		case s.search.searching <- struct{}{}:
			return s.candidate(), true, nil
		case <-found:
		case <-s.context.Done():
		case <-ctx.Done():
			return nil, false, protocol.Cause(ctx)
		}
	}
}

// knownLeader returns the leader, or nil if it would have to be searched.
func (s *servers) knownLeader() *server {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.search.leader
}

// candidate returns the server to try next: the one that another server has redirected to, or any.
func (s *servers) candidate() *server {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	isInDoubt := (*link).isInDoubt
	if s.search.redirected {
		// The last redirect has failed, so the leader may advertise a wrong address. The search must then also reach
		// a server that has refused callers lately, because that server may have become the leader since.
		isInDoubt = (*link).failsChecks
	}
	candidate := s.search.leader // another caller may have found it meanwhile
	s.search.redirected = candidate == nil && s.search.redirect != nil
	if s.search.redirected {
		candidate = s.search.redirect
	}
	if candidate == nil {
		candidate = s.nextLocked(isInDoubt, s.search.failed)
	}
	s.search.redirect = nil
	return candidate
}

// searchElsewhere has the search avoid a server, and reports whether another may be the leader.
func (s *servers) searchElsewhere(asked *server) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.search.failed = asked
	isOther := func(known *server) bool { return known != asked && known.configured }
	return !s.search.redirected && slices.ContainsFunc(s.known, isOther)
}

// endSearch lets another caller search.
func (s *servers) endSearch(searching bool) {
	if searching {
		if probe.Enabled {
			s.search.probeSearcher()
		}
		<-s.search.searching
	}
}

// leaderFound ends the search: a server has answered as only the leader can.
func (s *servers) leaderFound(leader *server, searching bool) {
	if !searching {
		return
	}
	s.mutex.Lock()
	if s.search.leader == nil {
		close(s.search.found)
	}
	s.search.leader, s.search.failed = leader, nil
	if probe.Enabled {
		s.probeInvariants()
	}
	s.mutex.Unlock()
	s.endSearch(true)
}

// attemptFailed notes that a server did not answer as the leader. A caller that searches then pauses, unless the server
// has named the leader.
func (s *servers) attemptFailed(ctx context.Context, asked *server, searching bool, failure *Error) {
	isRedirected := s.noteFailedAttempt(asked, failure)
	if searching && !isRedirected {
		s.trouble.note(time.Now())
		s.mutex.Lock()
		wait := s.search.nextPause()
		s.mutex.Unlock()
		_ = pause(ctx, wait)
	}
	s.endSearch(searching)
}

// forgetLeader has the next caller search for the leader, if that is believed to be some server.
func (s *servers) forgetLeader(former *server) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.search.leader == former {
		s.search.leader, s.search.found, s.search.pause = nil, make(chan struct{}), firstPause
		s.search.pauses = backoff{}
	}
}

// noteFailedAttempt forgets that a server leads, and reports whether the failure says where to try next.
func (s *servers) noteFailedAttempt(asked *server, failure *Error) (isRedirected bool) {
	asked.noteFailure(failure)
	s.forgetLeader(asked)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.search.failed = asked
	isRedirected = failure.hasNewWay
	if failure.hasNewWay && (asked.allowForwarding.Load() || !asked.link().isSilent()) {
		s.search.redirect = asked
	}
	if failure.leader != "" && failure.leader != asked.address {
		if named, err := s.memberAt(failure.leader); err == nil {
			isRedirected, s.search.redirect = true, named
		}
	}
	return isRedirected && !s.search.redirected // Two servers may name each other for a while.
}
