package serial

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// busyGate returns a gate in which a call has just begun that takes a second.
func busyGate() *Gate {
	g := NewGate()
	go g.Do(func() { time.Sleep(time.Second) })
	synctest.Wait()
	return g
}

func TestARunningCallIsWaitedFor(t *testing.T) {
	for name, next := range map[string]func(*Gate){"Do": func(g *Gate) { g.Do(func() {}) }, "Close": (*Gate).Close} {
		virtualtime.Test(t, func(t *testing.T) {
			start := time.Now()
			next(busyGate())
			if got := time.Since(start); got != time.Second {
				t.Errorf("%s: got a wait of %v, want 1s", name, got)
			}
		})
	}
}

func TestCloseDropsACallThatWaits(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		g := busyGate()
		go g.Do(func() { t.Error("got a call after Close had begun, want none") })
		synctest.Wait()
		g.Close()
	})
}
