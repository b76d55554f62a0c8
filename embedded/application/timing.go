package application

import "github.com/driftless-raft/driftless/raft"

// Timing holds a cluster's timeouts. They must be equal on all boards, or two boards may
// drive the relays together, and lease reads may be stale: switch all boards off before you change them.
type Timing struct {
	// ElectionTimeout is at least three times Heartbeat.
	ElectionTimeout raft.Duration
	Heartbeat       raft.Duration
	// Hold is how long the relays stay driven after the leader has last checked its lease.
	Hold raft.Duration
	// LateRelease is how much later the relays may be released, because interrupts are
	// masked. A new leader waits for Hold and LateRelease before it drives them.
	LateRelease raft.Duration
}

// programsInStall is how many program operations count beside an erase. A snapshot of
// StateBytes and the start of a sector take about 55.
const programsInStall = 64

// TimingFor returns the timing for a flash with these maximum times, from its data sheet,
// to erase a sector and to program a page. A board does nothing else meanwhile.
//
// A stall is one erase and 64 programs. Boards fill their sectors at about the same time, so
// the followers' stall may follow the leader's. The election timeout is therefore 500 ms
// and two stalls, and Hold is 200 ms and two stalls.
func TimingFor(erase, program raft.Duration) Timing {
	stalls := 2 * (erase + programsInStall*program)
	return Timing{
		ElectionTimeout: 500*millisecond + stalls, Heartbeat: 100 * millisecond,
		Hold: 200*millisecond + stalls, LateRelease: max(erase, program),
	}
}
