package behaviourhash

import (
	"math/bits"

	"github.com/driftless-raft/driftless/raft"
)

// run draws the plan's number of events and handles them.
func (w *simulation) run() {
	total := 0
	for _, weight := range w.plan.weights {
		total += weight
	}
	for range w.plan.steps {
		at := w.below(total)
		for e, weight := range w.plan.weights {
			if at < weight {
				w.handle(event(e))
				break
			}
			at -= weight
		}
	}
}

// handle applies one event, to a random server if it needs one.
func (w *simulation) handle(e event) {
	s := w.servers[w.below(len(w.servers))]
	if s.driver.Node().Role() == raft.Stopped {
		s.restart()
	}
	switch e {
	case delivery:
		w.deliver()
	case loss:
		w.take()
	case duplication:
		if len(w.inFlight) > 0 {
			w.inFlight = append(w.inFlight, w.inFlight[w.below(len(w.inFlight))])
		}
	case timer:
		w.wait()
	case pause:
		w.now += raft.Instant(w.below(300)) * millisecond
	case partition:
		if w.cut = 0; w.oneIn(2) {
			one, other := w.next(), w.next() // a link in both is cut: one in four
			w.cut = one & other
		}
	case hint:
		for _, to := range w.servers {
			if !w.oneIn(5) {
				to.call(hint)
			}
		}
	case slowness:
		s.slow = !s.slow
	case damage:
		s.damageEntry()
	case snapshotDamage:
		s.corruptSnapshot = !s.corruptSnapshot
	case crash:
		s.restart()
	case replacement:
		s.replace()
	case badMessage:
		s.deliverCorrupted()
	default:
		s.call(e)
	}
}

// call calls the driver of a server that is up.
func (s *server) call(e event) {
	if leader := s.leader(); leader != nil && !s.oneIn(6) && (e == proposal || e == burst || e == change || e == transfer) {
		s = leader
	}
	if !s.up {
		return
	}
	switch e {
	case proposal:
		s.propose()
	case burst:
		for range 300 {
			s.propose()
		}
		s.change() // while no more can be uncommitted
	case reading:
		s.read()
	case change:
		s.change()
	case transfer:
		s.refusal(s.driver.Transfer(s.servers[s.below(len(s.servers))].member))
	case hint:
		s.driver.PeerLost(s.driver.Node().Leader())
	case unfitness:
		s.driver.PeersUnfit(raft.MemberSet(s.below(1 << len(s.servers))))
	case snapshot:
		s.takeSnapshot()
	case completion:
		s.complete(s.below(len(s.pending) + 1))
		s.driver.Wake()
	case failure:
		s.fails = true
	case probing:
		s.probe()
	default:
		panic("unhandled event")
	}
	s.applyCommitted()
}

// leader is a server that leads, or nil.
func (w *simulation) leader() *server {
	var found *server
	for _, s := range w.servers {
		if n := s.driver.Node(); s.up && n.Role() == raft.Leader && (found == nil || n.Term() > found.driver.Node().Term()) {
			found = s
		}
	}
	return found
}

// take takes a message out of flight, mostly the oldest; nil if there is none.
func (w *simulation) take() *packet {
	if len(w.inFlight) == 0 {
		return nil
	}
	at := 0
	if w.oneIn(4) {
		at = w.below(len(w.inFlight))
	}
	p := w.inFlight[at]
	w.inFlight = append(w.inFlight[:at:at], w.inFlight[at+1:]...)
	return p
}

// deliver delivers a message; where there is none, time passes.
func (w *simulation) deliver() {
	p := w.take()
	if p == nil {
		w.wait()
		return
	}
	m := p.message
	if w.cut>>(uint64(m.From.ID*8+m.To.ID)%64)&1 != 0 {
		return
	}
	if to := w.servers[m.To.ID-1]; to.up {
		w.now += 1000
		w.refusal(to.driver.Receive(&m, &p.payload))
		to.applyCommitted()
	}
}

// wait lets time pass until the first server wants to be woken.
func (w *simulation) wait() {
	var first *server
	due := raft.Instant(1<<64 - 1)
	for _, s := range w.servers {
		if at := s.driver.Deadline(); s.up && at != 1<<64-1 && at-min(at, s.ahead) < due {
			first, due = s, at-min(at, s.ahead)
		}
	}
	if first != nil {
		w.now = max(w.now, due)
		first.driver.Wake()
		first.applyCommitted()
	}
}

// propose proposes some commands.
func (s *server) propose() {
	entries := make([]raft.Entry, 1+s.below(3))
	for i := range entries {
		entries[i].Data = zeros[:s.below(12)]
	}
	if s.oneIn(40) {
		entries = make([]raft.Entry, s.below(raft.MaxBatch+2))
	}
	index, term, refusal := s.driver.Propose(entries)
	s.refusal(refusal)
	if refusal.Code == raft.OK && len(s.proposals) < keptMax {
		s.proposals = append(s.proposals, raft.Entry{Index: index, Term: term})
	}
}

func (s *server) read() {
	point, refusal := s.driver.Read(raft.ReadMode(s.below(3)))
	s.refusal(refusal)
	if refusal.Code == raft.OK && len(s.points) < keptMax {
		s.points = append(s.points, point)
	}
}

// change requests a configuration in which a random server gets a random role.
func (s *server) change() {
	now, _ := s.driver.Node().Configuration()
	next := *now
	next.Outgoing = 0
	member := s.servers[s.below(len(s.servers))].member
	bit := next.Find(member)
	if bit == 0 {
		bit = raft.MemberSet(1) << bits.TrailingZeros16(uint16(^next.AllMembers())) & (1<<raft.MaxMembers - 1)
		for slot := range next.Members {
			if bit>>slot&1 != 0 {
				next.Members[slot] = member
			}
		}
	}
	next.Voters, next.Learners = next.Voters&^bit, next.Learners&^bit
	switch s.below(4) {
	case 0, 1:
		next.Voters |= bit
	case 2:
		next.Learners |= bit
	}
	if s.oneIn(4) { // and another, so that it becomes joint
		next.Voters ^= 1 << s.below(len(s.servers))
	}
	_, refusal := s.driver.Change(&next)
	s.refusal(refusal)
}

// takeSnapshot compacts the log, sometimes at an invalid index.
func (s *server) takeSnapshot() {
	at := s.applied
	if s.oneIn(4) {
		at = raft.Index(s.below(int(at) + 3))
	}
	through := at - min(at, raft.Index(s.below(8)))
	s.refusal(s.driver.Compact(&raft.Snapshot{Index: at, Digest: uint64(at), Size: uint64(s.below(12))}, through))
}

// damageEntry loses the data of a random command.
func (s *server) damageEntry() {
	stored := &s.latest.stored
	if s.capacity.Damaged == 0 && stored.Last > stored.Base {
		s.capacity.Damaged = stored.Base + 1 + raft.Index(s.below(int(stored.Last-stored.Base)))
		s.forgetRemovedDamage()
	}
}

// restart stops and starts the server. A machine crash loses some pending writes; a
// process crash loses none.
func (s *server) restart() {
	if s.failure != raft.OK || !s.oneIn(4) {
		s.crash(s.below(len(s.pending) + 1))
	}
	s.start()
}

// replace gives the server an empty disk and another incarnation.
func (s *server) replace() {
	s.disk = disk{capacity: s.capacity}
	s.capacity.Damaged = 0
	s.member.Incarnation++
	s.refusal(s.driver.Start(&s.settings, s, s, s)) // an empty store is refused
	s.refusal(s.driver.Join(s, &raft.Identity{Cluster: cluster, Self: s.member}))
	s.start()
}
