package spec

import (
	"math/rand/v2"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// A walk takes random actions, in roughly the order of a real cluster, but may skip any of them. It records the commits
// and reads against which the guarantees are checked. An action that is refused has no effect.
type walk struct {
	State
	random  *rand.Rand
	lazy    bool   // writes often stay pending
	leases  bool   // servers make promises, and leaders read by their leases
	unaware Server // a server that learns of no later term, like a leader that is cut off
	leaders map[Term]Server
	latest  Term     // the latest term that has had a leader
	commits []commit // all commits, in order
	longest logID    // the longest committed log
	floors  []logID  // the longest commit when each read began
	deposed []Read   // the lease reads that were accepted when a later term had a leader
	reports []report
	taken   map[string]int
	broken  string // the guarantee that does not hold
}

// A commit is a log that a leader committed, and the term in which it did.
type commit struct {
	log logID
	in  Term
}

const walkers = 5

func newWalk(seed uint64, taken map[string]int, begin func(*State, Configuration)) *walk {
	w := &walk{random: rand.New(rand.NewPCG(seed, 0)), leaders: map[Term]Server{}, taken: taken}
	w.lazy, w.leases = w.below(2) == 0, seed%2 == 1
	begin(&w.State, Configuration{Voters: SetOf(1, 2, 3)})
	for i := Server(1); i <= walkers; i++ {
		w.Restart(i, 0)
	}
	return w
}

func (w *walk) below(n int) int { return w.random.IntN(n) }

// often is true seven times out of eight.
func (w *walk) often() bool { return w.below(8) != 0 }

func (w *walk) anyServer() Server { return Server(1 + w.below(walkers)) }

// near returns a random index at or a little below the given index.
func (w *walk) near(most Index) Index { return most - min(most, Index(w.below(4))) }

// bold usually returns an index near the highest legal index, and sometimes an index near a higher limit.
func (w *walk) bold(most, more Index) Index {
	if w.often() {
		return w.near(most)
	}
	return w.near(more)
}

// did counts an action that was enabled.
func (w *walk) did(name string, refusal *Refusal) bool {
	if refusal == nil {
		w.taken[name]++
	}
	return refusal == nil
}

// act takes a random group of actions.
func (w *walk) act() {
	i := w.anyServer()
	switch choice := w.below(80); {
	case choice == 0:
		w.campaign(i)
	case choice == 1:
		w.Crash(i)
	case choice < 6:
		w.did("Restart", w.Restart(i, w.near(w.last(w.servers[i].commit))))
	case choice < 8:
		w.persist(i)
	case choice < 12:
		w.report(i)
	default:
		for range walkers {
			if i = i%walkers + 1; w.servers[i].role == Leader {
				w.lead(i)
				return
			}
		}
		w.campaign(i)
	}
}

func (w *walk) updateTerm(i, from Server, t Term) {
	if i != w.unaware || w.servers[i].role != Leader {
		w.did("UpdateTerm", w.UpdateTerm(i, from, t))
	}
}

// campaign holds an election, or a part of it.
func (w *walk) campaign(i Server) {
	w.outwait()
	if w.often() && !w.did("Timeout", w.Timeout(i)) {
		return
	}
	w.persist(i)
	if rival := w.anyServer(); rival != i && w.below(2) == 0 {
		w.did("Timeout", w.Timeout(rival))
		w.persist(rival)
		w.requestVotes(rival)
	}
	w.requestVotes(i)
}

// requestVotes has a candidate ask for votes, and lead if it gets enough.
func (w *walk) requestVotes(i Server) {
	v := &w.servers[i]
	for j := Server(1); j <= walkers; j++ {
		if w.often() {
			w.did("RequestVote", w.RequestVote(i, j, v.term, w.last(v.log), w.entries[v.log].term))
		}
		if w.often() {
			w.updateTerm(j, i, v.term)
		}
		if w.often() {
			w.did("HandleRequestVote", w.HandleRequestVote(j, i))
			w.persist(j)
		}
		w.did("GrantVote", w.GrantVote(j, i, v.term))
		if w.often() {
			w.did("HandleGrantedVote", w.HandleGrantedVote(i, j))
		}
		if !w.often() {
			w.did("StepDown", w.StepDown(w.anyServer()))
		}
	}
	if w.did("BecomeLeader", w.BecomeLeader(i)) {
		if other := w.leaders[v.term]; other != Nobody {
			w.broken = "election safety: a term has two leaders"
		}
		w.leaders[v.term], w.latest = i, max(w.latest, v.term)
		if w.servers[w.unaware].role != Leader && w.below(2) == 0 {
			w.unaware = i
		}
		for _, c := range w.commits {
			if c.in < v.term && !w.hasPrefix(v.log, c.log) {
				w.broken = "leader completeness: a leader lacks what was committed before its term"
			}
		}
	}
}

// lead takes random actions of a leader.
func (w *walk) lead(i Server) {
	v := &w.servers[i]
	j := w.anyServer()
	switch w.below(26) {
	case 0:
		w.did("ClientRequest", w.ClientRequest(i, v.term, w.random.Uint64()))
	case 1:
		w.did("ChangeConfiguration", w.change(i))
	case 2:
		index := w.bold(w.last(v.commit), w.last(v.log))
		w.did("SendSnapshot", w.SendSnapshot(i, j, v.term, index, w.termAt(v.log, index)))
		w.updateTerm(j, i, v.term)
		w.did("InstallSnapshot", w.InstallSnapshot(j, index, w.below(2) == 0))
	case 3:
		commit := w.bold(min(w.last(v.commit), w.exchange(v.term, j).match), w.last(v.commit))
		w.did("Heartbeat", w.Heartbeat(i, j, v.term, commit))
		w.did("HandleHeartbeat", w.HandleHeartbeat(j, i, v.term, commit))
	case 4:
		w.readThrough(i, i)
	case 5:
		w.readThrough(i, j)
	case 6, 7:
		w.readByLease(i, j)
	default:
		w.replicate(i, j)
	}
	if w.did("AdvanceCommitIndex", w.AdvanceCommitIndex(i, w.near(w.last(v.log)))) {
		w.commits = append(w.commits, commit{v.commit, v.term})
		if !w.hasPrefix(v.commit, w.longest) && !w.hasPrefix(w.longest, v.commit) {
			w.broken = "state machine safety: two logs are committed"
		}
		if w.last(v.commit) > w.last(w.longest) {
			w.longest = v.commit
		}
	}
}

// replicate makes a leader send a message, and may deliver the reply.
func (w *walk) replicate(i, j Server) {
	v, u := &w.servers[i], &w.servers[j]
	prev := w.near(min(w.last(v.log), w.last(w.commonPrefix(v.log, u.log))+1))
	m := Append{Term: v.term, Prev: prev, PrevTerm: w.termAt(v.log, prev), Last: min(prev+Index(w.below(6)), w.last(v.log))}
	m.Commit = w.bold(w.last(v.commit), w.last(v.log))
	m.EntryTerm = w.termAt(v.log, m.Last)
	if w.often() {
		w.did("AppendEntries", w.AppendEntries(i, j, m))
	}
	w.updateTerm(j, i, m.Term)
	if w.often() {
		w.did("HandleAppendEntries", w.HandleAppendEntries(j, i, m, m.Last))
		w.did("InferCommit", w.InferCommit(j, w.proven(u.log)))
	}
	index := w.near(w.last(u.log))
	w.did("Acknowledge", w.Acknowledge(j, index, w.below(2) == 0))
	w.persist(j)
	w.did("SendAcknowledgement", w.SendAcknowledgement(j, i, m.Term, index))
	if w.often() {
		w.did("HandleAcknowledgement", w.HandleAcknowledgement(i, j, index))
	}
	w.persist(i)
}

// readThrough begins a read at a server, and has a leader work on that or on a recent one.
func (w *walk) readThrough(i, j Server) {
	v := &w.servers[i]
	w.floors = append(w.floors, w.longest)
	r := Read(len(w.floors))
	w.did("BeginRead", w.BeginRead(j, r))
	w.did("ReadIndex", w.ReadIndex(i, w.near(w.last(v.log))))
	w.did("AcceptRead", w.AcceptRead(i, w.recent(r)))
	round := w.rounds(v.term).latest + uint64(w.below(3))
	// In every other term the unaware leader sends one round only, and is left with its echoes when it is deposed.
	if sent := w.rounds(v.term).latest; i == w.unaware && v.term%2 == 0 && sent > 0 {
		round = sent
	}
	if w.often() {
		w.did("SendRound", w.SendRound(i, round))
	}
	for k := Server(1); k <= walkers; k++ {
		if w.often() {
			w.did("EchoRound", w.EchoRound(k, v.term, round))
		}
		w.did("HandleEcho", w.HandleEcho(i, k, round))
	}
	w.confirm(i, w.recent(r))
	w.serve(j, r)
}

// serve has a server answer the latest read or a recent one.
func (w *walk) serve(j Server, r Read) {
	served, known := w.recent(r), w.servers[j].commit
	applied := w.last(known)
	if !w.often() {
		applied = w.near(applied + 1)
	}
	if w.did("ServeRead", w.ServeRead(j, served, w.recent(r), applied)) && applied < w.last(w.floors[served-1]) {
		w.broken = "read safety: a read misses what was committed before it began"
	}
}

// recent usually returns the latest read, and otherwise one of the few reads before it.
func (w *walk) recent(latest Read) Read {
	if w.often() {
		return latest
	}
	return latest - min(latest-1, Read(w.below(8)))
}

// persist makes some of a server's state durable, most often all.
func (w *walk) persist(i Server) {
	if v := &w.servers[i]; v.synced < v.written && w.often() && !(w.lazy && w.below(2) == 0) {
		p := w.write(i, v.written)
		if !w.often() {
			p = w.write(i, v.synced+1+serial(w.below(int(v.written-v.synced))))
		}
		w.did("Persist", w.Persist(i, p.term, p.vote, w.last(p.log), w.entries[p.log].value))
	}
}

// change tries to leave a joint configuration, or to enter one.
func (w *walk) change(i Server) *Refusal {
	v := &w.servers[i]
	now := w.configuration(v.log)
	next := Configuration{Voters: now.Voters, Learners: now.Learners}
	if now.Outgoing == 0 {
		next.Voters = Set(w.below(1<<walkers)) << 1
		next.Learners = SetOf(1, 2, 3, 4, 5) &^ next.Voters
		if next.Voters != now.Voters && w.often() {
			next.Outgoing = now.Voters
		}
	}
	return w.ChangeConfiguration(i, v.term, w.random.Uint64(), next)
}

// checkCommits checks what every server takes to be committed.
func (w *walk) checkCommits() {
	for i := Server(1); i <= walkers; i++ {
		v := &w.servers[i]
		if !w.hasPrefix(w.longest, v.commit) || v.role != Down && !w.hasPrefix(v.log, v.commit) {
			w.broken = "state machine safety: a server takes to be committed what is not, or what it has not"
		}
	}
}

func TestNoSequenceOfActionsBreaksAGuarantee(t *testing.T) {
	if testing.Short() {
		t.Skip("short runs are for the race detector, and here are no goroutines")
	}
	taken := map[string]int{}
	for seed := range slow.Pick[uint64](200, 800) {
		w := newWalk(seed, taken, (*State).Init)
		for step := range 1500 {
			w.act()
			w.checkCommits()
			w.checkReports()
			if w.broken != "" {
				t.Fatalf("seed %d, step %d: %s", seed, step, w.broken)
			}
		}
	}
	for _, name := range []string{
		"Timeout", "RequestVote", "HandleRequestVote", "GrantVote", "HandleGrantedVote", "BecomeLeader", "UpdateTerm",
		"StepDown", "ClientRequest", "AppendEntries", "HandleAppendEntries", "Acknowledge", "SendAcknowledgement",
		"HandleAcknowledgement", "AdvanceCommitIndex", "Heartbeat", "HandleHeartbeat", "ChangeConfiguration",
		"SendSnapshot", "InstallSnapshot", "Persist", "Restart", "InferCommit",
		"ReadIndex", "BeginRead", "AcceptRead", "SendRound", "EchoRound", "HandleEcho", "ConfirmRead", "ServeRead",
		"Promise", "Expire", "HandOver", "AcceptLeaseRead", "ConfirmRead by a lease",
		"ReportOutcome as committed", "ReportOutcome as lost",
	} {
		if taken[name] < 400 {
			t.Errorf("%s was taken %d times: the walks prove little about it", name, taken[name])
		}
	}
	t.Log(taken)
}
