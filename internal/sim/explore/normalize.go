package explore

import (
	"cmp"
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// normalize saves the driver's state in s.fields and s.held, and removes differences that cannot affect behaviour:
// absolute times, absolute counters, and fields that the server's current role does not use. States that differ only in
// these ways are then stored and explored once.
func (s *server) normalize() {
	s.save()
	leads := s.driver.Node().Role() == raft.Leader
	s.normalizeInstants(leads)
	s.normalizeRounds(leads)
	s.normalizeWrites()
	s.normalizeUncommitted()
	if s.driver.Node().Role() != raft.Candidate {
		*s.fields.at(fieldForced) = 0
		*s.fields.at(fieldRetrying) = 0
	}
	if *s.fields.at(fieldRetrying) == 0 {
		*s.fields.at(fieldPreVotes) = 0
	}
	*s.fields.at(fieldWantsSnapshot) = 0 // the explorer chooses when to take snapshots
	s.disk.slow = false
}

// normalizeInstants replaces each point in time by a fixed value. It preserves only what a step can observe, such as
// whether a deadline has passed or a contact was recent.
func (s *server) normalizeInstants(leads bool) {
	f := &s.fields
	now := s.instant(fieldNow)
	recent := func(at uint64, within raft.Duration) uint64 {
		if raft.Duration(now-raft.Instant(at)) < within {
			return baseTime
		}
		return 0
	}
	*f.at(fieldLeaderContact) = recent(*f.at(fieldLeaderContact), electionTimeout-heartbeat)
	if now < s.instant(fieldNoVoteBefore) {
		*f.at(fieldNoVoteBefore) = baseTime + electionTimeout
	} else {
		*f.at(fieldNoVoteBefore) = 0
	}
	*f.at(fieldElection) = baseTime + timeout
	*f.at(fieldTimeout) = timeout
	*f.at(fieldPendingSince) = baseTime // so that a disk counts as stalled only in a diskHangs step, which backdates this time
	*f.at(fieldRequestedAt) = 0
	*f.at(fieldFreshAt) = 0
	*f.at(fieldRoundStart) = 0
	*f.at(fieldHeartbeat) = 0
	if leads {
		*f.at(fieldHeartbeat) = baseTime + heartbeat
		*f.at(fieldRoundStart) = *f.at(fieldRound)
	}
	if *f.at(fieldTransfer) != 1<<64-1 {
		*f.at(fieldTransfer) = baseTime + electionTimeout
	}
	contact := f.of(fieldContact)
	for slot := range contact {
		contact[slot] = recent(contact[slot], electionTimeout)
	}
	copy(f.of(fieldEchoedStart), f.of(fieldEchoedRound))
	*f.at(fieldNow) = baseTime
}

// peers returns the slots of all members but the server itself.
func (s *server) peers() raft.MemberSet {
	c, _ := s.driver.Node().Configuration()
	return c.AllMembers() &^ c.Find(s.driver.Node().Self())
}

// normalizeRounds resets the counters of ReadIndex requests. If the server does not lead, it also resets the heartbeat
// rounds, which are compared only within a term, and clears the state kept for all peers. On a leader, it clears that
// state only for the slots that hold no peer.
func (s *server) normalizeRounds(leads bool) {
	f := &s.fields
	*f.at(fieldReadRequest) = 0
	*f.at(fieldReadAnswered) = 0
	if !leads {
		*f.at(fieldRound) = 0
		*f.at(fieldConfirmed) = 0
	}
	known := s.peers()
	if !leads {
		known = 0
	}
	for field := fieldEchoedRound; field <= fieldPeersLast; field++ {
		elements := f.of(field)
		if (field > fieldContact && field < fieldPeers) || len(elements) == 1 {
			continue
		}
		each := len(elements) / nodesMax
		for slot := range nodesMax {
			if known>>slot&1 == 0 {
				clear(elements[slot*each : (slot+1)*each])
			}
		}
	}
}

// normalizeWrites renumbers the writes, so that the last durable write is number 1.
func (s *server) normalizeWrites() {
	f := &s.fields
	last := *f.at(fieldPersisted)
	since := func(number uint64) uint64 { return max(number, last) - (last - 1) }
	numbers := f.of(fieldWritesNumber)
	for i := range *f.at(fieldWrites) {
		numbers[i] = since(numbers[i])
	}
	if cut := f.at(fieldCompactionWrite); *cut != 0 {
		*cut = since(*cut)
	}
	s.sortHeld()
	for i := range s.held {
		s.held[i].After = since(s.held[i].After)
		normalizeStamp(&s.held[i])
	}
	s.disk.durable = since(s.disk.durable)
	for _, field := range [...]int{fieldDurable, fieldIssued, fieldHardStateWrite, fieldPersisted} {
		*f.at(field) = since(*f.at(field))
	}
}

// sortHeld sorts the messages that the driver holds back by their receiver. The sort is stable, because order matters
// among the messages to the same receiver.
func (s *server) sortHeld() {
	slices.SortStableFunc(s.held, func(a, b raft.Message) int { return cmp.Compare(a.To.ID, b.To.ID) })
}

// normalizeUncommitted shifts the running totals with which the core counts the bytes of uncommitted entries, so that
// the totals start from zero. The core uses only their differences.
func (s *server) normalizeUncommitted() {
	f := &s.fields
	floor := *f.at(fieldReleasedBytes)
	totals := f.of(fieldUncommittedTotal)
	for i := range *f.at(fieldUncommitted) {
		totals[i] = uint64(uint32(totals[i] - floor))
	}
	*f.at(fieldTotalBytes) = uint64(uint32(*f.at(fieldTotalBytes) - floor))
	*f.at(fieldReleasedBytes) = 0
}
