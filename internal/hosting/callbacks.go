package hosting

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync"
)

// Callbacks knows the goroutines that run an application's code while Close has to wait for them. A call of Close from
// such a goroutine would wait for itself. The zero value is ready.
//
// A timeout can't tell that call from one that waits for a slow Apply, and Close must not give up then, because its
// caller goes on to close the database. Nor do the functions on the stack tell, because one server's Apply may close
// another server. Only the identity of the goroutine does.
type Callbacks struct{ goroutines sync.Map }

// Enter counts the calling goroutine as a callback until leave is called. It takes tens of microseconds.
func (c *Callbacks) Enter() (leave func()) {
	id := goroutineID()
	c.goroutines.Store(id, nil)
	return func() { c.goroutines.Delete(id) }
}

// HasCaller reports whether the calling goroutine is between [Callbacks.Enter] and its call of leave.
func (c *Callbacks) HasCaller() bool {
	_, has := c.goroutines.Load(goroutineID())
	return has
}

// goroutineID returns the number in "goroutine 7 [running]:", which is the only identity that the runtime reveals.
func goroutineID() string {
	var head [32]byte
	length := runtime.Stack(head[:], false)
	id, _, _ := strings.Cut(strings.TrimPrefix(string(head[:length]), "goroutine "), " ")
	return id
}

var errClosingLater = errors.New("the server is closing, but can't end before the callback that has called Close " +
	"returns: call Close again from another goroutine to wait for the end")

// CloseInBackground makes a call of Close on behalf of a callback, and returns the error for that callback. The
// goroutine ends with the server. It keeps the context's deadline but not a later cancellation, since the callback's
// deferred cancel would cut the transfer of leadership short.
func CloseInBackground(ctx context.Context, closeServer func(context.Context) error) error {
	deadline, hasDeadline := ctx.Deadline()
	if ctx.Err() == nil {
		ctx = context.WithoutCancel(ctx)
	}
	cancel := func() {}
	if hasDeadline {
		ctx, cancel = context.WithDeadline(ctx, deadline)
	}
	go func() {
		defer cancel()
		_ = closeServer(ctx) // Wait and any later call of Close return the same error.
	}()
	return errClosingLater
}
