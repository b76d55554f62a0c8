package connect

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"
)

const (
	// slowDial is longer than a dial takes unless its name lookup is slow.
	slowDial = time.Second
	// lookupMemory covers the start of a command, and is too short to keep one from a server that has moved.
	lookupMemory = 10 * time.Second
)

// slowLookups holds where addresses have led a moment ago, if finding that out was slow. A command checks that a server
// listens, and then connects with one or more clients. It would otherwise spend its whole timeout on the same lookups.
var slowLookups sync.Map

// dial is the dialer of all commands.
func dial(ctx context.Context, address string) (net.Conn, error) {
	if resolved, isKnown := slowLookups.Load(address); isKnown {
		return new(net.Dialer).DialContext(ctx, "tcp", fmt.Sprint(resolved))
	}
	begun := time.Now()
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil && time.Since(begun) > slowDial {
		slowLookups.Store(address, connection.RemoteAddr())
		time.AfterFunc(lookupMemory, func() { slowLookups.Delete(address) })
	}
	return connection, err
}
