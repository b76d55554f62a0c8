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

// A PathFinder returns the path to the member with a client address, or nil.
type PathFinder func(ctx context.Context, address string) hosting.Path

// A pacedConnection carries gRPC. If a member is at the other end, it sends no more at a time than the path to that
// member takes. Otherwise heartbeats would wait behind a long forwarded request or its answer, and cause an election.
type pacedConnection struct {
	net.Conn
	open   context.Context //nolint:containedctx // Write takes none, and Close must end its wait.
	cancel context.CancelCauseFunc
	member atomic.Pointer[string] // the client address of the other end; nil: it is no member
	reads  atomic.Uint64          // that have returned
	// unanswered is how many bytes were written since the last of those.
	unanswered atomic.Int64
	isPinged   atomic.Bool // A ping was begun since then.

	isKeptAlive atomic.Bool // See [KeepAlive].

	isAccepted     bool
	unacknowledged atomic.Int64 // counts the bytes that were read since the last write.
	acknowledgedAt time.Time    // belongs to the goroutine that reads.

	// writing holds an element during a write, and guards the other fields. It is no mutex, because a write may wait for
	// long, and virtual time stands still while a goroutine waits for a mutex.
	writing chan struct{}
	sent    frames // Only those of the accepting end make sense: a client begins with a preface.
	find    PathFinder
	path    hosting.Path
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

// Close also ends a Write that waits for the path.
func (c *pacedConnection) Close() error {
	c.cancel(net.ErrClosed)
	return c.Conn.Close()
}

// closeWhenSilent ends a connection that a firewall or a partition has left dead, so that the next request dials again.
// A member pings an idle connection, and one before 0.10.0 answers a probe.
func (c *pacedConnection) closeWhenSilent(probe func(ctx context.Context, address string)) {
	for silent := range c.silentSeconds(c.open) {
		switch {
		case silent >= silentSecondsMax+int(clientconn.SendingTime(c.unanswered.Load())/time.Second):
			_ = c.Close() // gRPC fails its calls.
		case silent == silentSecondsMax-1:
			go probe(c.open, *c.member.Load()) // It ends with the connection.
		}
	}
}

// A pacedAddress leads from a request to its connection, of which gRPC shows handlers only the addresses.
type pacedAddress struct {
	net.Addr
	connection *pacedConnection
}

// LocalAddr returns a [pacedAddress].
func (c *pacedConnection) LocalAddr() net.Addr { return pacedAddress{c.Conn.LocalAddr(), c} }

// pacedCredentials turn each connection into a [pacedConnection].
type pacedCredentials struct {
	credentials.TransportCredentials
	find    PathFinder
	dialled string // the member's client address; empty at the accepting end
	probe   func(ctx context.Context, address string)
}

// ToMember returns the credentials for paced connections to a member. If one falls silent, probe is called to make the
// member answer.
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
	go paced.closeWhenSilent(p.probe) // It ends with the connection.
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

// fromMetadata holds the client address of the member that sends a request. It grants nothing: it only paces answers.
const fromMetadata = "driftless-from-bin"

// A SenderAddress is added to each request of a member.
type SenderAddress string

// GetRequestMetadata implements [credentials.PerRPCCredentials].
func (s SenderAddress) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{fromMetadata: string(s)}, nil
}

// RequireTransportSecurity implements [credentials.PerRPCCredentials].
func (SenderAddress) RequireTransportSecurity() bool { return false }

// paceAnswers has the connection of a request paced from now on, if a member has sent the request.
func paceAnswers(ctx context.Context) {
	from := metadata.ValueFromIncomingContext(ctx, fromMetadata)
	if connection := connectionOf(ctx); connection != nil && len(from) > 0 && connection.member.Swap(&from[0]) == nil {
		KeepAlive(ctx) // The member would close a connection that stays silent.
	}
}

// connectionOf returns the connection on which a request has arrived, or nil.
func connectionOf(ctx context.Context) *pacedConnection {
	if sender, known := peer.FromContext(ctx); known {
		if local, is := sender.LocalAddr.(pacedAddress); is {
			return local.connection
		}
	}
	return nil
}

// UnaryPacing is a [grpc.UnaryServerInterceptor] that paces the answers to members.
func UnaryPacing(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	paceAnswers(ctx)
	return handle(ctx, request)
}

// StreamPacing is [UnaryPacing] for streams.
func StreamPacing(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	paceAnswers(stream.Context())
	return handle(service, stream)
}
