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
	"github.com/driftless-raft/driftless/storage/wal"
)

// summaries record what the other parts of the loop see, so that `driftless explain` can find the cause of an incident
// long afterwards.
//
// The flight recorder's journals hold every input of the core, but reach back only for minutes or hours. A summary is
// small enough to be kept for weeks. It covers one period, and lists the period's signs, which are unusual observations
// such as a slow disk or a silent peer. The loop samples its parts in a look, which is one pass of update:
//
//	looks     | | | | | | | | | | | | | | | | | | | |     about every 20 ms, if the loop is awake
//	signs           [slow disk]       [silent peer ]      like observations in a row are merged
//	periods   [-------------------][-----------][----     each is put to the writer about every 200 ms
//
// These invariants hold:
//
//   - Summaries never wake the loop, and a look never waits for the disk.
//   - The term and the leader are the same throughout a period. A period also ends after ten seconds, when writes begin
//     to suffer, and when the time of day jumps.
//   - The times in a summary are milliseconds on the core's clock, and so are the int64 times in this struct.
type summaries struct {
	*replica
	transport  *transport
	leaders    *leaders
	proposals  *proposals
	reads      *reads
	health     *health
	background *backgroundTasks
	recorder   *flightRecorder // It is nil while nothing is recorded.

	writer     atomic.Pointer[recording.Writer]
	writing    sync.WaitGroup
	turnedAway turnedAway

	period    recording.Summary // This is the summary of the current period.
	lookedAt  time.Time         // This is the time of the last look, the same moment as period.To.
	putAt     int64             // This is when the period was last put to the writer.
	sleep     time.Duration     // The loop has planned to sleep this long. A longer gap is a pause.
	troubleAt int64             // This is when writes were last slow or refused, or 0.
	pauses    repetitions

	committed, overflowed uint64    // These were the counts of commits and overflows at the last look.
	servedAt              time.Time // This is when a write was last acknowledged, or none was waiting.
	callsBefore           uint64    // This counts the state machine's calls before it became busy.
	slowReplies           map[raft.ID]slowReplies
	members               []raft.Member // These are all members that the server has known since it started.
	// admittedAt holds when this server first saw each current member, which can't count as silent before that time.
	admittedAt map[raft.Member]time.Time
}

// slowReplies marks the start of a series of a peer's late replies to heartbeats, with no timely reply in between.
type slowReplies struct{ firstSent, firstArrived time.Time }

