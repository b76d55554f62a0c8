//go:build proof

package spec

// A hint guides the solvers to a proof. Only tools/prove reads hints, and a wrong hint can't make a false goal
// provable.
//
// A hint that returns a bool is a proof step: a formula about the state before the action, which is proven first and
// then used as a fact. Any other hint applies to the goal with the same name. A hint's parameter refers to the action's
// variable of the same name, or to the goal's variable if a 0 is appended to the name. A step must hold for all values
// of its other parameters.
type hint struct {
	action, name string
	text         any
}

// see introduces terms to the solver, so that the triggers of lemmas can match them.
func see(...any) {}

// cases splits a goal into one case for each condition, and a last case in which none of the conditions holds.
func cases(...bool) {}

// using names the only facts that a goal is proven from, besides the action's guards and its steps without variables.
func using(string) {}

const (
	// These are lists of facts that several hints pass to using.
	order   = "reflexive; empty; transitive; tree; grows; "
	chain   = order + "in force; newest in force; previous; newest previous; "
	held    = chain + "made is closed; leaders won; what allowed a change; one term, one log; later entries hold what allowed it; "
	removal = order + "memory is the last write; what it removes; "
	left    = "successors; electors voted; durable votes; memory is the last write; "
	covered = order + "roles; leaders; leaders know their commits; commit indexes; leaders' logs; leaders won; " +
		"later leaders hold the committed"

	// forServers are the default facts, together with serverLemmas, for the goals of actions whose hints name no facts.
	forServers = order + "prefix; common prefix; longest common prefix; in force; previous; no members; " +
		"with; decides; majorities overlap; " +
		"made is closed; candidates' logs; votes are for candidates; leaders campaigned; leaders won; " +
		"made by a leader; a leader has what it made; " +
		"leaders' logs; stored is made; superseded by a leader; leaders hold; committed by a leader; " +
		"committed is closed; a change proves a commit; " +
		"leaders hold the committed; "
)

// far reports whether m is a log from before term t that is not older than a candidate's log, is not a prefix of it,
// and has a configuration that is not adjacent to the candidate's. The step "near" proves that an elected candidate has
// no such log m.
func (s *State) far(t Term, log, m logID) bool {
	return s.made(m) && s.termOf(m) < t && s.termOf(log) <= s.termOf(m) && !s.in(m, log) && !s.adjacent(s.newest(log), s.newest(m))
}

var theoremHints = []hint{
	{"Theorems", "quorums overlap", func() {
		using("empty; in force; made is closed; decides; majorities overlap; configurations follow")
	}},
	{"Theorems", "one term, one log", func(s *State, a0 logID) {
		see(s.leaderLog(s.termOf(a0)))
		using(order + "a leader has what it made")
	}},
	{"Theorems", "in force where it was allowed", func(s *State, c0 logID) {
		see(s.in(s.newest(s.allowedBy(c0)), c0))
		using(chain + "what allowed a change")
	}},
	{"Theorems", "what allowed it stands", func(s *State, c0 logID) {
		y := s.allowedBy(c0)
		see(s.in(y, y), s.witness(c0).allowedQuorum.common(s.electors(s.supersededIn(y))))
		using("quorums overlap; reflexive; superseded by a leader; electors are near; superseded is not stored; leaders won; " +
			"what allowed a change; it was stored; in force where it was allowed")
	}},
	{"Theorems", "what committed it stands", func(s *State, e0 logID) {
		w := s.witness(e0)
		see(w.commitQuorum.common(s.electors(s.supersededIn(w.commitEntry))))
		using("quorums overlap; superseded by a leader; electors are near; superseded is not stored; " +
			"leaders won; what committed it; its quorum stored it")
	}},
	{"Theorems", "later leaders hold the committed", func(s *State, e0 logID) {
		see(s.witness(e0).commitEntry)
		using(order + "made is closed; what committed it; what committed it stands; leaders hold")
	}},
	{"Theorems", "leaders hold the committed", func(s *State, e0 logID) {
		see(s.witness(e0).commitEntry)
		using(order + "what committed it; a leader has what it made; leaders' logs; later leaders hold the committed")
	}},
	{"Theorems", "Log Matching", func() { using(order + "one term, one log") }},
	{"Theorems", "Commits Agree", func(s *State, a0, b0 logID) {
		see(s.leaderLog(s.committedIn(a0)), s.leaderLog(s.committedIn(b0)))
		using(order + "committed by a leader; leaders hold the committed")
	}},
	{"Theorems", "State Machine Safety", func() { using(order + "commit indexes; Commits Agree") }},
	{"Theorems", "Committed Proposals", func() {
		using("reflexive; roles; leaders; reported commits; leaders hold the committed")
	}},
	{"Theorems", "Lost Proposals", func(s *State, e0 logID) {
		see(s.in(empty, s.outcome(e0).instead))
		using(order + "reported losses; commit indexes; committed is closed; Commits Agree")
	}},
}

