package peers

import (
	"testing"
	"time"
)

func TestAWindowGrowsMoreCarefullyOnALongPath(t *testing.T) {
	for roundTrip, want := range map[time.Duration]int{
		time.Millisecond: 64 << 10, 150 * time.Millisecond: 64 << 10, 300 * time.Millisecond: 48 << 10,
	} {
		w, now := newWindow(&Config{ElectionTimeout: 500 * time.Millisecond, Heartbeat: 100 * time.Millisecond}), time.Now()
		w.add(32 << 10)
		w.ask(now)
		if w.receive(now.Add(roundTrip)); w.size != want {
			t.Errorf("after a round trip of %v: got %d bytes, want %d", roundTrip, w.size, want)
		}
	}
}

func TestAnotherConnectionGetsOnePieceOfAFullWindow(t *testing.T) {
	w := newWindow(&Config{})
	w.underWay = w.size
	first := w.isOpenBeside()
	w.addBeside(100)
	if second := w.isOpenBeside(); !first || second {
		t.Errorf("got room for a first piece: %t, and for a second: %t; want it only for the first", first, second)
	}
}

func TestLateReceiptsThatArriveTogetherDoNotWidenTheWindow(t *testing.T) {
	const piece = 8 << 10
	w, now := newWindow(&Config{}), time.Now()
	w.roundTrip = time.Millisecond
	w.add(16 * piece)
	w.ask(now)
	now = now.Add(time.Second)
	w.receive(now)
	w.add(piece)
	w.ask(now)
	if w.receive(now.Add(w.roundTrip)); w.size != firstWindowBytes/2 {
		t.Errorf("got %d bytes, want %d", w.size, firstWindowBytes/2)
	}
}
