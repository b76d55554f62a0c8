package application

import "github.com/driftless-raft/driftless/raft"

// Timing holds a cluster's timeouts. They must be equal on all boards, or two boards may
// drive the relays together, and lease reads may be stale: switch all boards off before you change them.
type Timing struct {
	// ElectionTimeout is the minimum time for which a follower waits for a silent leader before it starts an election.
	// It must be at least three times Heartbeat.
	ElectionTimeout raft.Duration
	// Heartbeat is the interval between the leader's heartbeats.
	Heartbeat raft.Duration
	// Hold is how long the relays stay driven after the leader has last checked its lease.
	Hold raft.Duration
	// LateRelease is the longest delay with which the relays may be released after Hold, for example because interrupts
	// are masked. A new leader waits for Hold plus LateRelease before it drives the relays.
	LateRelease raft.Duration
}

// programsInStall is the number of flash program operations that a stall includes in addition to one erase. Writing a
// snapshot of StateBytes and starting a sector take about 55.
const programsInStall = 64

// TimingFor returns the timeouts for a board whose flash takes at most erase to erase a sector, and at most program to
// program a page. Take both times from the data sheet. They matter because a board does nothing else while its flash is
// busy.
//
// TimingFor allows for a stall of one erase and 64 page programs. Boards fill their sectors at about the same time, so
// the followers may stall right after the leader. The election timeout is therefore 500 ms plus two stalls, and Hold is
// 200 ms plus two stalls. Heartbeat is 100 ms, and LateRelease is the longer of the two arguments.
func TimingFor(erase, program raft.Duration) Timing {
	stalls := 2 * (erase + programsInStall*program)
	return Timing{
		ElectionTimeout: 500*millisecond + stalls, Heartbeat: 100 * millisecond,
		Hold: 200*millisecond + stalls, LateRelease: max(erase, program),
	}
}
