package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/pace"
)

// A throttle keeps commands out of the log while the state machine or the links to the peers can't keep up.
//
// Once a command is in the log, it must be replicated and applied even if its caller has given up. An overloaded leader
// that proposed everything would soon work only for callers that have left. A command that is still in the queue can be
// refused at no cost. So the throttle makes the backlog form in the queue:
//
//	callers --> sheds? --> queue --> limit --> log --> links --> state machine
//
// The two checks work as follows:
//
//   - limit holds commands back, so that the log has only about as many unapplied entries as the state machine can
//     apply in two heartbeats and two commits. If every quorum needs a link that is full, it shortens the batches,
//     or holds commands back while data is queued for that link.
//   - sheds refuses a command that would miss its deadline in the queue. That happens only during a hold, which is a
//     time in which commands are held back, and never to a command without a deadline.
type throttle struct {
	*replica
	transport *transport
	leaders   *leaders

	machine pace.Rate // This is how fast the state machine applies entries.
	queue   pace.Rate // This is how fast commands leave the queue during a hold.

	movedAt time.Time // This is when the hold began or commands last left the queue. It is zero outside a hold.
	endedAt time.Time // This is when the last hold ended.
	shedAt  time.Time // This is when a command was last refused.
}

// minBacklog is how many unapplied entries are allowed, however slow the state machine is.
const minBacklog = 8

var errShed = &Error{Err: ErrBusy}

// A batchLimit is the most entries and bytes that the next batch may have. The batch's first command is exempt from the
// limit on bytes.
type batchLimit struct {
	entries, bytes int
	narrow         bool // The links set the pace, so waiting for a larger batch gains nothing.
}

// limit returns the limit for the next batch. If its number of entries is not positive, nothing may be proposed now.
func (t *throttle) limit() batchLimit {
	limit := batchLimit{entries: raft.MaxBatch, bytes: t.config.messageBytes()}
	n := t.driver.Node()
	if !t.running || n.Role() != raft.Leader {
		return limit
	}
	backlog, allowed := int(n.Last()-t.state.Applied), 2*t.config.Heartbeat
	if t.machine.TimeFor(backlog+limit.entries) > allowed {
		allowed += 2 * t.commitTime() // Otherwise the state machine would idle while the next entries are replicated.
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

// fitToLinks lowers a limit if every quorum needs a link that is full, because a long batch would only make all its
// commands wait for the last one. It allows no entries at all if every quorum needs a link in which data is queued.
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

// holding reports whether commands are being held back.
func (t *throttle) holding() bool { return !t.movedAt.IsZero() }

// update begins or ends a hold, and measures how fast the queue moves. It is told how many commands were just proposed,
// whether others were held back, and how many are left in the queue.
func (t *throttle) update(proposed int, held bool, left int) {
	if !held && !t.holding() {
		return
	}
	now := time.Now()
	switch {
	case !t.holding():
		if now.Sub(t.endedAt) > time.Second { // This hold may have another cause, so the old rate is forgotten.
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

// sheds reports whether to refuse a command that has the given number of commands ahead of it in the queue. The
// expected wait may use half of the time until the command's deadline. The other half allows for a wrong estimate, and
// for replicating and applying the command.
func (t *throttle) sheds(r *request, ahead int) bool {
	if !t.holding() || r.deadline.IsZero() || 2*t.queue.TimeFor(ahead) <= r.deadline.Sub(t.now) {
		return false
	}
	t.shedAt = t.now
	return true
}
