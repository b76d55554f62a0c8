package budget

import (
	"runtime/debug"
	"sync/atomic"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
)

const (
	// requestsShare is the part of the memory that requests may take: one in so many bytes.
	requestsShare = 8
	// copies is how often a request's bytes are in memory at once: decoded, as a command, and on their way to the log.
	copies = 3
	// partBytes is about what a request, or a message nested in it, takes apart from its bytes.
	partBytes = 256
	// headroom is how many times its own cost must be free for a request to be admitted.
	headroom = 4
)

// ErrExhausted is the error of a request that does not fit into the budget.
var ErrExhausted = apierror.New(protocol.Busy, "nothing was done: the requests in progress take all the memory that "+
	"this server has for them, so retry, or send fewer large requests at once")

// AvailableMemory returns the least of the computer's memory, the limit of the process's control group, and GOMEMLIMIT.
func AvailableMemory() int64 {
	// A negative argument only reads the limit, which is GOMEMLIMIT or else math.MaxInt64.
	return int64(leastMemory(uint64(debug.SetMemoryLimit(-1)), memlimit.FromCgroup, memlimit.FromSystem))
}

// leastMemory returns the smallest of memory and the limits that the providers report. It ignores providers that fail
// or know no limit.
func leastMemory(memory uint64, providers ...memlimit.Provider) uint64 {
	for _, provider := range providers {
		if limit, err := provider(); err == nil && limit > 0 {
			memory = min(memory, limit)
		}
	}
	return memory
}

// Cost returns the memory that a request takes, given its length and the number of messages that are nested in it.
func Cost(length, parts int) int64 { return copies*int64(length) + partBytes*int64(parts) }

// Fits reports whether a request may take more bytes of a limit, of which some are used. It may take only a fraction of
// what is free. So a burst of requests stops short of the limit by some times their size, and any smaller request still
// fits, without a threshold between small and large.
func Fits(more, used, limit int64) bool { return headroom*more <= limit-used }

// A Budget counts the memory that the requests in progress take at one server. It is safe for concurrent use.
type Budget struct {
	limit int64
	used  atomic.Int64
	// causes is told of each result that does not fit.
	causes failures.Causes
}

// New returns the budget of a server with the given memory. However small that is, the budget admits a request of the
// greatest length, because a client would otherwise retry that request in vain.
func New(memory int64, lengthMax int, causes failures.Causes) *Budget {
	return &Budget{limit: max(memory/requestsShare, headroom*Cost(lengthMax, partsMax)), causes: causes}
}

// Limit returns the size of the budget in bytes.
func (b *Budget) Limit() int64 { return b.limit }

// Used returns the sum of the charges in bytes.
func (b *Budget) Used() int64 { return b.used.Load() }

// Charge reports whether a cost [Fits], and then counts it until it is passed to [Budget.Release].
func (b *Budget) Charge(cost int64) bool {
	for {
		used := b.used.Load()
		if !Fits(cost, used, b.limit) {
			return false
		}
		if b.used.CompareAndSwap(used, used+cost) {
			return true
		}
	}
}

// Release gives back all or a part of a charge.
func (b *Budget) Release(cost int64) {
	left := b.used.Add(-cost)
	if probe.Enabled {
		probe.Invariant(left >= 0, "a charge is released only once")
	}
}
