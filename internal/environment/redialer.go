package environment

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

const (
	// attemptTimeout limits one attempt. It allows for a name lookup whose first two name servers are down.
	attemptTimeout = 15 * time.Second
	// handOverTimeout is how long a finished connection waits for a caller. No caller pauses that long between two
	// dials.
	handOverTimeout = 3 * time.Second
)

// A Redialer is for callers that give a dial little time, and then dial again. That suits a host which may be down, but
// would restart a slow name lookup for ever. So an attempt outlasts its caller, and serves a later one:
//
//	callers   |--- 2 s ---|  |--- 2 s ---|  |-- gets the connection
//	attempts  |------------ lookup of 5 s ----^
//	                         |---------------- cancelled
type Redialer struct {
	owner context.Context //nolint:containedctx // It ends the attempts that have outlasted their callers.
	dial  Dialer

	mutex     sync.Mutex
	byAddress map[string]*attempts
}

// attempts is the shared state of the connection attempts that are in progress for one address.
type attempts struct {
	context   context.Context //nolint:containedctx // It ends when one of them has served a caller.
	end       context.CancelFunc
	connected chan net.Conn
	count     int
	failure   error // failure is the error of the attempt that ended last, or nil.
}

// NewRedialer returns a Redialer whose attempts are cancelled when the context owner ends.
func NewRedialer(owner context.Context, dial Dialer) *Redialer {
	return &Redialer{owner: owner, dial: dial, byAddress: map[string]*attempts{}}
}

// Dial begins an attempt, and returns the connection of that attempt or of an earlier attempt, whichever comes first.
// Only one caller at a time may dial an address.
func (r *Redialer) Dial(ctx context.Context, address string) (net.Conn, error) {
	a, failed := r.join(address), make(chan error, 1)
	select {
	case connection := <-a.connected:
		a.end()
		r.leave(address, a, nil)
		return connection, nil
	default:
	}
	go func() { // The goroutine ends with the owner's context, at the latest.
		err := r.attempt(a, address)
		r.leave(address, a, err)
		if err != nil {
			failed <- err
		}
	}()
	select {
	case connection := <-a.connected:
		a.end()
		return connection, nil
	case err := <-failed:
		return nil, err
	case <-ctx.Done():
		return nil, r.lateError(address, a)
	}
}

// attempt connects, and offers the connection to the callers for a while.
func (r *Redialer) attempt(a *attempts, address string) error {
	ctx, cancel := context.WithTimeout(a.context, attemptTimeout)
	defer cancel()
	connection, err := r.dial(ctx, address)
	if err != nil {
		return err
	}
	select {
	case a.connected <- connection:
		return nil
	case <-a.context.Done():
	case <-time.After(handOverTimeout):
	}
	_ = connection.Close() // Nothing was written.
	return a.context.Err()
}

func (r *Redialer) join(address string) *attempts {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	a := r.byAddress[address]
	if a == nil || a.context.Err() != nil {
		a = &attempts{connected: make(chan net.Conn)}
		a.context, a.end = context.WithCancel(r.owner)
		r.byAddress[address] = a
	}
	a.count++
	return a
}

func (r *Redialer) leave(address string, a *attempts, failure error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	a.failure = failure
	a.count--
	if a.count > 0 {
		return
	}
	a.end()
	if r.byAddress[address] == a {
		delete(r.byAddress, address)
	}
}

// lateError returns the error for a caller whose context has ended. It prefers the error of an earlier attempt, which
// may give the cause, such as an unknown host name.
func (r *Redialer) lateError(address string, a *attempts) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if a.failure != nil {
		return a.failure
	}
	return fmt.Errorf("dial tcp %s: %w", address, os.ErrDeadlineExceeded)
}
