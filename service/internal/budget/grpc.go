package budget

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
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
	// Failures counts the pipelined requests that are refused.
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
	if g.calls.Add(1) <= callsAllowed(method, g.CallsMax) && (!guard.IsForData(method) || !port.DismissIfCrowded(ctx)) {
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

// Unary is a [grpc.UnaryServerInterceptor] that reads the request of a call, and charges it until the call returns.
func (g *GRPC) Unary(ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	defer g.calls.Add(-1)
	err := g.begin(ctx, call.FullMethod)
	if stream := bytesOf(ctx); stream != nil && err == nil {
		var charged int64
		charged, err = g.receive(stream, request.(proto.Message)) //nolint:errcheck // All services use Protocol Buffers.
		defer g.Budget.Release(charged)
	}
	if errors.Is(err, io.EOF) {
		return nil, apierror.New(protocol.BadRequest, "the call has no request")
	} else if err != nil {
		return nil, err
	}
	return handle(ctx, request)
}

// Stream is a [grpc.StreamServerInterceptor] that charges the requests of a stream.
func (g *GRPC) Stream(service any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	defer g.calls.Add(-1)
	if err := g.begin(stream.Context(), call.FullMethod); err != nil {
		return err
	}
	if bytes := bytesOf(stream.Context()); bytes != nil {
		charged := &chargedStream{ServerStream: stream, owner: g, bytes: bytes, sending: make(chan struct{}, 1)}
		defer charged.end()
		stream = charged
	}
	return handle(service, stream)
}

// A chargedStream charges a request of a pipeline until its response is sent, whether this server serves the pipeline or
// forwards it. Any other message is charged until the handler responds, or asks for the next message.
type chargedStream struct {
	grpc.ServerStream
	owner *GRPC
	bytes byteStream
	// sending holds an element during SendMsg, because RecvMsg sends refusals while the handler sends responses.
	sending chan struct{}

	// mutex guards the fields below, because a handler's goroutines may still use the stream after it has ended.
	mutex    sync.Mutex
	hasEnded bool
	// held is the sum of the stream's charges. It consists of last and unanswered.
	held int64
	// last is the charge of the last message, apart from its requests in a pipeline.
	last int64
	// unanswered has the charges of a pipeline's requests, by their numbers.
	unanswered map[uint64]sharedCharge
}

// A sharedCharge belongs to the requests that have one number, since a client may use a number several times.
type sharedCharge struct{ cost, requests int64 }

// RecvMsg implements [grpc.ServerStream].
func (s *chargedStream) RecvMsg(message any) error {
	s.mutex.Lock()
	s.release(s.last)
	s.last = 0
	s.mutex.Unlock()
	for {
		charged, err := s.owner.receive(s.bytes, message.(proto.Message)) //nolint:errcheck // All services use Protocol Buffers.
		if err == nil {
			s.hold(message, charged)
			return nil
		}
		s.owner.Budget.Release(charged)
		refused, is := errors.AsType[*refusedBatchError](err)
		if !is {
			return err
		}
		if err := s.sendRefusals(refused); err != nil {
			return err
		}
	}
}

// hold keeps the charge of a message. That of a pipeline is divided among its requests, by their sizes.
func (s *chargedStream) hold(message any, charged int64) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.hasEnded {
		s.owner.Budget.Release(charged)
		return
	}
	s.held, s.last = s.held+charged, charged
	batch, is := message.(*api.PipelineRequest)
	if is && s.unanswered == nil {
		s.unanswered = map[uint64]sharedCharge{}
	}
	for _, request := range batch.GetQuestions() {
		cost, shared := min(s.last, Cost(proto.Size(request), 2)), s.unanswered[request.GetNumber()]
		s.unanswered[request.GetNumber()] = sharedCharge{shared.cost + cost, shared.requests + 1}
		s.last -= cost
	}
}

// SendMsg implements [grpc.ServerStream].
func (s *chargedStream) SendMsg(message any) error {
	err := s.send(message)
	responses, _ := message.(*api.PipelineResponse)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	done := s.last
	s.last = 0
	for _, response := range responses.GetAnswers() {
		number := response.GetNumber()
		if shared := s.unanswered[number]; shared.requests > 1 {
			cost := shared.cost / shared.requests
			s.unanswered[number], done = sharedCharge{shared.cost - cost, shared.requests - 1}, done+cost
		} else {
			delete(s.unanswered, number)
			done += shared.cost
		}
	}
	s.release(done)
	return err
}

func (s *chargedStream) send(message any) error {
	s.sending <- struct{}{}
	defer func() { <-s.sending }()
	return s.ServerStream.SendMsg(message)
}

// sendRefusals gives each request of a skipped message its error.
func (s *chargedStream) sendRefusals(refused *refusedBatchError) error {
	// A refusal is a hundred times as long as its request can be, so they are sent a few at a time.
	const perMessage = 64
	refusal := apierror.Answer(refused.error).GetResponse()
	for numbers := range slices.Chunk(refused.numbers, perMessage) {
		responses := &api.PipelineResponse{Cluster: s.owner.Cluster()}
		for _, number := range numbers {
			responses.Answers = append(responses.Answers, &api.Answer{Number: number, Response: refusal})
			s.owner.Failures.Count(failures.Answer{Err: refused.error})
		}
		if err := s.send(responses); err != nil {
			return err
		}
	}
	return nil
}

// release gives back a part of the stream's charges. The caller holds the mutex.
func (s *chargedStream) release(cost int64) {
	s.held -= cost
	s.owner.Budget.Release(cost)
}

func (s *chargedStream) end() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.release(s.held)
	s.hasEnded, s.last, s.unanswered = true, 0, nil
}
