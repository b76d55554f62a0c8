package port

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/hosting"
)

// A PathFinder returns the network path to the member with a given client address, or nil if this server has no link to
// such a member.
type PathFinder func(ctx context.Context, address string) hosting.Path

// A pacedConnection carries gRPC, at the accepting end or at the dialling end.
//
// Forwarded requests share the network between two members with Raft's messages. On a slow network, heartbeats would
// wait behind a long request or response, and the delay would cause an election. So if a member is at the other end,
// the connection writes through that member's [hosting.Path], which sends no more at a time than the network can carry.
// The dialling end knows the member from the start. The accepting end learns it from the [SenderAddress] of a request.
// Writes to ordinary clients, or to a member to which this server has no link, are not paced.
//
// The connection sees all reads and writes, so it also keeps the counters by which silence is detected and pings are
// sent.
type pacedConnection struct {
	net.Conn
	open   context.Context //nolint:containedctx // Write takes none, and Close must end its wait.
	cancel context.CancelCauseFunc
	// member is the client address of the other end, or nil if that end is not known to be a member.
	member atomic.Pointer[string]
	// reads counts the calls of Read that have returned.
	reads atomic.Uint64
	// unanswered is how many bytes were written since Read last returned.
	unanswered atomic.Int64
	// isPinged is set if a ping was begun since Read last returned.
	isPinged atomic.Bool

	// isKeptAlive is set once [KeepAlive] has started its goroutine.
	isKeptAlive atomic.Bool

	// isAccepted is set at the accepting end.
	isAccepted bool
	// unacknowledged counts the bytes that were read since gRPC last wrote.
	unacknowledged atomic.Int64
	// acknowledgedAt is when acknowledge last sent a ping. Only the goroutine that reads may use it.
	acknowledgedAt time.Time

	// writing holds an element during a write, and guards the fields below. It is not a mutex, because a write may
	// block for a long time, and virtual time stands still while a goroutine waits for a mutex.
	writing chan struct{}
	// sent is meaningful only at the accepting end, because a client begins with a preface that is not a frame.
	sent frames
	find PathFinder
	path hosting.Path
}

func newPacedConnection(plain net.Conn, find PathFinder) *pacedConnection {
	c := &pacedConnection{Conn: plain, find: find, writing: make(chan struct{}, 1)}
	c.open, c.cancel = context.WithCancelCause(context.Background())
	return c
}

func (c *pacedConnection) Read(into []byte) (int, error) {
	defer c.reads.Add(1)
	defer c.unanswered.Store(0)
	defer c.isPinged.Store(false)
	count, err := c.Conn.Read(into)
	if c.isAccepted {
		c.acknowledge(count)
	}
	return count, err
}

func (c *pacedConnection) Write(data []byte) (int, error) {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	c.sent.advance(data)
	c.unacknowledged.Store(0)
	return c.write(data)
}

// write sends data, paced if the path to the other end is known. The caller must have put an element into writing.
func (c *pacedConnection) write(data []byte) (int, error) {
	c.unanswered.Add(int64(len(data)))
	if member := c.member.Load(); member != nil && c.path == nil {
		c.path = c.find(c.open, *member)
	}
	if c.path == nil {
		return c.Conn.Write(data)
	}
	return c.path.WriteBeside(c.open, c.Conn, data)
}

// Close closes the connection, and also ends a Write that is waiting for the path.
func (c *pacedConnection) Close() error {
	c.cancel(net.ErrClosed)
	return c.Conn.Close()
}

// closeWhenSilent closes a dialled connection that a firewall or a partition has left dead, so that the next request
// dials again. A living member is never silent for long, because it pings an idle connection. A proxy may not pass
// the pings on, so the member is probed shortly before the limit. The limit grows with the bytes that may still be on
// their way.
func (c *pacedConnection) closeWhenSilent(probe func(ctx context.Context, address string)) {
	for silent := range c.silentSeconds(c.open) {
		switch {
		case silent >= silentSecondsMax+int(clientconn.SendingTime(c.unanswered.Load())/time.Second):
			// gRPC then fails the calls on this connection.
			_ = c.Close()
		case silent == silentSecondsMax-1:
			// The probe ends with the connection, at the latest.
			go probe(c.open, *c.member.Load())
		}
	}
}