var leaderHints = []hint{
	{"recordLeader", "the candidate's log", func(s *State, t Term, log logID) bool {
		using("candidates' logs")
		return t > 0 && s.made(log) && s.termOf(log) < t
	}},
	{"recordLeader", "what electors stored", func(s *State, t Term, log logID, q Set, j Server, x logID) bool {
		on(q.has(j), s.stored(j, x))
		using("votes respect; votes are for candidates")
		return implies(q.has(j) && s.stored(j, x) && s.termOf(x) < t, s.in(x, log) || s.superseded(x))
	}},
	{"recordLeader", "near quorums tell", func(s *State, t Term, log logID, q Set, c logID) bool {
		on(s.allowedBy(c))
		see(q.common(s.witness(c).allowedQuorum))
		using("quorums overlap; what allowed a change; it was stored; in force where it was allowed; " +
			"what allowed it stands; what electors stored")
		return implies(s.isChange(c) && s.termOf(c) < t && s.adjacent(s.newest(log), s.previous(c)), s.in(s.allowedBy(c), log))
	}},
	{"recordLeader", "not far ahead", func(s *State, t Term, log, m logID) bool {
		next := s.following(s.newest(log), s.newest(m))
		on(next)
		see(s.allowedBy(s.following(next, s.newest(m))))
		cases(next == s.newest(m), s.in(next, log))
		using(held + "following; near quorums tell")
		return implies(s.far(t, log, m), !s.in(s.newest(log), s.newest(m)))
	}},
	{"recordLeader", "the one before is held", func(s *State, t Term, log, m logID) bool {
		on(s.following(s.previous(s.newest(log)), s.newest(m)))
		see(s.allowedBy(s.newest(log)))
		using(held)
		return implies(s.far(t, log, m), s.in(s.previous(s.newest(log)), s.newest(m)))
	}},
	{"recordLeader", "near", func(s *State, t Term, log, m logID) bool {
		c := s.newest(log)
		other := s.following(s.previous(c), s.newest(m))
		on(s.made(m))
		see(s.following(c, s.newest(m)), s.allowedBy(other), s.allowedBy(c))
		cases(s.termOf(c) == s.termOf(other), s.termOf(c) < s.termOf(other))
		using(held + "following; near quorums tell; not far ahead; the one before is held")
		return !s.far(t, log, m)
	}},
	{"recordLeader", "it holds what allowed a change", func(s *State, t Term, log, c logID) bool {
		on(s.allowedBy(c))
		cases(s.termOf(c) < s.termOf(log))
		using(order + "what allowed a change; in force where it was allowed; later entries hold what allowed it; near; near quorums tell")
		return implies(s.isChange(c) && s.termOf(c) < t, s.in(s.allowedBy(c), log))
	}},
	{"recordLeader", "two leaders are near", func(s *State, t Term, log logID) bool {
		c := s.newest(log)
		d := s.newest(s.base(t))
		see(s.allowedBy(c), s.allowedBy(d))
		cases(s.termOf(c) == s.termOf(d), s.termOf(c) < s.termOf(d))
		using(held + "later leaders hold what allowed it; it holds what allowed a change")
		return implies(s.led(t), s.adjacent(c, d))
	}},
	{"recordLeader", "its last leader had no other since", func(s *State, log, x logID) bool {
		all := s.leaderLog(s.termOf(x))
		on(s.in(x, log), all)
		see(s.in(log, all), s.in(s.newest(log), all), s.in(s.newest(all), log))
		using("transitive; grows; in force; newest in force; a leader has what it made")
		return implies(s.in(x, log) && s.termOf(x) == s.termOf(log) && log != empty && s.in(s.newest(all), x),
			s.newest(log) == s.newest(all))
	}},
	{"recordLeader", "a term is won once", func(s *State, t Term, q Set) bool {
		see(q.common(s.electors(t)))
		using("quorums overlap; leaders won; electors voted")
		return !s.led(t)
	}},
	{"recordLeader", "electors voted", func() { using("empty") }},
	{"recordLeader", "a leader has what it made", func() { using("made by a leader") }},
	{"recordLeader", "superseded is not stored", func() { using("superseded by a leader; what electors stored") }},
	{"recordLeader", "electors are near", func(s *State, e0 logID) {
		cases(s.superseded(e0))
		using(order + "superseded by a leader; electors are near; leaders won; later entries hold; near")
	}},
	{"recordLeader", "electors stay near", func(s *State, log, e0, x0 logID) {
		see(s.in(x0, e0), s.leaderLog(s.termOf(e0)))
		cases(s.superseded(e0), s.superseded(x0), s.termOf(e0) != s.termOf(log))
		using("reflexive; empty; grows; superseded by a leader; electors stay near; made by a leader; " +
			"stored is made; stored is closed; after the superseded; " +
			"one term, one log; later entries hold; what electors stored; its last leader had no other since")
	}},
}

