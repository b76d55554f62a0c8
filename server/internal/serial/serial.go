// Package serial lets any goroutine call a function of the program, one call at a time, until the server ends.
package serial

import "sync/atomic"

// A Gate admits one call at a time.
type Gate struct {
	inside chan struct{} // holds an element during a call
	closed atomic.Bool
}

// NewGate returns an open gate.
func NewGate() *Gate { return &Gate{inside: make(chan struct{}, 1)} }

// Do waits for its turn and makes a call, unless the gate is closed by then.
func (g *Gate) Do(call func()) {
	g.inside <- struct{}{}
	defer func() { <-g.inside }()
	if !g.closed.Load() {
		call()
	}
}

// Close returns when no call runs, and none can begin.
func (g *Gate) Close() {
	g.closed.Store(true)
	g.Do(nil)
}
