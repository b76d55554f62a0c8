//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/embedded/emulator"
)

// A faultInjector injects random faults while the clients work. Timing depends
// on the host, so a seed reproduces the choices but not the run.
type faultInjector struct {
	fleet         *fleet
	random        *rand.Rand
	networkFaults networkFaults

	wanted                        int // power cuts
	cuts, torn, wiped, partitions int
}

// run injects faults until all power cuts are done and the deadline has
// passed.
func (t *faultInjector) run(ctx context.Context, until time.Time, progress func(uint64)) error {
	for t.cuts < t.wanted || time.Now().Before(until) {
		t.disturbNetwork()
		if err := pause(ctx, t.upTo(2*electionTimeout)); err != nil {
			return err
		}
		if !t.fleet.durable {
			t.healPartition()
		}
		if t.cuts < t.wanted {
			if err := t.cutPowerOfSome(ctx, min(t.wanted-t.cuts, t.victimCount())); err != nil {
				return err
			}
		}
		progress(uint64(t.cuts))
	}
	t.fleet.cable.Set(emulator.NoFaults)
	t.fleet.events.printf("fault injection ends")
	return nil
}

func (t *faultInjector) upTo(d time.Duration) time.Duration {
	return time.Duration(t.random.Int64N(int64(d)))
}

// victimCount chooses how many boards lose power together: usually one,
// sometimes up to all. With logs in RAM it is always one, because more would
// lose acknowledged entries.
func (t *faultInjector) victimCount() int {
	if !t.fleet.durable || t.random.IntN(4) != 0 {
		return 1
	}
	return 1 + t.random.IntN(len(t.fleet.boards))
}

// cutPowerOfSome takes power away from some boards, and gives it back after a while.
func (t *faultInjector) cutPowerOfSome(ctx context.Context, count int) error {
	victims := make([]*board, count)
	for i, number := range t.random.Perm(len(t.fleet.boards))[:count] {
		victims[i] = t.fleet.boards[number]
	}
	if leader := t.fleet.elections.latest().leader; count == 1 && leader != 0 && t.random.IntN(3) == 0 {
		victims[0] = t.fleet.boards[leader-1]
	}
	for _, b := range victims {
		if err := t.cut(b); err != nil {
			return err
		}
	}
	if err := pause(ctx, t.upTo(2*electionTimeout)); err != nil {
		return err
	}
	if count == 1 && t.random.IntN(16) == 0 { // wiping two could lose acknowledged entries
		if err := t.wipe(victims[0]); err != nil {
			return err
		}
	}
	for _, b := range victims {
		if t.fleet.durable && t.cuts < t.wanted && t.random.IntN(4) == 0 {
			if err := t.cutDuringStartup(b); err != nil {
				return err
			}
		}
		if err := t.fleet.restart(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

// wipe erases the flash of a board without power.
func (t *faultInjector) wipe(b *board) error {
	t.wiped++
	t.fleet.events.printf("the flash of %v is erased", b)
	t.healPartition()
	return b.erase()
}

// cut takes a board's power away, in half of the cases while it programs its flash.
func (t *faultInjector) cut(b *board) error {
	t.cuts++
	if !t.fleet.durable || t.random.IntN(2) == 0 {
		return t.fleet.cut(b)
	}
	torn, err := t.fleet.cutWithin(b, b.line.Swap(nil).board, emulator.Programming, t.random.IntN(8))
	if torn {
		t.torn++
	}
	return err
}

// cutDuringStartup powers a board on and cuts the power during the sector
// erase that follows every start.
func (t *faultInjector) cutDuringStartup(b *board) error {
	powered, err := t.fleet.startEmulator(b)
	if err != nil {
		return err
	}
	go func() {
		for range powered.Lines() { // unread output would block the board
		}
	}()
	t.cuts++
	torn, err := t.fleet.cutWithin(b, powered, emulator.Erasing, 0)
	if torn {
		t.torn++
	}
	return err
}

// disturbNetwork picks new network faults, sometimes with a partition. The
// first call always partitions, so that every run has one.
func (t *faultInjector) disturbNetwork() {
	w := &t.networkFaults
	*w = networkFaults{
		random: rand.New(rand.NewPCG(t.random.Uint64(), 0)),
		lost:   t.random.IntN(10), duplicated: t.random.IntN(10), late: t.random.IntN(10),
		partitioned: func(int, int) bool { return false },
	}
	what := "no partition"
	if t.partitions == 0 || t.random.IntN(3) == 0 {
		t.partitions++
		what, w.partitioned = t.partition()
	}
	t.fleet.events.printf("frames: %d%% lost, %d%% duplicated, %d%% delayed; %s", w.lost, w.duplicated, w.late, what)
	t.fleet.cable.Set(w.policy())
}

// healPartition ends the partition but keeps the other network faults. A board
// that rejoins must reach its peers.
func (t *faultInjector) healPartition() {
	t.networkFaults.partitioned = func(int, int) bool { return false }
	t.fleet.cable.Set(t.networkFaults.policy())
}

// partition picks a one-way or two-way partition.
func (t *faultInjector) partition() (string, func(from, to int) bool) {
	chosen := 1 + t.random.Uint64N(1<<len(t.fleet.boards)-2) // neither none nor all
	alone := 1 + t.random.IntN(len(t.fleet.boards))
	if leader := t.fleet.elections.latest().leader; leader != 0 && t.random.IntN(2) == 0 {
		alone = leader
	}
	switch t.random.IntN(4) {
	case 0:
		return fmt.Sprintf("frames from board %d are dropped", alone), func(from, _ int) bool { return from == alone }
	case 1:
		return fmt.Sprintf("frames to board %d are dropped", alone), func(_, to int) bool { return to == alone }
	case 2:
		return fmt.Sprintf("board %d is isolated", alone), func(from, to int) bool { return from == alone || to == alone }
	}
	return "partitioned into two groups", func(from, to int) bool { return chosen>>(from-1)&1 != chosen>>(to-1)&1 }
}

// networkFaults holds a partition and the percentages of frames that are lost,
// duplicated and delayed.
type networkFaults struct {
	random                 *rand.Rand
	lost, duplicated, late int
	partitioned            func(from, to int) bool
}

// policy returns the function that applies these faults in the switch.
func (w networkFaults) policy() emulator.FaultPolicy {
	return func(from, to int) []time.Duration {
		if w.partitioned(from, to) || w.random.IntN(100) < w.lost {
			return nil
		}
		delay := time.Duration(0)
		if w.random.IntN(100) < w.late {
			delay = time.Duration(w.random.Int64N(int64(heartbeat)))
		}
		if w.random.IntN(100) < w.duplicated {
			return []time.Duration{delay, delay + time.Duration(w.random.Int64N(int64(heartbeat)))}
		}
		return []time.Duration{delay}
	}
}