var entryHints = []hint{
	{"recordEntry", "the leader's log", func(s *State, t Term, log logID) bool {
		using("leaders' logs; leaders won")
		return s.made(log) && s.in(s.base(t), log) && (s.termOf(log) == t || log == s.base(t))
	}},
	{"recordEntry", "what allows it", func(s *State, t Term, changes bool, log, commit logID) bool {
		w := s.witness(commit)
		see(s.newest(s.newest(log)), s.in(s.newest(w.commitLog), log))
		using(chain + "made is closed; what committed it; a leader has what it made")
		return implies(changes, w.committedIn > 0 && s.made(w.commitEntry) && s.termOf(w.commitEntry) == t &&
			s.in(s.newest(log), w.commitEntry) && s.in(w.commitEntry, log) && s.decides(w.commitQuorum, s.newest(log)))
	}},
	{"recordEntry", "the next leader's log is older", func(s *State, t, later Term, log logID) bool {
		base := s.base(later)
		see(s.leaderLog(s.termOf(base)))
		cases(s.termOf(base) == t)
		using("grows; empty; leaders won; made by a leader; a leader has what it made")
		return implies(later != 0, s.made(base) && s.termOf(base) <= t && (s.termOf(log) == t || s.termOf(base) < t))
	}},
	{"recordEntry", "two leaders are near", func(s *State, t, later Term, log logID) bool {
		c := s.newest(log)
		d := s.newest(s.base(later))
		see(s.allowedBy(c), s.allowedBy(d))
		cases(s.termOf(c) == s.termOf(d), s.termOf(c) < s.termOf(d))
		using(held + "later leaders hold what allowed it")
		return implies(later != 0 && s.termOf(log) < t, s.adjacent(c, d))
	}},
	{"recordEntry", "in force after it", func(s *State, changes bool, log, e logID) bool {
		using(chain)
		return implies(changes, s.previous(e) == s.newest(log)) && implies(!changes, s.newest(e) == s.newest(log))
	}},
	{"recordEntry", "the next leader has this log, unless it is superseded", func(s *State, t, later Term, log logID) bool {
		see(s.leaderLog(s.termOf(s.base(later))))
		using(order + "leaders hold; a leader has what it made")
		return implies(later != 0 && s.termOf(log) == t && !s.superseded(log), s.base(later) == log)
	}},
	{"recordEntry", "earlier electors are near", func(s *State, t Term, log, x logID) bool {
		on(s.superseded(x))
		see(s.in(x, log))
		using("grows; superseded by a leader; a leader has what it made; electors are near")
		return implies(s.superseded(x) && s.termOf(x) == t, s.adjacent(s.newest(s.base(s.supersededIn(x))), s.newest(log)))
	}},
	{"recordEntry", "a change is made from their configuration", func(s *State, t Term, changes bool, log, commit, x logID) bool {
		on(s.superseded(x))
		see(s.witness(commit).commitQuorum.common(s.electors(s.supersededIn(x))))
		using("quorums overlap; superseded by a leader; leaders won; its quorum stored it; electors stay near; earlier electors are near")
		return implies(changes && s.superseded(x) && s.termOf(x) == t, s.newest(s.base(s.supersededIn(x))) == s.newest(log))
	}},
	{"recordEntry", "a leader has what it made", func() { using(order) }},
	{"recordEntry", "leaders' logs", func() { using(order) }},
	{"recordEntry", "electors are near", func(s *State, t Term, log, e, e0, m0 logID) {
		cases(e0 == e && m0 == e && s.termOf(log) == t, e0 == e && m0 == e, e0 == e, m0 == e)
		using(order + "superseded by a leader; electors are near; made is closed; earlier electors are near; " +
			"a change is made from their configuration")
	}},
	{"recordEntry", "electors stay near", func(s *State, t Term, changes bool, log, e, e0 logID) {
		cases(s.termOf(e0) != t, changes, e0 != e, s.termOf(log) == t)
		using(order + "superseded by a leader; electors stay near; made is closed; a leader has what it made; stored is made")
	}},
}