const (
	starting     = -1                    // This replaces the planned sleep until the loop has planned one.
	lookInterval = 20 * time.Millisecond // This is the shortest time between two routine looks.
	putInterval  = 200                   // The period is put to the writer after so many milliseconds.
	periodLength = 10_000                // A period ends after so many milliseconds.
	clockStepMin = 100                   // A jump of the time of day by so many milliseconds ends a period.

	// noticeable is the delay from which a request counts as slow, and a process as paused.
	noticeable = recording.Noticeable
	// stalledFrom is how long writes must wait, with none acknowledged, to count as stalled.
	stalledFrom = 3 * time.Second
	// slowCallFrom is the average time of a call from which a busy state machine counts as slow.
	slowCallFrom = 10 * time.Millisecond
	// crowdFrom is the number of waiting writes from which slow writes count as overload.
	crowdFrom = 128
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

// readClocks returns the time on the core's clock, and the Unix time at which that clock was 0, both in milliseconds.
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

// end records why the server stops, and waits until the last summary is written.
func (s *summaries) end(cause error) {
	if s.recorder == nil {
		return
	}
	switch disk := s.log.Cause(); {
	case errors.Is(disk, wal.ErrNoSpace):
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

// update takes a look if one is due, or if the term or the leader has changed. The loop calls it before it handles
// events, because a message would end a silence before it was seen, and again after the leader may have changed.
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
	// The time of day has jumped, perhaps because the host was suspended.
	if step := zero - p.Zero; max(step, -step) >= clockStepMin {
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

// note adds a sign that has lasted for the given time, up to the last look.
func (s *summaries) note(kind recording.Kind, peer raft.ID, lasted time.Duration) {
	s.add(kind, peer, s.lookedAt.Add(-lasted), s.lookedAt, lasted.Milliseconds())
}

// add adds a sign to the period, or extends a like sign that has ended shortly before.
func (s *summaries) add(kind recording.Kind, peer raft.ID, from, to time.Time, worst int64) {
	if s.recorder == nil {
		return
	}
	at := func(t time.Time) int64 { return s.period.To + t.Sub(s.lookedAt).Milliseconds() }
	gap := int64(1000) // Signs this close are merged, or a fault that comes and goes would fill the files.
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

// lookAtReads notes slow reads on a leader. It leaves out followers, because their readiness probes are reads that wait
// whenever the follower is catching up.
func (s *summaries) lookAtReads() {
	if waited := s.reads.takeLongestWait(s.lookedAt); waited >= noticeable && s.period.Leader == s.period.Server {
		s.note(recording.SlowReads, 0, waited)
	}
}

// lookAtRefusals notes the requests that the service has refused or failed since the last look.
func (s *summaries) lookAtRefusals() {
	for _, sign := range s.turnedAway.take() {
		if sign.Kind == recording.Overload {
			s.note(recording.Refused, 0, lookInterval)
			s.add(recording.Overload, 0, s.lookedAt.Add(-lookInterval), s.lookedAt, int64(s.proposals.count()))
			continue
		}
		// A period gets only one sign of each kind and reason, so that a client that is refused all week does not push
		// the older summaries out.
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

// lookAtMembers notes when a member is replaced by a new incarnation. Only the leader notes that, because a follower
// may be catching up on old entries, and would get the time wrong.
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
		s.add(recording.FullDisk, 0, s.lookedAt.Add(-lookInterval), s.lookedAt, int64(s.room().Bytes))
	}
}

// lookAtMachine notes a slow state machine. It goes by the average time of a call, because a long turn with many fast
// calls is only a matter of load.
func (s *summaries) lookAtMachine() {
	from, to := s.applier.SlowTurns().TakeSlow(s.lookedAt)
	if each := to.Sub(from).Nanoseconds() / int64(s.applier.Steps()-s.callsBefore+1); time.Duration(each) >= slowCallFrom {
		s.add(recording.SlowMachine, 0, from, to, time.Duration(each).Milliseconds())
	}
	if s.applier.SlowTurns().Waited(s.lookedAt) < lookInterval {
		s.callsBefore = s.applier.Steps()
	}
}

// silentFrom returns the time without a message from which a peer counts as silent. It is longer than the time between
// heartbeats, and shorter than an election timeout.
func (s *summaries) silentFrom() time.Duration {
	return (s.config.Heartbeat + s.config.ElectionTimeout) / 2
}

// pausedFrom returns the delay from which this process counts as paused. Every pause that can look like a silent link
// must count, and such a pause may begin just before a heartbeat is due.
func (s *summaries) pausedFrom() time.Duration {
	return min(noticeable, s.silentFrom()-s.config.Heartbeat)
}

// silenceOf returns how long a peer had been silent at the last look. The time since then does not count, because this
// process may have been paused.
func (s *summaries) silenceOf(peer raft.ID) time.Duration {
	return s.leaders.silence(peer) - time.Since(s.lookedAt)
}

// lookAtLeader notes a silent leader. It does not depend on the configuration, which a joining server may not have yet.
// Such a server never campaigns, so it goes on naming a dead leader, and without this sign its summaries would suggest
// that the leader still works.
func (s *summaries) lookAtLeader() {
	if leader := s.period.Leader; leader != 0 && leader != s.period.Server {
		if silence := s.silenceOf(raft.ID(leader)); silence >= s.silentFrom() {
			s.note(recording.Silent, raft.ID(leader), silence)
		}
	}
}

// lookAtPeers notes trouble on the link to each member. A leader also notes silent peers, and the loss of its quorum.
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
	} else if path.Slow && s.period.Leader == 0 { // Without a leader, no heartbeats can show a slow link.
		s.note(recording.SlowLink, peer, path.RoundTrip)
	}
	since, err := link.Trouble()
	switch lasted := s.lookedAt.Sub(since); {
	case since.IsZero() || lasted < s.silentFrom():
	case errors.Is(err, syscall.ECONNREFUSED):
		s.note(recording.PortClosed, peer, lasted)
	// The text is searched because a peer's TLS alert has no error type to test for.
	case err != nil && strings.Contains(err.Error(), "certificate"):
		s.note(recording.BadCertificate, peer, lasted)
	default:
		s.note(recording.NoAnswer, peer, lasted)
		// The link works one way only if the peer is still heard. A peer without a leader speaks only when it
		// campaigns, so it may be quiet for that long.
		heard, campaignPause := s.leaders.lastContact[peer], 2*s.config.ElectionTimeout
		if err != nil && heard.After(since) && s.lookedAt.Sub(heard) < campaignPause {
			s.note(recording.OneWay, peer, s.lookedAt.Sub(heard))
		}
	}
}

// observe learns from the timestamps of heartbeats and their replies. A heartbeat shows how far this server's clock is
// ahead of the leader's, and a lasting series of late replies shows a slow link.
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
	// The series must last for a while, because late replies also arrive, all at once, after a partition or a pause.
	case s.now.Sub(series.firstArrived) >= s.silentFrom():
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
