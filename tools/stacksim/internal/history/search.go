package history

import (
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// searchOrder has package linearizability search for an order of the operations on a key. That also covers the answers
// without a revision of their own: failed conditions, and keys that were not found.
func (c *checker) searchOrder(key string) *result.Violation {
	specification := linearizability.Key
	if value, is := c.inherited[key]; is {
		restore := linearizability.KeyInput{Kind: linearizability.Put, Value: value}
		specification.Initial = specification.Effect(specification.Initial, restore)
	}
	operations := c.unknownWrites(key)
	for _, o := range c.answered {
		if o.Key == key && o.Staleness == 0 {
			operations = append(operations, linearizability.KeyOperation{
				Invoked: o.invoked.order, Returned: o.returned.order, Input: o.Input, Output: o.Output,
			})
		}
	}
	switch report := linearizability.Check(&specification, operations); report.Verdict {
	case linearizability.Violated:
		return result.Violated(result.Linearizable, c.highest().at, "at key %s, %s", key, report.Sentence)
	case linearizability.Undecided:
		c.events["searches for an order given up"]++
	case linearizability.Linearizable:
		c.events["searches for an order completed"]++
	}
	return nil
}

// unknownWrites returns the writes of a key whose callers gave up. Each may double the search, so those that were seen
// get their outcome, and those for which no revision is left are omitted.
func (c *checker) unknownWrites(key string) (writes []linearizability.KeyOperation) {
	highest := c.highest().Revision
	// Deletions are alike, so the earliest can stand for any. One may have come after the highest known revision.
	deletions := c.unacknowledgedDeletions(key) + c.unseen(0, highest) + 1
	for _, o := range c.unknown {
		write := linearizability.KeyOperation{
			Invoked: o.invoked.order, Returned: linearizability.Open, Input: o.Input, Unknown: true,
		}
		switch seen, was := c.byValue[o.Input.Value]; {
		case o.Key != key:
			continue
		case o.Input.Kind == linearizability.Delete:
			if deletions--; deletions < 0 {
				continue
			}
		case was && seen.Revision > c.restored():
			write.Unknown, write.Returned, write.Output.Revision = false, seen.order, seen.Revision
		case c.unseen(c.floor(o, 0).Revision, highest) == 0:
			continue
		}
		writes = append(writes, write)
	}
	return writes
}
