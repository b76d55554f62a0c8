package world

import (
	"fmt"
	"time"
)

// A budget allows some events in any period, and one more for each interval that the period lasts.
type budget struct {
	burst    int
	interval time.Duration
}

// These are the budgets of docs/program/failover.md, for one client at one address. The client has at most three
// connections there: the one that it uses, and two spare ones.
var (
	// handshakeBudget is for the connections that a server accepts. Frozen servers behind a balancer cost the most: six
	// spare connections follow within about 20 seconds, and silent connections are dialled again after 2, 4, 8 and 16
	// seconds. That peaks just below the budget, and then falls to less than one handshake in four seconds. A client that
	// dialled every two seconds would exceed the budget within 40 seconds.
	handshakeBudget = budget{burst: 10, interval: 4 * time.Second}
	// dialBudget also counts the dials that fail. The present connection has about ten quick redials, and each spare
	// connection three, until their backoff has grown to about a second.
	dialBudget = budget{burst: 40, interval: 250 * time.Millisecond}
)

func (b budget) String() string {
	return fmt.Sprintf("%d, and one more for each %v", b.burst, b.interval)
}

// An allowance is a token bucket for a budget. The zero value is full.
type allowance struct {
	fullAt time.Duration
	free   int // the events that were granted beyond the budget, and have not happened yet
}

// spend counts an event, and reports whether the budget allows it.
func (a *allowance) spend(now time.Duration, b budget) bool {
	if a.free > 0 {
		a.free--
		return true
	}
	a.fullAt = max(a.fullAt, now) + b.interval
	return a.fullAt-now <= time.Duration(b.burst)*b.interval
}

// grant makes the next event free. A token would be lost if the bucket is full.
func (a *allowance) grant() { a.free++ }
