package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A connection is not a server. A firewall may forget it while new ones work, and a balancer may have led it to a server
// that is now frozen or cut off. But a connection looks the same while all servers pause or elect a leader. If a
// thousand clients closed their connections then, their handshakes would keep the cluster down.
//
// So suspicion only adds attempts. A caller that is not served has the link examined: the client asks it for a status
// that a majority must confirm. If none comes, the client asks the same on a spare link to that address, and on further
// ones after growing pauses. The first link that answers is kept. Nothing is asked while all callers are served.

const (
	// lateTime is after how long an unanswered question makes other addresses preferable.
	lateTime = 500 * time.Millisecond
	// uselessTime is for how long callers must not have been served until a spare link is dialled. A lock of ten seconds
	// then leaves time for three spare links.
	uselessTime = 1500 * time.Millisecond
	// headStart is how long the present link has the question to itself. A member has lateTime, since it may be busy.
	headStart = 200 * time.Millisecond
	// suspicionTime is how long a suspicion lasts. Callers that still wait repeat it sooner.
	suspicionTime = 3 * time.Second
	// questionTimeout is longer than gRPC's keepalive takes to close a dead connection.
	questionTimeout = 20 * time.Second

	// The pause between two spare links doubles. It is short at first if the address may be a balancer's, whose next
	// connection may reach a better server. At a member's own address, the next one reaches the same server.
	firstSparePause, firstMemberSparePause = 750 * time.Millisecond, 3 * time.Second
	sparePauseMax                          = 12 * time.Second
	// sparesMax is how many spare links an address has at a time. A further one takes the place of the oldest.
	sparesMax = 2
)

// The verdicts on a link.
const (
	trusted  int32 = iota
	late           // It has not answered the question for a while.
	refusing       // Its server has answered that it can't serve the client's cluster.
)

func (l *link) isInDoubt() bool {
	refusedAt := l.refusedAt.Load()
	return l.verdict.Load() != trusted || l.isSilent() || refusedAt != nil && time.Since(*refusedAt) < suspicionTime
}

// hasServedSince reports whether the link has answered a question that was asked after some time.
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
		s.link().refusedAt.Store(new(time.Now()))
	}
	s.suspect(time.Now().Add(-tickInterval))
}

// suspect has the server's present link examined, because a caller has not been served since some time. It does not wait.
func (s *server) suspect(since time.Time) {
	present := s.link()
	// gRPC dials a broken link by itself. A member that is heard is only busy or without a leader, and another connection
	// would reach the same server.
	if !present.isOpen() || s.allowForwarding.Load() && present.isHeardSince(since) &&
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
	isHeard        bool          // Bytes have arrived since the last question was sent.
	hasRefused     bool
	isSuspected    bool  // Callers still wait for it.
	isMember       bool  // Its address is a member's own, and so is no balancer's.
	unansweredSize int64 // The question waits behind so many bytes.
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
	p.last, p.pause = time.Now(), min(max(2*p.pause, first), sparePauseMax)
	p.next = p.last.Add(p.pause - rand.N(p.pause/5))
}

// An examination asks one address until a link has served, or no caller waits any more.
type examination struct {
	link                *link // the present one
	uselessSince, begun time.Time
	furtherQuestions    int
	askedAt             time.Time // when the present link's last question was sent
	hasRefused          bool      // the present link's last question

	answers chan linkAnswer
	askers  sync.WaitGroup
	spares  []*link // the oldest first
	pacing  sparePacing
}

// A linkAnswer says how a question on a link has ended.
type linkAnswer struct {
	link              *link
	serves, hasFailed bool // Neither: the next question is being sent.
}

func (e *examination) run() {
	ctx, cancel := context.WithCancel(e.link.server.servers.context)
	defer e.end(cancel)
	e.noteQuestion(false)
	e.askers.Go(func() { e.ask(ctx, e.link) })
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			if !e.look(ctx) {
				return
			}
		case answer := <-e.answers:
			if answer.serves {
				e.keep(answer.link)
				return
			}
			if answer.link == e.link {
				e.noteQuestion(answer.hasFailed)
			}
		}
	}
}

// noteQuestion takes in that a question on the present link has failed, or that the next one is being sent.
func (e *examination) noteQuestion(hasFailed bool) {
	if e.hasRefused = hasFailed; hasFailed {
		e.link.verdict.Store(refusing)
	} else {
		e.askedAt = time.Now()
	}
}

