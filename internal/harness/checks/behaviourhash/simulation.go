package behaviourhash

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

const (
	millisecond = 1_000_000
	cluster     = 77
	flightMax   = 200 // messages in flight; beyond this the oldest is dropped
	keptMax     = 4   // reads and proposals that a server keeps asking about
)

// A simulation is a cluster whose network, disks, clocks and operators are all driven by
// one random sequence.
type simulation struct {
	random
	*hasher
	plan     *plan
	settings raft.Settings
	now      raft.Instant
	servers  []*server
	inFlight []*packet
	cut      uint64 // links that lose everything, a bit each
}

// A random is a sequence of numbers: splitmix64, which no release of Go changes.
type random uint64

func (r *random) next() uint64 {
	*r += 0x9e3779b97f4a7c15
	z := uint64(*r)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

func (r *random) below(n int) int { return int(r.next() >> 11 % uint64(n)) }

func (r *random) oneIn(n int) bool { return r.below(n) == 0 }

// A packet is a message on its way.
type packet struct {
	message raft.Message
	payload raft.Payload
}

// A server is a driver with its ports.
type server struct {
	disk
	*simulation
	member     raft.Member
	driver     raft.Driver
	up         bool
	clockStops bool          // its clock stands still while the machine is suspended
	ahead      raft.Instant  // of the others' clocks
	timeout    raft.Duration // the election timeout of its last start
	applied    raft.Index
	points     []raft.ReadPoint
	proposals  []raft.Entry // by index and term
}

// newSimulation bootstraps a cluster.
func newSimulation(r *hasher, p *plan, seed int) *simulation {
	w := &simulation{hasher: r, random: random(seed), plan: p, settings: settings, now: 1000 * millisecond}
	if p.tolerant {
		w.settings.StallTimeout, w.settings.ChunksInFlight = 4*settings.ElectionTimeout, 3
	}
	initial := raft.Configuration{Voters: 1<<p.voters - 1}
	for i := range p.voters + p.joiners {
		s := &server{simulation: w, member: raft.Member{ID: raft.ID(i + 1), Incarnation: 1}}
		s.ahead = raft.Instant(w.below(1000)) * millisecond
		s.capacity = raft.Room{Entries: p.entries + 2*uint32(i), Bytes: 1 << 20}
		w.servers = append(w.servers, s)
		if i < p.voters {
			initial.Members[i] = s.member
		}
	}
	for i, s := range w.servers {
		identity := &raft.Identity{Cluster: cluster, Self: s.member}
		if i < p.voters {
			w.refusal(s.driver.Bootstrap(s, identity, &initial))
			s.fill(p.terms)
		} else {
			w.refusal(s.driver.Join(s, identity))
		}
		s.start()
	}
	return w
}

// start starts the server on what its disk holds.
func (s *server) start() {
	own := s.settings
	own.LeaseReads = own.LeaseReads && (s.plan.onlyLeaseHolder == 0 || s.plan.onlyLeaseHolder == s.member.ID)
	if s.plan.tolerant { // Servers and boards have all of these together.
		s.driver.HintAtSilence()
	}
	if s.plan.changesTimeouts {
		own.ElectionTimeout *= raft.Duration(1 + s.below(3))
	}
	refusal := s.driver.Start(&own, s, s, s)
	if refusal.Code == raft.OK && s.timeout > own.ElectionTimeout {
		s.driver.HonorEarlierLease(s.timeout)
	}
	s.timeout = own.ElectionTimeout
	s.refusal(refusal)
	s.driver.Observe(s)
	s.up, s.applied, s.points, s.proposals = refusal.Code == raft.OK, 0, nil, nil
	s.applyCommitted()
}

// Now implements [raft.Clock].
func (s *server) Now() raft.Instant { return s.now + s.ahead }

// Jitter implements [raft.Clock].
func (s *server) Jitter(limit raft.Duration) raft.Duration {
	return raft.Duration(s.next()>>11) % limit
}

// CountsSuspendedTime implements [raft.Clock].
func (s *server) CountsSuspendedTime() bool { return !s.clockStops }

// Send implements [raft.Transport].
func (s *server) Send(m *raft.Message, payload *raft.Payload) {
	p := &packet{message: *m, payload: raft.Payload{Entries: cloneEntries(payload.Entries), Chunk: zeros[:len(payload.Chunk)]}}
	if payload.Snapshot != nil {
		snapshot := *payload.Snapshot
		p.payload.Snapshot = &snapshot
	}
	s.numbers(uint64(m.To.ID), uint64(m.Kind), uint64(m.Last), uint64(m.Bytes))
	if s.inFlight = append(s.inFlight, p); len(s.inFlight) > flightMax {
		s.inFlight = slices.Delete(s.inFlight, 0, 1)
	}
}

// Write implements [raft.Storage].
func (s *server) Write(w *raft.Write) {
	s.numbers(w.Number, uint64(w.Kind), uint64(w.Index), uint64(w.Term), uint64(len(w.Entries)), uint64(len(w.Chunk)))
	if w.Kind == raft.WriteHardState {
		s.numbers(uint64(w.HardState.Term), uint64(w.HardState.Vote.ID), uint64(w.HardState.Commit))
	}
	s.disk.Write(w)
}

// Stepped implements [raft.Observer]. It hashes the effects and the node's visible state.
func (s *server) Stepped(_ raft.Instant, _ *raft.Input, out *raft.Effects) {
	s.effects(out)
	s.node(s.driver.Node())
}

// node adds a node's visible state.
func (r *hasher) node(n *raft.Node) {
	configuration, index := n.Configuration()
	fresh, upTo := n.Fresh()
	r.numbers(uint64(n.Role()), uint64(n.Term()), uint64(n.Vote().ID), uint64(n.Leader().ID), uint64(n.Commit()),
		uint64(n.Last()), uint64(n.Durable()), uint64(n.Stopped()), uint64(n.Deadline()), uint64(fresh), uint64(upTo),
		uint64(index), uint64(configuration.Voters), uint64(configuration.Outgoing), uint64(configuration.Learners))
	for slot := range 5 {
		r.number(uint64(n.Match(slot)))
	}
}

// applyCommitted applies the committed entries, and polls reads and proposals.
func (s *server) applyCommitted() {
	var into [16]raft.Entry
	for s.up {
		count, snapshot := s.driver.Next(into[:])
		s.number(uint64(count))
		switch {
		case snapshot != nil:
			s.applied = snapshot.Index
		case count == 0:
			s.pollRequests()
			if s.driver.WantsSnapshot() && s.oneIn(s.plan.snapshotOdds) {
				s.takeSnapshot()
			}
			return
		default:
			s.applied = into[count-1].Index
		}
		s.driver.Applied(s.applied)
	}
}

// pollRequests hashes the state of reads and proposals, and drops the finished ones.
func (s *server) pollRequests() {
	s.points = slices.DeleteFunc(s.points, func(p raft.ReadPoint) bool {
		outcome := s.driver.Resolve(&p)
		s.number(uint64(outcome))
		return outcome != raft.ReadPending
	})
	s.proposals = slices.DeleteFunc(s.proposals, func(e raft.Entry) bool {
		fate := s.driver.Node().Fate(e.Index, e.Term)
		s.number(uint64(fate))
		return fate != raft.Pending
	})
}