// A pacedAddress is a local address that points to its connection. It lets a handler find the connection of a request,
// although gRPC shows handlers only the addresses.
type pacedAddress struct {
	net.Addr
	connection *pacedConnection
}

// LocalAddr returns a [pacedAddress].
func (c *pacedConnection) LocalAddr() net.Addr { return pacedAddress{c.Conn.LocalAddr(), c} }

// pacedCredentials turn each connection into a [pacedConnection].
type pacedCredentials struct {
	credentials.TransportCredentials
	find PathFinder
	// dialled is the member's client address. It is empty at the accepting end.
	dialled string
	probe   func(ctx context.Context, address string)
}

// ToMember wraps the credentials for dialling the member at a client address, so that each connection is paced, and is
// closed if it stays silent for about three seconds. Shortly before that, probe is called in a new goroutine, and
// should send a request that makes the member respond.
func ToMember(
	security credentials.TransportCredentials, address string, find PathFinder, probe func(context.Context, string),
) credentials.TransportCredentials {
	return pacedCredentials{security, find, address, probe}
}

// ClientHandshake implements [credentials.TransportCredentials].
func (p pacedCredentials) ClientHandshake(
	ctx context.Context, authority string, plain net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	secured, info, err := p.TransportCredentials.ClientHandshake(ctx, authority, plain)
	if err != nil {
		return nil, nil, err
	}
	paced := newPacedConnection(secured, p.find)
	paced.member.Store(&p.dialled)
	// The goroutine ends with the connection.
	go paced.closeWhenSilent(p.probe)
	return paced, info, nil
}

// ServerHandshake implements [credentials.TransportCredentials].
func (p pacedCredentials) ServerHandshake(plain net.Conn) (net.Conn, credentials.AuthInfo, error) {
	secured, info, err := p.TransportCredentials.ServerHandshake(plain)
	if err != nil {
		return nil, nil, err
	}
	paced := newPacedConnection(secured, p.find)
	paced.isAccepted = true
	return paced, info, nil
}

// Clone implements [credentials.TransportCredentials].
func (p pacedCredentials) Clone() credentials.TransportCredentials { return p }

// fromMetadata is the metadata key for the client address of the member that sends a request. The value is not
// verified, and grants no permission.
const fromMetadata = "driftless-from-bin"

// A SenderAddress is this server's client address, as per-call credentials. It is added to each request to another
// member, so that the receiver can pace its responses.
type SenderAddress string

// GetRequestMetadata implements [credentials.PerRPCCredentials].
func (s SenderAddress) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{fromMetadata: string(s)}, nil
}

// RequireTransportSecurity implements [credentials.PerRPCCredentials].
func (SenderAddress) RequireTransportSecurity() bool { return false }

// paceAnswers turns on pacing for the connection of a request, if a member has sent the request.
func paceAnswers(ctx context.Context) {
	from := metadata.ValueFromIncomingContext(ctx, fromMetadata)
	if connection := connectionOf(ctx); connection != nil && len(from) > 0 && connection.member.Swap(&from[0]) == nil {
		KeepAlive(ctx) // The member would close a connection that stays silent.
	}
}

// connectionOf returns the connection on which a gRPC request has arrived, or nil for any other request.
func connectionOf(ctx context.Context) *pacedConnection {
	if sender, known := peer.FromContext(ctx); known {
		if local, is := sender.LocalAddr.(pacedAddress); is {
			return local.connection
		}
	}
	return nil
}

// AfterClose calls a function in a new goroutine when the connection of a gRPC request closes, unless stop is called
// first. For any other request, it does so when the request ends.
func AfterClose(ctx context.Context, call func()) (stop func() bool) {
	if connection := connectionOf(ctx); connection != nil {
		return context.AfterFunc(connection.open, call)
	}
	return context.AfterFunc(ctx, call)
}

// UnaryPacing is a [grpc.UnaryServerInterceptor] that turns on pacing for a connection once a request on it has a
// [SenderAddress].
func UnaryPacing(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	paceAnswers(ctx)
	return handle(ctx, request)
}

// StreamPacing is [UnaryPacing] for streams.
func StreamPacing(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	paceAnswers(stream.Context())
	return handle(service, stream)
}
