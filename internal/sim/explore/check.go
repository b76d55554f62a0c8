package explore

import (
	"fmt"
	"math/bits"

	"github.com/driftless-raft/driftless/raft"
)

// check runs after a server has stepped. It checks the invariants that involve several servers, and records new leaders
// and commits in s. It returns a description of the violation, or "".
func (space *stateSpace) check(before state, server int, o *outcome, s state) string {
	if o.won != 0 {
		if failure := space.checkElection(server, o, s); failure != "" {
			return failure
		}
	}
	if o.committed != 0 {
		if failure := space.checkCommit(server, o, s); failure != "" {
			return failure
		}
	}
	if before[server] == s[server] {
		return ""
	}
	if failure := space.checkLogs(server, s); failure != "" {
		return failure
	}
	return space.checkDurability(s)
}

// checkElection checks that a term has at most one leader (Election Safety, §3.4), and that the leader has all entries
// committed in earlier terms (Leader Completeness, §3.6.3). Commits in later terms do not count, because delayed votes
// can elect a leader after a later term has begun.
func (space *stateSpace) checkElection(server int, o *outcome, s state) string {
	leaders := s.wide(space.leaders)
	// Each term has three bits, which hold the ID of its leader, or 0.
	shift := 3 * (o.won - 1)
	switch other := leaders >> shift & 7; other {
	case 0:
		s.setWide(space.leaders, leaders|uint64(server+1)<<shift)
	case uint64(server + 1):
	default:
		return fmt.Sprintf("election-safety: server %d leads in term %d, in which server %d has led", server+1, o.won, other)
	}
	c := space.commitment(s[space.commits])
	for c.term >= raft.Term(o.won) {
		c = space.commitment(c.before)
	}
	if !space.prefixes.holds(space.summary(s, server).log, c.prefix) {
		return fmt.Sprintf("leader-completeness: server %d leads in term %d without entry %d of term %d, committed in term %d",
			server+1, o.won, space.prefixes.lastIndex(c.prefix), space.prefixes.term(c.prefix), c.term)
	}
	return ""
}

// checkCommit checks that a leader's newly committed entries extend the committed log, and are durable on a quorum
// (§3.5).
func (space *stateSpace) checkCommit(server int, o *outcome, s state) string {
	applied := space.summary(s, server).applied
	tip := space.commitment(s[space.commits]).prefix
	index := space.prefixes.lastIndex(applied)
	if index <= space.prefixes.lastIndex(tip) {
		return "" // these indexes were committed before, and checkLogs verifies that the entries are the same
	}
	if !space.prefixes.holds(applied, tip) {
		return fmt.Sprintf("commit-safety: server %d, leader of term %d, commits up to %d on another log than the one committed up to %d",
			server+1, o.committed, index, space.prefixes.lastIndex(tip))
	}
	if !space.durableOnQuorum(s, o.quorum, applied) {
		return fmt.Sprintf("durable-quorum: server %d, leader of term %d, commits %d, which is not on the disks of a quorum",
			server+1, o.committed, index)
	}
	for at := space.prefixes.lastIndex(tip) + 1; at <= index; at++ {
		s[space.commits] = space.internCommit(s[space.commits], space.prefixes.upTo(applied, at), raft.Term(o.committed))
	}
	return ""
}

// durableOnQuorum reports whether a log prefix is durable on a majority of the voters and, in a joint configuration,
// also on a majority of the outgoing voters.
func (space *stateSpace) durableOnQuorum(s state, c membership, log logPrefix) bool {
	var set raft.MemberSet
	for server := range space.nodes {
		if space.prefixes.holds(space.summary(s, server).durableLog, log) {
			set |= 1 << server
		}
	}
	return majority(set, c.voters) && (c.outgoing == 0 || majority(set, c.outgoing))
}

// majority reports whether set contains more than half of the voters.
func majority(set, voters raft.MemberSet) bool {
	return 2*bits.OnesCount16(uint16(set&voters)) > bits.OnesCount16(uint16(voters))
}

// checkLogs checks that a server has applied only committed entries (State Machine Safety, §3.6.3), and that its log is
// consistent with every other log (Log Matching, §3.5).
func (space *stateSpace) checkLogs(server int, s state) string {
	m := space.summary(s, server)
	if tip := space.commitment(s[space.commits]).prefix; !space.prefixes.holds(tip, m.applied) {
		return fmt.Sprintf("state-machine-safety: server %d has applied %d entries, which are not the ones committed",
			server+1, space.prefixes.lastIndex(m.applied))
	}
	for other := range space.nodes {
		if !space.prefixes.match(m.log, space.summary(s, other).log) {
			return fmt.Sprintf("log-matching: servers %d and %d have an entry of the same index and term, but other logs before it",
				server+1, other+1)
		}
	}
	return ""
}

// checkDurability checks that committed entries stay on the disks of a quorum. The check is skipped if configuration
// changes are allowed, because the quorum is then no longer a majority of all servers.
func (space *stateSpace) checkDurability(s state) string {
	if space.budgets[changes] > 0 {
		return ""
	}
	tip := space.commitment(s[space.commits]).prefix
	if all := (membership{voters: 1<<space.nodes - 1}); !space.durableOnQuorum(s, all, tip) {
		return fmt.Sprintf("commit-durability: what is committed up to %d is no longer on the disks of a quorum",
			space.prefixes.lastIndex(tip))
	}
	return ""
}
