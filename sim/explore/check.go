package explore

import (
	"fmt"
	"math/bits"

	"github.com/driftless-raft/driftless/raft"
)

// check checks the rules that concern more than one server, after one has stepped, and
// records leaders and commits. It returns the violated rule, or "".
func (u *stateSpace) check(before state, server int, o *outcome, s state) string {
	if o.won != 0 {
		if failure := u.checkElection(server, o, s); failure != "" {
			return failure
		}
	}
	if o.committed != 0 {
		if failure := u.checkCommit(server, o, s); failure != "" {
			return failure
		}
	}
	if before[server] == s[server] {
		return ""
	}
	if failure := u.checkLogs(server, s); failure != "" {
		return failure
	}
	return u.checkDurability(s)
}

// checkElection checks that a term has one leader (Election Safety, §3.4), and that it
// has all entries committed in earlier terms (Leader Completeness, §3.6.3). Commits in
// later terms do not count, because an election may be won late.
func (u *stateSpace) checkElection(server int, o *outcome, s state) string {
	leaders := s.wide(u.leaders)
	shift := 3 * (o.won - 1)
	switch other := leaders >> shift & 7; other {
	case 0:
		s.setWide(u.leaders, leaders|uint64(server+1)<<shift)
	case uint64(server + 1):
	default:
		return fmt.Sprintf("election-safety: server %d leads in term %d, in which server %d has led", server+1, o.won, other)
	}
	c := u.commitment(s[u.commits])
	for c.term >= raft.Term(o.won) {
		c = u.commitment(c.before)
	}
	if !u.prefixes.holds(u.summary(s, server).log, c.prefix) {
		return fmt.Sprintf("leader-completeness: server %d leads in term %d without entry %d of term %d, committed in term %d",
			server+1, o.won, u.prefixes.lastIndex(c.prefix), u.prefixes.term(c.prefix), c.term)
	}
	return ""
}

// checkCommit checks that what a leader commits extends what was committed before and
// is on the disks of a quorum (§3.5).
func (u *stateSpace) checkCommit(server int, o *outcome, s state) string {
	applied := u.summary(s, server).applied
	tip := u.commitment(s[u.commits]).prefix
	index := u.prefixes.lastIndex(applied)
	if index <= u.prefixes.lastIndex(tip) {
		return "" // checkLogs compares it
	}
	if !u.prefixes.holds(applied, tip) {
		return fmt.Sprintf("commit-safety: server %d, leader of term %d, commits up to %d on another log than the one committed up to %d",
			server+1, o.committed, index, u.prefixes.lastIndex(tip))
	}
	if !u.durableOnQuorum(s, o.quorum, applied) {
		return fmt.Sprintf("durable-quorum: server %d, leader of term %d, commits %d, which is not on the disks of a quorum", server+1, o.committed, index)
	}
	for at := u.prefixes.lastIndex(tip) + 1; at <= index; at++ {
		s[u.commits] = u.internCommit(s[u.commits], u.prefixes.upTo(applied, at), raft.Term(o.committed))
	}
	return ""
}

// durableOnQuorum reports whether a prefix is on the disks of a majority of the voters and,
// in a joint configuration, of the outgoing ones.
func (u *stateSpace) durableOnQuorum(s state, c membership, log logPrefix) bool {
	var set raft.MemberSet
	for server := range u.nodes {
		if u.prefixes.holds(u.summary(s, server).durableLog, log) {
			set |= 1 << server
		}
	}
	return majority(set, c.voters) && (c.outgoing == 0 || majority(set, c.outgoing))
}

// majority reports whether a set holds more than half of some slots.
func majority(set, of raft.MemberSet) bool {
	return 2*bits.OnesCount16(uint16(set&of)) > bits.OnesCount16(uint16(of))
}

// checkLogs checks that a server has applied what was committed and nothing else
// (State Machine Safety, §3.6.3), and that its log matches all others (Log
// Matching, §3.5).
func (u *stateSpace) checkLogs(server int, s state) string {
	m := u.summary(s, server)
	if tip := u.commitment(s[u.commits]).prefix; !u.prefixes.holds(tip, m.applied) {
		return fmt.Sprintf("state-machine-safety: server %d has applied %d entries, which are not the ones committed", server+1, u.prefixes.lastIndex(m.applied))
	}
	for other := range u.nodes {
		if !u.prefixes.match(m.log, u.summary(s, other).log) {
			return fmt.Sprintf("log-matching: servers %d and %d have an entry of the same index and term, but other logs before it", server+1, other+1)
		}
	}
	return ""
}

// checkDurability checks that committed entries stay on the disks of a quorum. It is
// skipped with membership changes, which change that quorum.
func (u *stateSpace) checkDurability(s state) string {
	if u.budgets[changes] > 0 {
		return ""
	}
	tip := u.commitment(s[u.commits]).prefix
	if all := (membership{voters: 1<<u.nodes - 1}); !u.durableOnQuorum(s, all, tip) {
		return fmt.Sprintf("commit-durability: what is committed up to %d is no longer on the disks of a quorum", u.prefixes.lastIndex(tip))
	}
	return ""
}