var actionHints = []hint{
	{"Timeout", "candidates", func(s *State, i Server) { see(s.ballot(s.server(i).term+1, i).vote) }},
	{"Timeout", "matched is the leader's", func() { using(order) }},
	{"Timeout", "acknowledged stays", func() { using(order + "memory is the last write; sent indexes") }},
	{"UpdateTerm", "matched is the leader's", func() { using(order) }},
	{"UpdateTerm", "acknowledged stays", func() { using(order + "memory is the last write; sent indexes") }},
	{"HandleAppendEntries", "what it takes in", func(s *State, m Append, v *server, sent, kept logID, conflict bool, upTo Index) bool {
		using(order + "prefix; common prefix")
		return s.in(sent, s.leaderLog(m.Term)) && s.last(sent) == m.Last && s.in(kept, sent) && s.in(kept, v.log) &&
			(conflict || kept == sent || kept == v.log) && implies(upTo > s.last(kept), s.in(kept, s.prefix(sent, upTo)))
	}},
	{"HandleAppendEntries", "what it removes", func(s *State, m Append, v *server, kept logID, conflict bool, y logID) bool {
		on(s.in(y, v.log))
		see(s.leaderLog(s.termOf(y)))
		using(order + "longest common prefix; memory is the last write; writes are of logs; made is closed; " +
			"leaders' logs; leaders hold; a leader has what it made")
		return implies(conflict && s.in(y, v.log) && !s.in(y, kept), s.led(m.Term) && !s.in(y, s.leaderLog(m.Term)) && s.superseded(y))
	}},
	{"HandleAppendEntries", "only the superseded is removed", func() { using(removal + "only the superseded is removed") }},
	{"HandleAppendEntries", "the leader's entries stay", func() { using(removal + "writes go forward; the leader's entries stay") }},
	{"HandleAppendEntries", "acknowledged stays", func() { using(removal + "acknowledged stays") }},
	{"SendAcknowledgement", "it acknowledges the leader's entries", func(s *State, t Term, x *exchange, y logID) bool {
		on(s.in(y, s.leaderLog(t)))
		using(order + "agreements; leaders hold the committed")
		return implies(s.in(y, s.leaderLog(t)) && s.last(y) <= s.last(x.agreed), s.in(y, x.agreed))
	}},
	{"SendAcknowledgement", "acknowledged stays", func(s *State, i Server, e0 logID) {
		see(s.in(e0, s.durable(i).log))
		using(order + "prefix; memory is the last write; writes go forward; the leader's entries stay; " +
			"it acknowledges the leader's entries")
	}},
	{"InstallSnapshot", "the snapshot is committed", func(s *State, i Server, v *server, index Index, snapshot logID) bool {
		see(s.exchange(v.term, i).commit)
		using("prefix; sent indexes; sent commits")
		return s.last(snapshot) == index && s.committed(snapshot, v.term)
	}},
	{"InstallSnapshot", "commit indexes", func() { using(order + "prefix") }},
	{"HandleHeartbeat", "commit indexes", func(s *State, i Server, t Term, commit Index) {
		see(s.prefix(s.leaderLog(t), commit), s.exchange(t, i).commit)
	}},
	{"BecomeLeader", "it has campaigned with this log", func(votes Set) { see(votes.common(votes)) }},
	{"syncWrite", "the candidate has what the voter has stored", func() {
		using(order + "memory is the last write; writes are of logs; pending votes; stored stays; only the superseded is removed; " +
			"stored is made; candidates' logs; later entries hold; one term, one log")
	}},
}

