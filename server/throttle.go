package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/pace"
)

// A throttle keeps commands out of the log while the state machine or the links have enough to do. In the log a command
// must be carried out even if its caller has given up, so under overload nothing else would be. In the queue it can
// still be refused.
type throttle struct {
	*replica
	transport *transport
	leaders   *leaders

	machine pace.Rate // of applying
	queue   pace.Rate // of proposing, while commands are held back

	movedAt time.Time // when commands were last proposed while others were held back; zero: none is
	endedAt time.Time // of the last hold
	shedAt  time.Time
}

// minBacklog is how many entries may always be unapplied.
const minBacklog = 8

var errShed = &Error{Err: ErrBusy}

// A batchLimit is what the next batch may have. Its first command may have any length.
type batchLimit struct {
	entries, bytes int
	narrow         bool // the links set the pace, so waiting for a larger batch gains nothing
}

// limit returns what may be proposed now.
func (t *throttle) limit() batchLimit {
	limit := batchLimit{entries: raft.MaxBatch, bytes: t.config.messageBytes()}
	n := t.driver.Node()
	if !t.running || n.Role() != raft.Leader {
		return limit
	}
	backlog, allowed := int(n.Last()-t.state.Applied), 2*t.config.Heartbeat
	if t.machine.TimeFor(backlog+limit.entries) > allowed {
		allowed += 2 * t.commitTime() // or the machine would idle while the next entries are replicated
		limit.entries = max(minBacklog, t.machine.ItemsIn(allowed, backlog+limit.entries)) - backlog
	}
	t.fitToLinks(&limit)
	return limit
}

// commitTime returns about how long the fastest quorum takes to store an entry.
func (t *throttle) commitTime() time.Duration {
	n := t.driver.Node()
	members, _ := n.Configuration()
	fastest := raft.Duration(t.config.stallTimeout())
	for slowest := range members.Members {
		var within raft.MemberSet
		for slot := range members.Members {
			if n.Lag(slot) <= n.Lag(slowest) {
				within |= 1 << slot
			}
		}
		if members.Quorum(within) {
			fastest = min(fastest, n.Lag(slowest))
		}
	}
	return max(time.Duration(fastest), t.diskWatch.Slowness(t.now))
}

// fitToLinks lowers a limit if every quorum needs a link that is full. A long batch would only make all its commands
// wait for the last one.
func (t *throttle) fitToLinks(limit *batchLimit) {
	members, _ := t.driver.Node().Configuration()
	var full, waiting, heard raft.MemberSet
	bytes := 0
	for slot, member := range members.Members {
		if (members.Voters|members.Outgoing)>>slot&1 == 0 {
			continue
		}
		if link := t.transport.byPeer[member.ID]; link != nil {
			if path := link.Path(t.now); path.Full && path.Waiting {
				full, waiting = full|1<<slot, waiting|1<<slot
			} else if path.Full {
				full, bytes = full|1<<slot, max(bytes, path.PieceBytes)
			}
		}
	}
	if full == 0 {
		return
	}
	for slot, member := range members.Members {
		if member == t.driver.Node().Self() || t.leaders.hears(member.ID) {
			heard |= 1 << slot
		}
	}
	switch {
	case members.Quorum(heard &^ full):
	case members.Quorum(heard &^ waiting):
		limit.bytes, limit.narrow = min(limit.bytes, bytes), true
	default:
		limit.entries = 0
	}
}

func (t *throttle) holding() bool { return !t.movedAt.IsZero() }

// update takes in how many commands were just proposed, whether others were held back, and how many are left.
func (t *throttle) update(proposed int, held bool, left int) {
	if !held && !t.holding() {
		return
	}
	now := time.Now()
	switch {
	case !t.holding():
		if now.Sub(t.endedAt) > time.Second { // this hold may have another cause
			t.queue = pace.Rate{}
		}
		t.movedAt = now
	case proposed > 0:
		t.queue.Add(proposed, now.Sub(t.movedAt))
		t.movedAt = now
	}
	if left == 0 || proposed > 0 && !held {
		t.movedAt, t.endedAt = time.Time{}, now
	}
}

// sheds reports whether to refuse a command with some others ahead of it. Half of its time is left for the estimate to
// be wrong, and for its way through the log.
func (t *throttle) sheds(r *request, ahead int) bool {
	if !t.holding() || r.deadline.IsZero() || 2*t.queue.TimeFor(ahead) <= r.deadline.Sub(t.now) {
		return false
	}
	t.shedAt = t.now
	return true
}
