package world

import (
	"fmt"
	"time"
)

// A budget is a rate limit: any period may contain burst events, plus one event for each interval in the period.
type budget struct {
	burst    int
	interval time.Duration
}

// These are the rate limits in docs/program/failover.md, for one client and one address. The client has at most three connections
// to an address: the connection in use, and two spare connections.
var (
	// handshakeBudget limits the connections that a server accepts. The worst case is frozen servers behind a load balancer: the
	// client opens six spare connections within about 20 seconds, and redials silent connections after 2, 4, 8 and 16 seconds. That
	// rate peaks just below the budget, and then falls to less than one handshake in four seconds. A client that dialled every two
	// seconds would exceed the budget within 40 seconds.
	handshakeBudget = budget{burst: 10, interval: 4 * time.Second}
	// dialBudget also counts the dials that fail. The connection in use is redialled quickly about ten times, and each spare
	// connection three times, until their backoff has grown to about a second.
	dialBudget = budget{burst: 40, interval: 250 * time.Millisecond}
)

func (b budget) String() string {
	return fmt.Sprintf("%d, and one more for each %v", b.burst, b.interval)
}

// A tokenBucket enforces a budget. The zero value is a full bucket.
type tokenBucket struct {
	fullAt time.Duration
	free   int // free counts the future events that are exempt from the budget.
}

// spend counts an event, and reports whether the budget allows it.
func (t *tokenBucket) spend(now time.Duration, b budget) bool {
	if t.free > 0 {
		t.free--
		return true
	}
	t.fullAt = max(t.fullAt, now) + b.interval
	return t.fullAt-now <= time.Duration(b.burst)*b.interval
}

// grant exempts one future event from the budget. Adding a token instead would have no effect on a full bucket.
func (t *tokenBucket) grant() { t.free++ }
