package client

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// memberLists are what statuses have said of the members. The mutex of [servers] guards them.
type memberLists struct {
	byCluster   map[uint64]*api.StatusResponse // A status may come before the client has chosen its cluster.
	confirmedAt time.Time                      // by a server of the client's cluster that has a leader
	checksum    uint32                         // of the list of the client's cluster, as heartbeats carry it
	isFollowed  bool
}

// isBetterInformed reports whether a status replaces an earlier one. A server that lags or is cut off has an old list.
func isBetterInformed(status, earlier *api.StatusResponse) bool {
	switch {
	case len(status.GetMembers()) == 0:
		return false
	case earlier == nil, completes(status, earlier):
		return true
	}
	return status.GetLeader() != 0 && (status.GetCommit() >= earlier.GetCommit() || status.GetLeader() == status.GetId())
}

// noteMembers takes in a status, which may be nil.
func (s *servers) noteMembers(status *api.StatusResponse) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	cluster := status.GetCluster()
	if isBetterInformed(status, s.members.byCluster[cluster]) {
		s.members.byCluster[cluster] = status
		s.adoptMembers()
	}
	if cluster == s.cluster.Load() && status.GetLeader() != 0 {
		s.members.confirmedAt = time.Now()
	}
}

// noteHeartbeat takes in the checksum of the members that a server with a leader has sent.
func (s *servers) noteHeartbeat(checksum uint32) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if checksum == s.members.checksum {
		s.members.confirmedAt = time.Now()
	}
}

// adoptMembers makes the members of the client's cluster known, and forgets the former ones that are gone. The caller
// holds the mutex.
func (s *servers) adoptMembers() {
	listed := s.members.byCluster[s.cluster.Load()].GetMembers()
	if len(listed) == 0 || s.context.Err() != nil {
		return
	}
	for _, known := range s.known {
		known.isMember = false
	}
	addresses := make([]string, len(listed))
	for i, m := range listed {
		addresses[i] = m.GetClientAddress()
		if addresses[i] != "" {
			_, _ = s.memberAt(addresses[i]) // Nothing answers at an invalid one.
		}
	}
	s.members.checksum = protocol.MembersChecksum(addresses)
	s.known = slices.DeleteFunc(slices.Clone(s.known), func(known *server) bool {
		isInUse := known.isLent.Load() || known == s.search.leader || known.link().isReady()
		if known.configured || known.isMember || isInUse {
			return false
		}
		s.tasks.Go(func() { _ = known.link().close() }) // Its callers try another.
		return true
	})
	if !s.members.isFollowed {
		s.members.isFollowed = true
		wait := followInterval
		if slices.Contains(addresses, "") {
			wait = meetingTime
		}
		s.tasks.Go(func() { s.followMembers(wait) })
	}
}

// memberAt is atLocked for an address that a server has given as a member's.
func (s *servers) memberAt(address string) (*server, error) {
	member, err := s.atLocked(address)
	if err == nil {
		member.isMember = true
		member.allowForwarding.Store(true)
	}
	return member, err
}

// learnMembers asks the server for the members of its cluster unless a status has listed them, and does not wait. Each
// watch calls it at each heartbeat, so all watches share one request for each heartbeat.
func (s *server) learnMembers(cluster uint64) {
	s.servers.mutex.Lock()
	isDue := cluster != 0 && s.servers.members.byCluster[cluster] == nil &&
		time.Since(s.membersAskedAt) >= protocol.WatchHeartbeat*3/4
	if isDue {
		s.membersAskedAt = time.Now()
	}
	s.servers.mutex.Unlock()
	if isDue {
		s.servers.start(func() { _, _ = s.direct().probe(s.servers.context) }) // The next heartbeat asks again.
	}
}

// followMembers keeps the list up to date, also while the client is idle or all its requests succeed. It begins
// after the given time.
func (s *servers) followMembers(wait time.Duration) {
	var failed *server
	var pauses backoff
	for pause(s.context, wait) == nil {
		s.reconnect()
		wait = s.untilMembersAreDue()
		if wait > 0 {
			failed, pauses = nil, backoff{}
			continue
		}
		asked := s.connected()
		if asked == nil || failed != nil {
			asked, _ = s.next(failed) // It fails only when the client is closed.
		}
		if asked == nil || !asked.askForMembers() {
			break
		}
		failed, wait = asked, pauses.next(statusBackoff) // Unless it has confirmed them.
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.members.isFollowed = false
}

func (s *servers) untilMembersAreDue() time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return followInterval - time.Since(s.members.confirmedAt)
}

// askForMembers reports whether the client may ask again. Each refusal by the access rules is an incident for operators.
func (s *server) askForMembers() bool {
	over, askedAt := s.direct(), time.Now()
	status, err := over.probe(s.servers.context)
	if !over.via.isGoodNews(status, err) {
		s.suspect(askedAt)
	}
	return err == nil || errorOf(err).Reason != protocol.NotAllowed
}

// completes reports whether a status has addresses that an earlier one lacks. The first list of a new cluster may have none,
// and a client whose only server is cut off must not wait for that server to have a leader again.
func completes(status, earlier *api.StatusResponse) bool {
	hasNoAddress := func(m *api.Member) bool { return m.GetClientAddress() == "" }
	return slices.ContainsFunc(earlier.GetMembers(), hasNoAddress) && !slices.ContainsFunc(status.GetMembers(), hasNoAddress) &&
		status.GetCommit() >= earlier.GetCommit()
}
