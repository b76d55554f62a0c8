package incidents

import (
	"cmp"
	"slices"
)

// Servers' times of day may be wrong, and may jump. So their summaries are placed beside each other by what ties their
// clocks together, the most trusted first:
//
//  1. Heartbeats carry the leader's time, which ties each follower to it.
//  2. A process's monotonic clock continues, unless its machine is suspended.
//  3. A server's time of day continues through a restart.
//
// All that is tied together then gets the time of day that most servers have.

// A clock is the clock of a process or of a term, over a time so short that its drift does not matter.
type clock struct {
	parent *clock
	offset int64 // the parent's reading minus this one's
}

const (
	steady  = 10 * minute
	jumpMin = 100
)

// root follows the ties from c to the last clock, and returns that clock with the offset that converts c's readings
// into its readings.
func (c *clock) root() (*clock, int64) {
	if c.parent == nil {
		return c, 0
	}
	root, offset := c.parent.root()
	c.parent, c.offset = root, c.offset+offset
	return root, c.offset
}

// tie records how far c is ahead of another clock, unless earlier ties already relate the two clocks.
func (c *clock) tie(to *clock, ahead int64) {
	own, ownOffset := c.root()
	if other, otherOffset := to.root(); own != other {
		own.parent, own.offset = other, otherOffset-ownOffset-ahead
	}
}

// A stretch is a series of consecutive periods that share one clock.
type stretch struct {
	clock
	periods  []period
	previous *stretch // previous is the preceding stretch of the same server.
}

func stretchesOf(servers []*server) (all []*stretch) {
	for _, s := range servers {
		var last *stretch
		for rest := s.periods; len(rest) > 0; {
			count := slices.IndexFunc(rest, func(p period) bool {
				return p.Run != rest[0].Run || p.From-rest[0].From > steady || distance(p.Zero, rest[0].Zero) >= jumpMin
			})
			if count < 0 {
				count = len(rest)
			}
			last, rest = &stretch{periods: rest[:count], previous: last}, rest[count:]
			all = append(all, last)
		}
	}
	return all
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

// align puts all periods on the cluster's common clock, by setting the zero of each period.
func align(servers []*server) {
	all := stretchesOf(servers)
	tieByHeartbeats(all)
	for _, s := range all {
		if s.previous != nil && s.previous.periods[0].Run == s.periods[0].Run {
			s.tie(&s.previous.clock, 0)
		}
	}
	for _, s := range all {
		if s.previous != nil {
			last, first := s.previous.periods[len(s.previous.periods)-1], s.periods[0]
			s.tie(&s.previous.clock, min(last.Zero-first.Zero, first.From-last.To))
		}
	}
	votes := map[*clock][]int64{} // Each recorded second casts one vote for the zero of its root clock.
	for _, s := range all {
		root, offset := s.root()
		for _, p := range s.periods {
			votes[root] = append(votes[root], slices.Repeat([]int64{p.Zero - offset}, 1+int(min(p.To-p.From, minute)/second))...)
		}
	}
	for _, zeros := range votes {
		slices.Sort(zeros)
	}
	for _, s := range all {
		root, offset := s.root()
		for i := range s.periods {
			s.periods[i].zero = votes[root][len(votes[root])/2] + offset
		}
	}
}

// tieByHeartbeats ties each server's clock to the clock of the term that it follows or leads. It begins with the
// longest contacts, since a short contact may have had only late heartbeats, and since a leader that was suspended
// believes for a moment that its term continues.
func tieByHeartbeats(all []*stretch) {
	type term struct {
		number uint64
		part   int64
	}
	type contact struct {
		*stretch
		term          term
		ahead, length int64
	}
	var contacts []contact
	for _, s := range all {
		for _, p := range s.periods {
			c := contact{stretch: s, length: p.To - p.From}
			if p.Leader != p.Server && p.Ahead == nil {
				continue
			} else if p.Leader != p.Server {
				c.ahead = *p.Ahead
			}
			c.term = term{p.Term, (p.From - c.ahead) / steady}
			if n := len(contacts) - 1; n >= 0 && contacts[n].stretch == s && contacts[n].term == c.term {
				c.ahead, c.length, contacts = min(c.ahead, contacts[n].ahead), c.length+contacts[n].length, contacts[:n]
			}
			contacts = append(contacts, c)
		}
	}
	slices.SortStableFunc(contacts, func(a, b contact) int { return cmp.Compare(b.length, a.length) })
	terms := map[term]*clock{}
	for _, c := range contacts {
		terms[c.term] = cmp.Or(terms[c.term], &clock{})
		c.tie(terms[c.term], c.ahead)
	}
}
