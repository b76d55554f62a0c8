package world

import (
	"fmt"
	"time"
)

// A budget is a rate limit on dials or handshakes: in a period of length t, at most burst + t/interval of them are allowed.
type budget struct {
	burst    int
	interval time.Duration
}

// These are the rate limits that client/FAILOVER.md promises, for one Go client and one address. The client keeps at
// most three connections to an address: the connection in use, and two spare connections.
var (
	// handshakeBudget limits the connections that the client opens and writes to. The worst case is frozen servers behind a
	// load balancer: the client then opens six spare connections within about 20 seconds, and redials silent connections after 2,
	// 4, 8 and 16 seconds, which stays just below this limit. A client that opened a connection every two seconds would exceed
	// the limit after about 40 seconds.
	handshakeBudget = budget{burst: 10, interval: 4 * time.Second}
	// dialBudget limits all connection attempts, including the attempts that fail. The burst covers the quick redials
	// before the backoff has grown to about a second: about ten for the connection in use, and three for each spare connection.
	dialBudget = budget{burst: 40, interval: 250 * time.Millisecond}
)

// quickRedials is how many dials the manual allows to replace a connection that has worked, since the backoff then begins anew.
// A budget that also limited these dials was tried, and cost locks behind a load balancer that kept restarting.
const quickRedials = 10

func (b budget) String() string {
	return fmt.Sprintf("%d, and one more for each %v", b.burst, b.interval)
}

// A tokenBucket enforces a budget. The zero value is a full bucket.
type tokenBucket struct {
	fullAt time.Duration
	free   int // free is the number of future calls of spend that take no token.
}

// spend takes a token for one dial or handshake, and reports whether the budget allowed it.
func (t *tokenBucket) spend(now time.Duration, b budget) bool {
	if t.free > 0 {
		t.free--
		return true
	}
	t.fullAt = max(t.fullAt, now) + b.interval
	return t.fullAt-now <= time.Duration(b.burst)*b.interval
}

// grant makes one future call of spend free of charge. Adding a token instead would have no effect on a full bucket.
func (t *tokenBucket) grant() { t.free++ }
