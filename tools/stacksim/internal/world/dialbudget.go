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

// These are the rate limits that docs/program/failover.md promises, for one Go client and one address.
var (
	// handshakeBudget limits the connections that the client opens and writes to. A client that opened a connection every two
	// seconds would exceed this limit after about 40 seconds.
	handshakeBudget = budget{burst: 10, interval: 4 * time.Second}
	// dialBudget limits all connection attempts, including the attempts that fail.
	dialBudget = budget{burst: 40, interval: 250 * time.Millisecond}
)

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
