package client

import (
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// This file decides when a link is examined, and when it gets spare links. failover.go explains why. No health check is
// sent while all callers are served.

// sparesMax is how many spare links an address has at a time. A further one takes the place of the oldest.
const sparesMax = 2

// The verdicts on a link.
const (
	trusted  int32 = iota
	late           // It has not answered the check for a while.
	refusing       // Its server has answered that it can't serve the client's cluster.
)

func (l *link) isInDoubt() bool {
	refused := l.refusals.Load()
	return l.failsChecks() || refused != nil && time.Since(refused.last) < suspicionTime
}

// failsChecks is isInDoubt without the refusals that callers have had, which an election may have outdated.
func (l *link) failsChecks() bool {
	lateAt := l.lateAt.Load()
	return l.verdict.Load() != trusted || l.isSilent() ||
		lateAt != nil && time.Since(*lateAt) < suspicionTime && !l.isHeardSince(*lateAt)
}

// refusals say when a server has first and last refused callers, without a long pause between.
type refusals struct{ first, last time.Time }

// leadsToOneServer reports whether another connection to the address would reach the same server. A member's own
// address does, unless it is a name that may have moved.
func (s *server) leadsToOneServer() bool {
	refused := s.link().refusals.Load()
	if refused == nil || refused.last.Sub(refused.first) < movedTime || time.Since(refused.last) > troubleGap {
		return s.allowForwarding.Load()
	}
	_, err := netip.ParseAddrPort(s.address)
	return s.allowForwarding.Load() && err == nil
}

// hasServedSince reports whether the link has passed a health check that was sent after some time.
func (l *link) hasServedSince(since time.Time) bool {
	servedAt := l.servedAt.Load()
	return servedAt != nil && servedAt.After(since)
}

// blamesLink reports whether another connection to the same address might not have had this failure.
func (e *Error) blamesLink() bool {
	switch e.Reason {
	case "", protocol.NoLeader, protocol.Stopped, protocol.TimedOut, protocol.WrongCluster, protocol.NoCluster:
		return true
	}
	return false
}

// noteFailure takes in that the server has refused a caller, or that the caller could not reach it.
func (s *server) noteFailure(failure *Error) {
	if !failure.blamesLink() {
		return
	}
	if !failure.withoutReason() {
		refused := &refusals{time.Now(), time.Now()}
		if earlier := s.link().refusals.Load(); earlier != nil && time.Since(earlier.last) <= troubleGap {
			refused.first = earlier.first
		}
		s.link().refusals.Store(refused)
	}
	s.suspect(time.Now().Add(-tickInterval))
}

// suspect has the server's present link examined, because a caller has not been served since some time. It does not wait.
func (s *server) suspect(since time.Time) {
	present := s.link()
	// gRPC dials a broken link by itself. A member that is heard is only busy or without a leader, and another connection
	// would reach the same server.
	if !present.isOpen() || s.leadsToOneServer() && present.isHeardSince(since) &&
		present.isHeardSince(time.Now().Add(-uselessTime)) {
		return
	}
	s.suspectedAt.Store(new(time.Now()))
	if s.isExamined.CompareAndSwap(false, true) {
		s.servers.start(func() {
			defer s.isExamined.Store(false)
			e := examination{link: s.link(), uselessSince: since, begun: time.Now(), answers: make(chan linkAnswer)}
			e.run()
			_ = pause(s.servers.context, lateTime) // A link that has just answered is not asked again at once.
		})
	}
}

// linkFacts are what an examination knows of the present link.
type linkFacts struct {
	asked, useless time.Duration // for how long it has been asked, and has not served its callers
	isHeard        bool          // Bytes have arrived since the last check was sent.
	hasRefused     bool
	isSuspected    bool  // Callers still wait for it.
	isMember       bool  // See [server.leadsToOneServer].
	unansweredSize int64 // The check waits behind so many bytes.
}

// isSilent reports whether nothing has arrived, although the link had time to send all that was written.
func (f linkFacts) isSilent() bool {
	return !f.isHeard && !f.hasRefused && f.asked >= lateTime+clientconn.SendingTime(f.unansweredSize)
}

// hasUseForSpares reports whether another connection to the same address could do better. At a member's own address,
// it could not once the server answers.
func (f linkFacts) hasUseForSpares() bool {
	return f.isSuspected && (!f.isMember || !f.isHeard && !f.hasRefused)
}

// needsSpare reports whether it is time for such a connection.
func (f linkFacts) needsSpare() bool {
	due := headStart
	if f.isMember {
		due = lateTime
	}
	if !f.isHeard && !f.hasRefused {
		due += clientconn.SendingTime(f.unansweredSize)
	}
	return f.hasUseForSpares() && f.useless >= uselessTime && f.asked >= due
}

// sparePacing spaces out spare links. The zero value allows one at once.
type sparePacing struct {
	count int
	last  time.Time
	pause time.Duration // before jitter
	next  time.Time
}

func (p *sparePacing) isDue() bool { return !time.Now().Before(p.next) }

func (p *sparePacing) note(isMember bool) {
	first := firstSparePause
	if isMember {
		first = firstMemberSparePause
	}
	p.count++
	if isMember || p.count > quickSpares {
		p.pause *= 2
	}
	p.last, p.pause = time.Now(), min(max(p.pause, first), sparePauseMax)
	p.next = p.last.Add(p.pause - rand.N(p.pause/5))
}

// A spareBudget limits the spare links to one address across examinations. A slow cluster behind a load balancer passes
// each examination in the end, so the pacing alone would begin anew with every slow request. The zero value is full.
type spareBudget struct{ fullAt time.Time }

// take reports whether the budget allows another connection, and counts that connection.
func (b *spareBudget) take() bool {
	if time.Until(b.fullAt) > (spareBurst-1)*spareInterval {
		return false
	}
	b.spend()
	return true
}

// spend counts a connection even beyond the budget. The debt is limited, so that it does not grow while a fault lasts.
func (b *spareBudget) spend() {
	b.fullAt = time.Now().Add(min(max(time.Until(b.fullAt), 0), spareBurst*spareInterval) + spareInterval)
}

// nextService returns a channel that is closed when a link is next found to serve, or a silent server to be running.
func (s *servers) nextService() <-chan struct{} {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.served
}

func (s *servers) announceService() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	close(s.served)
	s.served = make(chan struct{})
}
