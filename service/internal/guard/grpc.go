package guard

import (
	"context"
	"path"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// begin admits a gRPC call by the audience of its method, and logs a call that only operators may make. The request is
// nil for a stream.
func (g *Guard) begin(ctx context.Context, method string, request any) (context.Context, error) {
	caller, call, allowed := port.GRPCCaller(ctx), path.Base(method), audiences[method]
	// A forwarded health check takes one of the streams that all callers share, so an unlisted client may not ask for
	// it.
	if allowed == AnyClient && port.AsksToForward(ctx) {
		allowed = anyListed
	}
	ctx, err := g.Admit(ctx, caller, call, allowed)
	if err == nil && allowed == operatorsOnly {
		g.noteOperator(ctx, caller, call, request)
	}
	return ctx, err
}

// dropUndecided removes from a request, at every depth, the fields that this server does not know and so could not
// authorize. A newer leader would otherwise act on those fields as if an operator had sent them.
func dropUndecided(request proto.Message) {
	// Range returns only the errors of its callback, which has none.
	_ = protorange.Range(request.ProtoReflect(), func(at protopath.Values) error {
		if part, is := at.Index(-1).Value.Interface().(protoreflect.Message); is {
			part.SetUnknown(nil)
		}
		return nil
	})
}

// Unary is a [grpc.UnaryServerInterceptor] that authorizes a call before its handler runs. It must come before the
// interceptor that forwards calls.
func (g *Guard) Unary(ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	ctx, err := g.begin(ctx, call.FullMethod, request)
	p := PermitOf(ctx)
	defer p.Close()
	if message, _ := request.(proto.Message); err == nil && audiences[call.FullMethod] == ByRequest {
		if p != nil && port.AsksToForward(ctx) {
			dropUndecided(message)
		}
		err = p.Allow(message)
	}
	if err != nil {
		return nil, err
	}
	answer, err := handle(ctx, request)
	return answer, p.Outcome(err)
}

// Stream is a [grpc.StreamServerInterceptor] that admits a stream, and authorizes its requests as the handler receives
// them. It must come before the interceptor that forwards streams.
func (g *Guard) Stream(
	service any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	ctx, err := g.begin(stream.Context(), call.FullMethod, nil)
	if err != nil {
		return err
	}
	p := PermitOf(ctx)
	defer p.Close()
	if p != nil {
		stream = &permittedStream{
			ServerStream: stream, ctx: ctx, permit: p,
			forwarded: port.AsksToForward(ctx), undecided: audiences[call.FullMethod] == ByRequest,
		}
	}
	return p.Outcome(handle(service, stream))
}

// A permittedStream passes on only the requests that its permit allows, and sends no response once the permit is
// revoked.
type permittedStream struct {
	grpc.ServerStream
	ctx       context.Context //nolint:containedctx // It replaces the stream's.
	permit    *Permit
	forwarded bool
	// undecided is set until the first request has been authorized. Later requests name no key, except in a pipeline,
	// where every request is authorized.
	undecided bool
	// sending serializes SendMsg, because RecvMsg sends refusals while the handler sends responses.
	sending sync.Mutex
}

// Context implements [grpc.ServerStream].
func (s *permittedStream) Context() context.Context { return s.ctx }

// SendMsg implements [grpc.ServerStream].
func (s *permittedStream) SendMsg(message any) error {
	s.sending.Lock()
	defer s.sending.Unlock()
	if err := s.permit.Outcome(nil); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(message)
}

// RecvMsg implements [grpc.ServerStream].
func (s *permittedStream) RecvMsg(message any) error {
	if err := s.ServerStream.RecvMsg(message); err != nil {
		return err
	}
	request, _ := message.(proto.Message)
	if s.forwarded {
		dropUndecided(request)
	}
	if pipelined, is := message.(*api.PipelineRequest); is {
		return s.sift(pipelined)
	}
	if s.undecided {
		s.undecided = false
		return s.permit.Allow(request)
	}
	return nil
}

// refusalsPerMessage bounds the memory that refusals take, because a refusal can be a hundred times as long as its
// request.
const refusalsPerMessage = 256

// sift sends a refusal for each request in a pipeline's message that is not allowed, and leaves only the allowed
// requests in the message.
func (s *permittedStream) sift(message *api.PipelineRequest) error {
	all := message.GetQuestions()
	message.Questions = all[:0]
	for questions := range slices.Chunk(all, refusalsPerMessage) {
		allowed, refusals := s.permit.sift(questions)
		message.Questions = append(message.Questions, allowed...)
		if len(refusals) == 0 {
			continue
		}
		if err := s.SendMsg(&api.PipelineResponse{Answers: refusals, Cluster: s.permit.guard.cluster()}); err != nil {
			return err
		}
	}
	return s.permit.Outcome(nil)
}
