package server

import (
	"errors"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/pace"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// summaries write down what the other parts see, for `driftless explain`. They never wake the loop.
type summaries struct {
	*replica
	transport  *transport
	leaders    *leaders
	proposals  *proposals
	reads      *reads
	health     *health
	background *backgroundTasks
	recorder   *flightRecorder // nil: nothing is recorded

	writer     atomic.Pointer[recording.Writer]
	writing    sync.WaitGroup
	turnedAway turnedAway

	period    recording.Summary
	lookedAt  time.Time // the same moment as period.To
	putAt     int64
	sleep     time.Duration // that the loop has planned
	troubleAt int64
	pauses    repetitions

	committed, overflowed uint64
	servedAt              time.Time // when a write was last acknowledged, or none was waiting
	callsBefore           uint64    // of the machine, when it became busy
	slowReplies           map[raft.ID]slowReplies
	members               []raft.Member // all that this run has known
	// admittedAt is when this run first saw each present member. A member can't be silent before it is one.
	admittedAt map[raft.Member]time.Time
}

// slowReplies are a peer's late replies to heartbeats, with no timely one in between.
type slowReplies struct{ firstSent, firstArrived time.Time }

const (
	starting     = -1 // in place of a planned sleep
	lookInterval = 20 * time.Millisecond
	putInterval  = 200 // milliseconds, as are the next
	periodLength = 10_000
	clockStepMin = 100

	// noticeable is from when a write counts as slow, and a process as paused.
	noticeable   = recording.Noticeable
	stalledFrom  = 3 * time.Second
	slowCallFrom = 10 * time.Millisecond
	crowdFrom    = 128 // waiting writes
)

func (s *summaries) start(recorder *flightRecorder) {
	writer := recording.NewWriter(s.directory, s.config.JournalBytes/summaryShare)
	s.writer.Store(writer)
	s.writing.Go(writer.Run)
	s.recorder, s.slowReplies, s.lookedAt, s.sleep = recorder, map[raft.ID]slowReplies{}, s.now, starting
	s.admittedAt = map[raft.Member]time.Time{}
	s.noteAdmissions()
	now, zero := s.readClocks()
	s.period = recording.Summary{Run: rand.Uint32(), Number: -1, To: now}
	s.beginPeriod(zero)
	s.period.StartedWith = uint64(s.stored.Last)
	recorder.keepForIncident()
}

func (s *summaries) readClocks() (now, zero int64) {
	now = time.Duration(s.config.host.clock.Now()).Milliseconds()
	return now, environment.Of(s.config).TimeOfDay().UnixMilli() - now
}

func (s *summaries) beginPeriod(zero int64) {
	n, last := s.driver.Node(), &s.period
	members, _ := n.Configuration()
	s.period = recording.Summary{
		Cluster: s.stored.Identity.Cluster, Server: uint32(n.Self().ID), Run: last.Run, Number: last.Number + 1,
		From: last.To, To: last.To, Zero: zero, Journals: [2]uint64{s.recorder.number, s.recorder.number},
		Term: uint64(n.Term()), Leader: uint32(n.Leader().ID), Asked: n.Term() > 0 && s.leaders.transferTerm == n.Term(),
		ElectionTimeout: s.config.ElectionTimeout.Milliseconds(),
	}
	for slot, member := range members.Members {
		if members.Voters>>slot&1 == 1 {
			s.period.Voters = append(s.period.Voters, uint32(member.ID))
		}
	}
	s.put(false)
}

func (s *summaries) put(hasEnded bool) {
	s.putAt = s.period.To
	s.writer.Load().Put(&s.period, hasEnded)
}

// end writes why the server ends.
func (s *summaries) end(cause error) {
	if s.recorder == nil {
		return
	}
	switch disk := s.log.Cause(); {
	case errors.Is(disk, syscall.ENOSPC):
		s.period.Ended = recording.NoSpace
	case disk != nil, errors.As(cause, new(*fs.PathError)):
		s.period.Ended = recording.DiskError
	case cause != nil:
		s.period.Ended = recording.Failed
	default:
		s.period.Ended = recording.Stopped
	}
	s.period.EndedWith = uint64(s.driver.Node().Last())
	s.put(true)
	s.writer.Load().Close()
	s.writing.Wait()
	s.recorder = nil
}

// update is called before the loop takes in events, which would end a silence, and after the leader may have changed.
func (s *summaries) update() {
	if s.recorder == nil {
		return
	}
	n, p := s.driver.Node(), &s.period
	hasChanged := uint64(n.Term()) != p.Term || uint32(n.Leader().ID) != p.Leader
	if !hasChanged && s.now.Sub(s.lookedAt) < lookInterval {
		return
	}
	s.lookedAt = time.Now()
	now, zero := s.readClocks()
	late := time.Duration(now-p.To)*time.Millisecond - s.sleep
	p.To, p.Journals[1] = now, s.recorder.number
	if step := zero - p.Zero; max(step, -step) >= clockStepMin { // The machine may have been suspended.
		s.endPeriod(zero)
	}
	if s.sleep == starting {
		s.note(recording.Starting, 0, late)
	} else if late >= s.pausedFrom() {
		s.note(recording.Paused, 0, late)
		if count := s.pauses.add(s.lookedAt, s.config.ElectionTimeout); count >= pausesMin {
			s.config.problems.Set(problems.Starved, "", count)
		}
	}
	troubleAt := s.troubleAt
	s.lookAtWrites()
	s.lookAtReads()
	s.lookAtRefusals()
	s.lookAtMembers()
	s.noteAdmissions()
	s.lookAtDisk()
	s.lookAtMachine()
	s.lookAtLeader()
	s.lookAtPeers()
	s.lookAtProblems()
	begins := hasChanged || s.troubleAt > troubleAt && (troubleAt == 0 || s.troubleAt-troubleAt > periodLength)
	if begins {
		s.recorder.keepForIncident()
	}
	if begins || now-p.From >= periodLength {
		s.endPeriod(zero)
	} else if now-s.putAt >= putInterval {
		s.put(false)
	}
}

func (s *summaries) endPeriod(zero int64) {
	s.put(true)
	s.beginPeriod(zero)
}

// note takes in a sign that has lasted until now.
func (s *summaries) note(kind recording.Kind, peer raft.ID, lasted time.Duration) {
	s.add(kind, peer, s.lookedAt.Add(-lasted), s.lookedAt, lasted.Milliseconds())
}

func (s *summaries) add(kind recording.Kind, peer raft.ID, from, to time.Time, worst int64) {
	if s.recorder == nil {
		return
	}
	at := func(t time.Time) int64 { return s.period.To + t.Sub(s.lookedAt).Milliseconds() }
	gap := int64(1000) // What comes and goes would otherwise fill the files.
	switch kind {
	case recording.Silent, recording.NoMajority, recording.Paused:
		gap = lookInterval.Milliseconds()
	case recording.SlowWrites, recording.Refused:
		s.troubleAt = s.period.To
	default:
	}
	s.period.Add(recording.Sign{Kind: kind, Peer: uint32(peer), From: min(at(from), at(to)), To: at(to), Worst: worst}, gap)
}

func (s *summaries) lookAtWrites() {
	p, now := s.proposals, s.lookedAt
	recent, waited, writes := p.recent, p.longestWait(now), p.counters.Committed-s.committed
	p.recent, s.committed = recentAnswers{}, p.counters.Committed
	s.period.Writes, s.period.Slowest = s.period.Writes+writes, max(s.period.Slowest, recent.slowest.Milliseconds())
	if writes > 0 || waited == 0 {
		s.servedAt = now
	}
	if stalled := min(waited, now.Sub(s.servedAt)); stalled >= stalledFrom {
		s.note(recording.Stalled, 0, stalled)
	}
	waited = max(waited, recent.slowest)
	if waited >= noticeable {
		s.note(recording.SlowWrites, 0, waited)
	}
	if recent.transferring {
		s.note(recording.Transferring, 0, lookInterval)
	}
	_, overflowed := s.background.events.overflow()
	sheds := recent.shed || overflowed > s.overflowed
	s.overflowed = overflowed
	if sheds || recent.noRoom {
		s.note(recording.Refused, 0, lookInterval)
	}
	if sheds || waited >= noticeable && writes > 0 && p.count() >= crowdFrom {
		s.add(recording.Overload, 0, now.Add(-lookInterval), now, int64(p.count()))
	}
}

// lookAtReads leaves out followers, whose probes of readiness wait whenever they catch up.
func (s *summaries) lookAtReads() {
	if waited := s.reads.takeLongestWait(s.lookedAt); waited >= noticeable && s.period.Leader == s.period.Server {
		s.note(recording.SlowReads, 0, waited)
	}
}

func (s *summaries) lookAtRefusals() {
	for _, sign := range s.turnedAway.take() {
		if sign.Kind == recording.Overload {
			s.note(recording.Refused, 0, lookInterval)
			s.add(recording.Overload, 0, s.lookedAt.Add(-lookInterval), s.lookedAt, int64(s.proposals.count()))
			continue
		}
		// A period has one sign of each kind, so that a client that is refused all week does not push out the history.
		sign.From, sign.To = s.period.To-max(sign.Worst, lookInterval.Milliseconds()), s.period.To
		s.period.Add(sign, periodLength)
	}
}

func (s *summaries) lookAtProblems() {
	for _, p := range s.config.problems.Present() {
		if !p.Kind.IsNotice && !slices.Contains(s.period.Problems, p.Kind.Name) {
			s.period.Problems = append(s.period.Problems, p.Kind.Name)
		}
	}
}

// lookAtMembers notes replacements. Only the leader knows their time, since a follower may be reading an old log.
func (s *summaries) lookAtMembers() {
	members, _ := s.driver.Node().Configuration()
	earlier := s.members
	for slot, member := range members.Members {
		if members.AllMembers()>>slot&1 == 0 || slices.Contains(earlier, member) {
			continue
		}
		hasPredecessor := slices.ContainsFunc(earlier, func(m raft.Member) bool { return m.ID == member.ID })
		if hasPredecessor && s.period.Leader == s.period.Server {
			s.note(recording.Replaced, member.ID, lookInterval)
		}
		s.members = append(s.members, member)
	}
}

func (s *summaries) noteAdmissions() {
	members, _ := s.driver.Node().Configuration()
	maps.DeleteFunc(s.admittedAt, func(member raft.Member, _ time.Time) bool { return members.Find(member) == 0 })
	for slot, member := range members.Members {
		if members.AllMembers()>>slot&1 == 1 && s.admittedAt[member].IsZero() {
			s.admittedAt[member] = s.lookedAt
		}
	}
}

func (s *summaries) lookAtDisk() {
	if from, to := s.diskWatch.TakeSlow(s.lookedAt); !to.IsZero() {
		s.add(recording.SlowDisk, 0, from, to, to.Sub(from).Milliseconds())
	}
	if s.health.diskIsFull() {
		s.add(recording.FullDisk, 0, s.lookedAt.Add(-lookInterval), s.lookedAt, int64(s.log.Room().Bytes))
	}
}

// lookAtMachine tells slow calls from many fast ones, which are a matter of load.
func (s *summaries) lookAtMachine() {
	from, to := s.applier.SlowTurns().TakeSlow(s.lookedAt)
	if each := to.Sub(from).Nanoseconds() / int64(s.applier.Steps()-s.callsBefore+1); time.Duration(each) >= slowCallFrom {
		s.add(recording.SlowMachine, 0, from, to, time.Duration(each).Milliseconds())
	}
	if s.applier.SlowTurns().Waited(s.lookedAt) < lookInterval {
		s.callsBefore = s.applier.Steps()
	}
}

// silentFrom is more than the time between heartbeats, and less than it takes to lose a leader.
func (s *summaries) silentFrom() time.Duration {
	return (s.config.Heartbeat + s.config.ElectionTimeout) / 2
}

// pausedFrom is the shortest pause that can look like a silent link, since it may begin just before a heartbeat.
func (s *summaries) pausedFrom() time.Duration {
	return min(noticeable, s.silentFrom()-s.config.Heartbeat)
}

// silenceOf returns a peer's silence at the time of the last look. The process may have been paused since.
func (s *summaries) silenceOf(peer raft.ID) time.Duration {
	return s.leaders.silence(peer) - time.Since(s.lookedAt)
}

// lookAtLeader does not depend on the configuration, which a joining server may not have yet. Such a server never
// campaigns, so it goes on naming a dead leader, and its summaries would testify that the leader still works.
func (s *summaries) lookAtLeader() {
	if leader := s.period.Leader; leader != 0 && leader != s.period.Server {
		if silence := s.silenceOf(raft.ID(leader)); silence >= s.silentFrom() {
			s.note(recording.Silent, raft.ID(leader), silence)
		}
	}
}

func (s *summaries) lookAtPeers() {
	members, _ := s.driver.Node().Configuration()
	leads, heard, shortest := s.period.Leader == s.period.Server, members.AllMembers(), time.Duration(math.MaxInt64)
	for slot, member := range members.Members {
		link := s.transport.byPeer[member.ID]
		if members.AllMembers()>>slot&1 == 0 || link == nil {
			continue
		}
		silence := min(s.silenceOf(member.ID), s.lookedAt.Sub(s.admittedAt[member]))
		if leads && silence >= s.silentFrom() {
			s.note(recording.Silent, member.ID, silence)
			heard, shortest = heard&^(1<<slot), min(shortest, silence)
		}
		s.lookAtLink(member.ID, link)
	}
	if leads && heard != members.AllMembers() && !members.Quorum(heard) {
		s.note(recording.NoMajority, 0, shortest)
	}
}

func (s *summaries) lookAtLink(peer raft.ID, link *peers.Link) {
	if path := link.Path(s.lookedAt); path.Narrow {
		s.note(recording.NarrowLink, peer, peers.PathMemory)
	} else if path.Slow && s.period.Leader == 0 { // There are no heartbeats to tell.
		s.note(recording.SlowLink, peer, path.RoundTrip)
	}
	since, err := link.Trouble()
	switch lasted := s.lookedAt.Sub(since); {
	case since.IsZero() || lasted < s.silentFrom():
	case errors.Is(err, syscall.ECONNREFUSED):
		s.note(recording.PortClosed, peer, lasted)
	case err != nil && strings.Contains(err.Error(), "certificate"): // A peer's alert has no type.
		s.note(recording.BadCertificate, peer, lasted)
	default:
		s.note(recording.NoAnswer, peer, lasted)
		// A server that hears no leader speaks only when it campaigns.
		heard, campaignPause := s.leaders.lastContact[peer], 2*s.config.ElectionTimeout
		if err != nil && heard.After(since) && s.lookedAt.Sub(heard) < campaignPause {
			s.note(recording.OneWay, peer, s.lookedAt.Sub(heard))
		}
	}
}

// observe takes in a peer's message.
func (s *summaries) observe(m *raft.Message) {
	if s.recorder == nil || m.Kind != raft.Heartbeat && m.Kind != raft.HeartbeatReply || uint64(m.Term) != s.period.Term || m.Stamp == 0 {
		return
	}
	age := time.Duration(s.period.To)*time.Millisecond + time.Since(s.lookedAt) - time.Duration(m.Stamp)
	switch series, known := s.slowReplies[m.From.ID]; {
	case m.Kind == raft.Heartbeat:
		if s.period.Ahead == nil || age.Milliseconds() < *s.period.Ahead {
			s.period.Ahead = new(age.Milliseconds())
		}
	case age < pace.SlowFrom:
		delete(s.slowReplies, m.From.ID)
	case !known || series.firstArrived.Before(s.leaders.lastRoleAt) || s.leaders.silence(m.From.ID) >= s.silentFrom():
		s.slowReplies[m.From.ID] = slowReplies{s.now.Add(-age), s.now}
	case s.now.Sub(series.firstArrived) >= s.silentFrom(): // After a cut or a pause, late replies arrive all at once.
		s.add(recording.SlowLink, m.From.ID, series.firstSent, s.now, age.Milliseconds())
	}
}

// Recording implements [hosting.Server].
func (s ownedServer) Recording(age time.Duration, journals []uint64, send func(name string, content []byte) error) error {
	writer := s.loop.summaries.writer.Load()
	if writer == nil {
		return nil
	}
	for _, number := range journals {
		if file := recording.Journal(s.loop.directory, number); len(file.Content) > 0 {
			if err := send(file.Name, file.Content); err != nil {
				return err
			}
		}
	}
	if age <= 0 {
		return nil
	}
	for _, file := range writer.Summaries(environment.Of(&s.config).TimeOfDay().Add(-age)) {
		if err := send(file.Name, file.Content); err != nil {
			return err
		}
	}
	return nil
}
