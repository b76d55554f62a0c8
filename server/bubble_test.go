package server

import (
	"testing"
	"testing/synctest"

	"github.com/driftless-raft/driftless/internal/virtualtime"
)

// A bubble is one of package synctest, whose time passes only while all its goroutines wait. Other goroutines use it by
// functions that run in it; between them its time stands still.
type bubble struct {
	work  chan func()
	done  chan struct{}
	ended chan struct{}
}

// skipUnderRaceDetector skips a test that uses a bubble if the race detector is on, which sometimes crashes there
// (go.dev/issue/78156). Tests in real time run the same code under the detector.
func skipUnderRaceDetector(t *testing.T) {
	t.Helper()
	if racing {
		t.Skip("the race detector and virtual time don't go together: go.dev/issue/78156")
	}
}

func newBubble(t *testing.T) *bubble {
	b := &bubble{work: make(chan func()), done: make(chan struct{}), ended: make(chan struct{})}
	go func() {
		defer close(b.ended)
		virtualtime.Test(t, func(*testing.T) {
			for do := range b.work {
				do()
				synctest.Wait()
				b.done <- struct{}{}
			}
		})
	}()
	return b
}

// do runs a function in the bubble.
func (b *bubble) do(work func()) {
	b.work <- work
	<-b.done
}

// close ends the bubble. All its other goroutines must have ended.
func (b *bubble) close() {
	close(b.work)
	<-b.ended
}

// runInVirtualTime runs a test in a bubble of its own.
func runInVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	skipUnderRaceDetector(t)
	virtualtime.Test(t, test)
}