var readHints = []hint{
	{"AcceptRead", "the index covers its term", func(s *State, v *server, y logID) bool {
		on(s.committedIn(y))
		using(covered)
		return implies(s.committed(y, v.term), s.last(y) <= s.readIndex(v))
	}},
	{"AcceptRead", "read indexes", func() {
		using("what precedes a read; committed by a leader; the index covers its term")
	}},
	{"AcceptRead", "successors", func(s *State, v *server) {
		see(s.base(v.term))
		using("empty; roles; leaders; leaders won; made by a leader")
	}},
	{"EchoRound", "electors do not echo", func() { using(left) }},
	{"ConfirmRead", "the leader's log", func(s *State, v *server) bool {
		using("roles; leaders; leaders' logs; leaders won")
		return v.term > 0 && s.led(v.term) && v.log == s.leaderLog(v.term) && s.made(v.log) &&
			s.in(s.base(v.term), v.log) && s.termOf(v.log) <= v.term
	}},
	{"ConfirmRead", "a successor's log", func(s *State, v *server, r Read) bool {
		u := s.successor(r)
		using("successors; leaders won")
		return implies(u != 0, s.led(u) && v.term < u && s.made(s.base(u)) && s.termOf(s.base(u)) <= v.term)
	}},
	{"ConfirmRead", "a successor holds what allowed the leader's change", func(s *State, v *server, r Read) bool {
		c := s.newest(v.log)
		using("grows; in force; made is closed; later leaders hold what allowed it")
		return implies(s.successor(r) != 0 && c != empty, s.isChange(c) && s.in(s.allowedBy(c), s.base(s.successor(r))))
	}},
	{"ConfirmRead", "the leader holds what allowed a successor's change", func(s *State, v *server, r Read) bool {
		d := s.newest(s.base(s.successor(r)))
		see(s.leaderLog(s.termOf(d)))
		cases(s.termOf(d) == v.term)
		using("transitive; grows; in force; made is closed; what allowed a change; a leader has what it made; " +
			"later leaders hold what allowed it")
		return implies(s.successor(r) != 0 && d != empty, s.isChange(d) && s.in(s.allowedBy(d), v.log))
	}},
	{"ConfirmRead", "a successor is near", func(s *State, v *server, r Read) bool {
		c := s.newest(v.log)
		d := s.newest(s.base(s.successor(r)))
		cases(s.termOf(c) == s.termOf(d), s.termOf(c) < s.termOf(d))
		using(chain + "what allowed a change; one term, one log")
		return implies(s.successor(r) != 0, s.adjacent(c, d))
	}},
	{"ConfirmRead", "a quorum has echoed", func(s *State, v *server, echoed Set) bool {
		using("decides")
		return s.decides(echoed, s.newest(v.log))
	}},
	{"ConfirmRead", "confirmed reads", func(s *State, r Read, echoed Set) {
		see(echoed.common(s.electors(s.successor(r))))
		using(left + "quorums overlap; leaders won; echoes; electors do not echo; electors do not promise")
	}},
	{"ServeRead", "a read sees all that was committed before it began", func(s *State, v *server, e0 logID) {
		see(s.leaderLog(s.committedIn(e0)), s.leaderLog(s.committedIn(v.commit)))
		using(order + "prefix; confirmed reads; read indexes; what precedes a read; commit indexes; " +
			"committed by a leader; leaders hold the committed")
	}},
	{"ReadIndex", "a read waits for all that was committed up to its term", func() { using(covered) }},
}

var leaseHints = []hint{
	{"AcceptLeaseRead", "the index covers its term", func(s *State, v *server, y logID) bool {
		on(s.committedIn(y))
		using(covered)
		return implies(s.committed(y, v.term), s.last(y) <= s.readIndex(v))
	}},
	{"AcceptLeaseRead", "read indexes", func() {
		using("what precedes a read; committed by a leader; the index covers its term")
	}},
	{"AcceptLeaseRead", "successors", func(s *State, v *server) {
		see(s.base(v.term))
		using("empty; roles; leaders; leaders won; made by a leader")
	}},
	{"AcceptLeaseRead", "electors do not promise", func(s *State, v *server) {
		see(s.base(v.term))
		using("roles; leaders; leaders won; electors voted; votes are free; called elections")
	}},
	{"Promise", "electors do not promise", func() { using(left) }},
}

var outcomeHints = []hint{
	{"ReportOutcome", "both entries exist", func(s *State, v *server, index Index, t Term, proposal, e logID) bool {
		using(order + "prefix; commit indexes; committed is closed; committed by a leader; leaders' logs; made is closed")
		return s.made(proposal) && s.made(e) && s.committed(e, v.term) &&
			(s.last(e) == index || (s.last(e) < index && s.termOf(e) > t))
	}},
	{"ReportOutcome", "reported commits", func() { using(order + "one term, one log") }},
	{"ReportOutcome", "reported losses", func(s *State, proposal logID) {
		see(s.in(empty, proposal))
		using(order)
	}},
}
