package budget

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/guard"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// GRPC provides the interceptors that charge the requests of a gRPC server, and limit its calls. They must come before
// any interceptor that looks at a request, and the services must be registered through a [Registrar].
type GRPC struct {
	Budget *Budget
	// LengthMax is the size limit of a message in bytes.
	LengthMax int
	// CallsMax limits the calls and streams in progress, on all connections together. See [CallsFor].
	CallsMax int64
	// Cluster returns the ID of the server's cluster.
	Cluster func() uint64
	// Causes tells the flight recorder why a client was refused.
	Causes failures.Causes
	// Failures counts the unary calls and the pipelined requests that are refused.
	Failures failures.Counter

	calls atomic.Int64
}

// CallsFor returns how many gRPC calls a server with the given memory serves at a time. A call takes about 20 KiB.
func CallsFor(memory int64) int64 { return memory / (32 << 10) }

var errTooManyCalls = apierror.New(protocol.Busy, "nothing was done: this server has as many connections, watches or other "+
	"calls as its memory and its limit of open files allow")

// callsAllowed returns up to how many calls in progress a method is admitted. Calls that last leave room for the writes
// that they wait for, and applications leave room for operators and health checks.
func callsAllowed(method string, callsMax int64) int64 {
	switch {
	case !guard.IsForData(method):
		return callsMax
	case method == api.KeyValue_Watch_FullMethodName, method == api.Locks_Wait_FullMethodName,
		method == api.Locks_Acquire_FullMethodName:
		return callsMax / 4 * 3
	}
	return callsMax / 8 * 7
}

// begin counts a call, which the caller must subtract again even after an error.
func (g *GRPC) begin(ctx context.Context, method string) error {
	fits := g.calls.Add(1) <= callsAllowed(method, g.CallsMax)
	// A connection is dismissed even if its call does not fit, or it would keep its place from the status.
	if isDismissed := guard.IsForData(method) && port.DismissIfCrowded(ctx); fits && !isDismissed {
		return nil
	}
	g.Causes.Note(recording.TooManyClients)
	return errTooManyCalls
}

func bytesOf(ctx context.Context) byteStream {
	stream, _ := grpc.ServerTransportStreamFromContext(ctx).(byteStream)
	return stream
}

// A Registrar registers services whose unary methods leave their request empty, for [GRPC.Unary] to read.
type Registrar struct{ *grpc.Server }

// RegisterService implements [grpc.ServiceRegistrar].
func (r Registrar) RegisterService(described *grpc.ServiceDesc, service any) {
	own := *described
	own.Methods = slices.Clone(own.Methods)
	for i, method := range own.Methods {
		own.Methods[i].Handler = func(
			service any, ctx context.Context, decode func(any) error, next grpc.UnaryServerInterceptor,
		) (any, error) {
			if bytesOf(ctx) != nil {
				decode = func(any) error { return nil }
			}
			return method.Handler(service, ctx, decode, next)
		}
	}
	r.Server.RegisterService(&own, service)
}

// Unary is a [grpc.UnaryServerInterceptor] that reads the request of a call, and charges it until the call returns. It
// must come before the interceptors that count and time calls, because a client's slow or broken upload is no failure of
// the server.
func (g *GRPC) Unary(ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	defer g.calls.Add(-1)
	err := g.begin(ctx, call.FullMethod)
	if stream := bytesOf(ctx); stream != nil && err == nil {
		var charged int64
		charged, err = g.receive(ctx, stream, request.(proto.Message)) //nolint:errcheck // All services use Protocol Buffers.
		defer g.Budget.Release(charged)
	}
	var response any
	if err == nil {
		response, err = handle(ctx, request)
		if err != nil || !isRead(call.FullMethod) {
			return response, err
		}
		response, err = g.chargeResult(ctx, response)
	}
	switch reason, _ := errorinfo.Reason(err); {
	case errors.Is(err, io.EOF):
		err = apierror.New(protocol.BadRequest, "the call has no request")
	case reason != "" && !port.IsFromMember(ctx): // A member that has forwarded a call counts its final result.
		g.Failures.Count(failures.Answer{Err: err})
	}
	return response, err
}

// Stream is a [grpc.StreamServerInterceptor] that charges the requests of a stream.
func (g *GRPC) Stream(service any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	defer g.calls.Add(-1)
	if err := g.begin(stream.Context(), call.FullMethod); err != nil {
		return err
	}
	if bytes := bytesOf(stream.Context()); bytes != nil {
		charged := &chargedStream{ServerStream: stream, owner: g, bytes: bytes, sending: make(chan struct{}, 1)}
		charged.awaitsResult = isRead(call.FullMethod)
		defer charged.end()
		stream = charged
	}
	return handle(service, stream)
}
