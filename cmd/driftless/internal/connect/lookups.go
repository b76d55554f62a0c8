package connect

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"
)

const (
	// A dial that takes longer than slowDial is assumed to have had a slow name lookup.
	slowDial = time.Second
	// lookupMemory is how long a slow lookup is cached. It is long enough for the start of a command, and too short to
	// keep the command from reaching a server that has moved.
	lookupMemory = 10 * time.Second
)

// slowLookups caches the resolved addresses of recent slow name lookups. A command checks that a server listens, and
// then connects with one or more clients. Without the cache, it could spend its whole timeout on repeating the same
// lookups.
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
