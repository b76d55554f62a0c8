package client

import (
	"context"

	"google.golang.org/grpc/connectivity"

	"github.com/driftless-raft/driftless/internal/outcome"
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

	leader          *server // nil: unknown
	redirect        *server // named as the leader by a server that is not; nil: none
	redirected      bool    // the last candidate was a redirect
	failedRedirects int     // redirects to unreachable servers since the leader was found last
}

func newLeaderSearch() leaderSearch {
	return leaderSearch{searching: make(chan struct{}, 1), found: make(chan struct{})}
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
			return nil, false, outcome.Cause(ctx)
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
	candidate := s.search.leader // another caller may have found it meanwhile
	s.search.redirected = candidate == nil && s.search.redirect != nil
	if s.search.redirected {
		candidate = s.search.redirect
	}
	if candidate == nil {
		candidate = s.rotate()
	}
	s.search.redirect = nil
	return candidate
}

// endSearch lets another caller search.
func (s *servers) endSearch(searching bool) {
	if searching {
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
	s.search.leader, s.search.failedRedirects = leader, 0
	s.mutex.Unlock()
	s.endSearch(true)
}

// attemptFailed notes that a server did not answer as the leader, and pauses before the next attempt unless the server
// named the leader. If redirects lead to an unreachable server as often as there are servers, others are asked to
// forward its requests: the leader may have an address that only they can reach.
func (s *servers) attemptFailed(ctx context.Context, asked *server, searching bool, failure *Error) {
	s.mutex.Lock()
	if s.search.leader == asked {
		s.search.leader, s.search.found = nil, make(chan struct{})
	}
	follow := false
	if failure.leader != "" && failure.leader != asked.address {
		if named, err := s.atLocked(failure.leader); err == nil {
			follow, s.search.redirect = !s.search.redirected, named // two servers may name each other for a while
			if searching && named.connection.GetState() == connectivity.TransientFailure {
				s.search.failedRedirects++
				named.allowForwarding.Store(named.allowForwarding.Load() || s.search.failedRedirects >= len(s.known))
			}
		}
	}
	s.mutex.Unlock()
	if searching {
		if !follow {
			_ = pause(ctx, retryPause)
		}
		s.endSearch(true)
	}
}