// look acts on the facts, and reports whether the examination continues.
func (e *examination) look(ctx context.Context) bool {
	s, present := e.link.server, e.link.socket.Load()
	facts := linkFacts{
		asked: time.Since(e.askedAt), useless: time.Since(e.uselessSince), hasRefused: e.hasRefused,
		isHeard: e.link.isHeardSince(e.askedAt), unansweredSize: present.unanswered.Load(),
		isSuspected: time.Since(*s.suspectedAt.Load()) < suspicionTime, isMember: s.allowForwarding.Load(),
	}
	if facts.isMember && (facts.isHeard || facts.hasRefused) { // A server that is only busy must not get handshakes too.
		e.uselessSince = time.Now()
	}
	if s.isBalanced.Load() && e.furtherQuestions < min(furtherQuestions, int(time.Since(e.begun)/furtherQuestionPause)) {
		e.furtherQuestions++
		e.askers.Go(func() { e.ask(ctx, e.link) })
	}
	if facts.asked >= lateTime {
		e.link.verdict.CompareAndSwap(trusted, late)
	}
	if facts.isSilent() {
		present.isSilent.Store(true)
		if e.link.isHeardSince(e.askedAt) { // Bytes have arrived since the facts were collected.
			present.isSilent.Store(false)
		}
	}
	if facts.needsSpare() && e.pacing.isDue() {
		e.addSpare(ctx, facts.isMember)
	}
	if !facts.hasUseForSpares() {
		e.keepSpares(0) // A server skips the handshakes that have not begun yet.
	}
	// The question on a silent link stays, since its answer shows when the link works again.
	return e.link.isOpen() && (facts.isSuspected || e.link.isSilent())
}

// addSpare dials the address again, if the whole client may. Its addresses share one pace while no server has a leader,
// because then the cluster or the client's own network is the likely cause.
func (e *examination) addSpare(ctx context.Context, isMember bool) {
	all := e.link.server.servers
	all.mutex.Lock()
	if all.members.confirmedAt.After(all.spares.last) {
		all.spares = sparePacing{}
	}
	var spare *link
	if all.spares.isDue() {
		all.spares.note(isMember)
		spare, _ = e.link.server.newLink() // It fails only when the client is closed.
	}
	all.mutex.Unlock()
	if spare != nil {
		e.pacing.note(isMember)
		e.keepSpares(sparesMax - 1)
		e.spares = append(e.spares, spare)
		e.askers.Go(func() { e.ask(ctx, spare) })
	}
}

// keepSpares closes all but the newest spare links.
func (e *examination) keepSpares(count int) {
	for ; len(e.spares) > count; e.spares = e.spares[1:] {
		_ = e.spares[0].close() // It has carried nothing but the question.
	}
}

// keep takes in that a link has served, and wakes the callers that wait for that.
func (e *examination) keep(better *link) {
	s, at := e.link.server, slices.Index(e.spares, better)
	if at >= 0 {
		e.spares = slices.Delete(e.spares, at, at+1)
		s.present.Store(better)
		e.link.retire()
	}
	s.servers.announceService()
}

func (e *examination) end(cancel context.CancelFunc) {
	cancel()
	e.keepSpares(0)
	e.askers.Wait()
	if e.link.isReplaced() {
		return // Its callers still need the verdict.
	}
	e.link.verdict.Store(trusted)
	if e.link.isSilent() {
		e.link.Connect() // gRPC has closed it. Unless it is dialled, nothing shows when its server is back.
	}
}

// ask repeats the question on a link until the link serves, or is closed.
func (e *examination) ask(ctx context.Context, l *link) {
	report := func(answer linkAnswer) bool {
		select {
		case e.answers <- answer:
			return !answer.serves
		case <-ctx.Done():
			return false
		}
	}
	var pauses backoff
	for l.GetState() != connectivity.Shutdown {
		serves := l.serves(ctx)
		if !report(linkAnswer{l, serves, !serves}) || pause(ctx, pauses.next(examinationBackoff)) != nil ||
			!report(linkAnswer{link: l}) {
			return
		}
	}
}

// serves reports whether a server at the end of the link keeps up with a leader of the client's cluster. Servers before
// 0.9.0 only tell whether they know a leader. A member is asked no more than that, because it then answers at once, and
// its answer shows that no spare link is needed.
func (l *link) serves(ctx context.Context) bool {
	ctx, cancel := context.WithCancel(untraced(ctx))
	defer cancel()
	defer time.AfterFunc(questionTimeout, cancel).Stop()
	askedAt := time.Now()
	status, err := route{l.server, l}.status(ctx, &api.StatusRequest{NeedsMajority: !l.server.allowForwarding.Load()})
	if ctx.Err() != nil || !l.isGoodNews(status, err) {
		return false
	}
	l.servedAt.Store(&askedAt)
	return true
}

// isGoodNews reports whether the outcome of a request for the status speaks for the link. If a proxy or the access
// rules keep the status from the client, their answer at least shows that the link works.
func (l *link) isGoodNews(status *api.StatusResponse, err error) bool {
	if err == nil {
		return status == nil || l.server.servers.hasLeader(status)
	}
	failure := errorOf(err)
	isOfProxy := failure.withoutReason() && failure.code == codes.Unavailable && l.isReady() && l.isOpen()
	return isOfProxy || failure.Reason == protocol.NotAllowed
}

// nextService returns a channel that is closed when an examination next finds a link that serves.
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
