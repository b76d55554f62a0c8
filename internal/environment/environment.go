// Package environment is the one way by which servers, clients and operators' procedures reach files, the network and a
// server's clock. A simulator replaces them, and so runs the code that ships.
//
//	env := environment.Environment{FileSystem: files, Dialer: dial, Listener: listen, Clock: clock}
//	environment.Set(&serviceConfig.Server, env)
//	environment.Set(&clientConfig, env)
//	data, err := serviceConfig.ReadForRecovery(0)
//
// Invariants:
//
//   - The zero Environment is the operating system.
//   - No other package of the data path opens a file or a socket by itself. internal/harness/checks/laws checks that.
//   - No public package exports a name for it, so it may change in any release.
//
// Timeouts and pauses use package time, which package synctest replaces for all processes alike. Elections, leases and
// the age of a stale read go by the server's own [Clock].
package environment

import (
	"context"
	"net"
	"time"
)

// A Dialer connects to a host and a port.
type Dialer = func(ctx context.Context, address string) (net.Conn, error)

// An Environment is what one process reaches outside of itself. A part that is zero is the operating system's. The
// fields are for the code that makes an environment, and the methods for the code that runs in it.
type Environment struct {
	FileSystem FileSystem
	Dialer     Dialer
	Listener   func(address string) (net.Listener, error)
	Clock      Clock
	// MemoryBytes is the memory from which a service derives its limits on requests and connections.
	MemoryBytes int64
}

// Files returns the file system.
func (e Environment) Files() FileSystem {
	if e.FileSystem != nil {
		return e.FileSystem
	}
	return SystemFiles{}
}

// TimeOfDay returns the date and time by the machine's own clock, which may be wrong.
func (e Environment) TimeOfDay() time.Time {
	if e.Clock != nil {
		return time.Now().Add(e.Clock.Lag())
	}
	return time.Now()
}

// Listen listens at a host and a port.
func (e Environment) Listen(address string) (net.Listener, error) {
	if e.Listener != nil {
		return e.Listener(address)
	}
	return net.Listen("tcp", address)
}

// Exposed returns the address of a port if other machines can reach it, and otherwise "". Such a port needs TLS. The
// listener counts in place of the address, unless it is nil. No machine can reach a simulated network.
func (e Environment) Exposed(address string, listener net.Listener) string {
	network := "tcp"
	if listener != nil {
		network, address = listener.Addr().Network(), listener.Addr().String()
	}
	host, _, err := net.SplitHostPort(address)
	if e.Listener != nil || network != "tcp" || err != nil || host == "localhost" || net.ParseIP(host).IsLoopback() {
		return ""
	}
	return address
}

// Dial connects to a host and a port.
func (e Environment) Dial(ctx context.Context, address string) (net.Conn, error) {
	return e.dial(ctx, &net.Dialer{}, address)
}

// MaxPeerSilence is for how long a peer's system may acknowledge nothing. A host without power does not close its
// connections, and without this limit the system would go on sending to its old address for a quarter of an hour.
const MaxPeerSilence = 2 * time.Second

// DialPeer is Dial for a link between servers, which the operating system ends after [MaxPeerSilence].
func (e Environment) DialPeer(ctx context.Context, address string) (net.Conn, error) {
	probes := net.KeepAliveConfig{Enable: true, Idle: MaxPeerSilence / 2, Interval: MaxPeerSilence / 2, Count: 2}
	return e.dial(ctx, &net.Dialer{KeepAliveConfig: probes, Control: setUserTimeout}, address)
}

func (e Environment) dial(ctx context.Context, system *net.Dialer, address string) (net.Conn, error) {
	if e.Dialer != nil {
		return e.Dialer(ctx, address)
	}
	return system.DialContext(ctx, "tcp", address)
}
