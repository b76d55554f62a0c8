package server

import (
	"testing"
	"testing/synctest"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// A bubble is one of package synctest, whose time passes only while all its goroutines wait. Other goroutines use it by
// functions that run in it; between them its time stands still.
type bubble struct {
	work  chan func()
	done  chan struct{}
	ended chan struct{}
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
