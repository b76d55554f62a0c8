// Package serial lets any goroutine call a function of the application, one call at a time, until the server ends.
// After that the application may close what the function uses, so late calls are skipped.
package serial

import "sync/atomic"

// A Gate admits one call at a time, until it is closed. It is safe for concurrent use. Create it with [NewGate].
type Gate struct {
	inside chan struct{} // The channel holds an element during a call.
	closed atomic.Bool
}

// NewGate returns an open gate.
func NewGate() *Gate { return &Gate{inside: make(chan struct{}, 1)} }

// Do waits until no other call runs, and then runs call. If the gate is closed by then, Do returns without running it.
func (g *Gate) Do(call func()) {
	g.inside <- struct{}{}
	defer func() { <-g.inside }()
	if !g.closed.Load() {
		call()
	}
}

// Close closes the gate, and waits for any running call. Once Close has returned, no call runs and none can begin.
func (g *Gate) Close() {
	g.closed.Store(true)
	g.Do(nil)
}
