package lockstep

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
)

const (
	millisecond = 1_000_000

	// ElectionTimeout is what servers must be set to.
	ElectionTimeout = unit * raft.Duration(contract.ElectionTimeout)

	unit       = 10 * millisecond // a contract.Span
	transitMin = millisecond / 2
	transitMax = 5 * millisecond
)

// A network carries frames and injects a scenario's faults.
type network struct {
	random *rand.Rand
	frames []frame // in flight, in order of arrival
	sent   uint64
	cut    map[[2]int]bool
	faults contract.Disturbance
}

// A frame is an encoded message in flight.
type frame struct {
	at       raft.Instant
	number   uint64 // of frames at the same instant, the one sent first arrives first
	from, to int
	bytes    []byte
}

func (n *network) send(now raft.Instant, from, to int, bytes []byte) {
	if n.cut[[2]int{from, to}] || n.random.IntN(100) < n.faults.LossPercent {
		return
	}
	copies := 1
	if n.random.IntN(100) < n.faults.DuplicationPercent {
		copies = 2
	}
	for range copies {
		n.sent++
		delay := transitMin + n.random.Uint64N(transitMax-transitMin+uint64(n.faults.DelayMax)*unit)
		f := frame{at: now + raft.Instant(delay), number: n.sent, from: from, to: to, bytes: slices.Clone(bytes)}
		at, _ := slices.BinarySearchFunc(n.frames, f, func(x, y frame) int {
			return cmp.Or(cmp.Compare(x.at, y.at), cmp.Compare(x.number, y.number))
		})
		n.frames = slices.Insert(n.frames, at, f)
	}
}

// cutLink cuts a link and drops the frames in flight on it.
func (n *network) cutLink(from, to int) {
	n.cut[[2]int{from, to}] = true
	n.frames = slices.DeleteFunc(n.frames, func(f frame) bool { return f.from == from && f.to == to })
}
