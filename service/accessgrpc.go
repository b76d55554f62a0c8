package service

import (
	"context"
	"path"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
)

// grpcAccess has the guard decide the calls of gRPC.
type grpcAccess struct{ *host }

func (a grpcAccess) begin(ctx context.Context, method string, request any) (context.Context, error) {
	caller, call := grpcCaller(ctx), path.Base(method)
	ctx, err := a.guard.admit(ctx, caller, call, audiences[method])
	if err == nil && audiences[method] == operatorsOnly {
		a.guard.noteOperator(ctx, caller, call, request)
	}
	return ctx, err
}

func (a grpcAccess) unary(ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	ctx, err := a.begin(ctx, call.FullMethod, request)
	p := permitOf(ctx)
	defer p.close()
	if message, _ := request.(proto.Message); err == nil && audiences[call.FullMethod] == byRequest {
		err = p.allow(message)
	}
	if err != nil {
		return nil, err
	}
	answer, err := handle(ctx, request)
	return answer, p.outcome(err)
}

func (a grpcAccess) stream(service any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	ctx, err := a.begin(stream.Context(), call.FullMethod, nil)
	if err != nil {
		return err
	}
	p := permitOf(ctx)
	defer p.close()
	if p != nil {
		stream = &permittedStream{
			ServerStream: stream, ctx: ctx, permit: p, host: a.host, undecided: audiences[call.FullMethod] == byRequest,
		}
	}
	return p.outcome(handle(service, stream))
}

// A permittedStream passes on only the requests that its permit allows, and no answer once that is revoked.
type permittedStream struct {
	grpc.ServerStream
	ctx       context.Context //nolint:containedctx // It replaces the stream's.
	permit    *permit
	host      *host
	undecided bool       // the first request is yet to come; later ones name no key, except in a pipeline
	sending   sync.Mutex // the receiver sends refusals
}

// Context implements [grpc.ServerStream].
func (s *permittedStream) Context() context.Context { return s.ctx }

// SendMsg implements [grpc.ServerStream].
func (s *permittedStream) SendMsg(message any) error {
	s.sending.Lock()
	defer s.sending.Unlock()
	if err := s.permit.outcome(nil); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(message)
}

// RecvMsg implements [grpc.ServerStream].
func (s *permittedStream) RecvMsg(message any) error {
	if err := s.ServerStream.RecvMsg(message); err != nil {
		return err
	}
	if pipelined, is := message.(*api.PipelineRequest); is {
		return s.sift(pipelined)
	}
	if request, _ := message.(proto.Message); s.undecided {
		s.undecided = false
		return s.permit.allow(request)
	}
	return nil
}

// refusalsPerMessage bounds their memory: a refusal can be a hundred times as long as its question.
const refusalsPerMessage = 256

// sift answers the questions that are not allowed, and leaves the others in the message.
func (s *permittedStream) sift(message *api.PipelineRequest) error {
	all := message.GetQuestions()
	message.Questions = all[:0]
	for questions := range slices.Chunk(all, refusalsPerMessage) {
		allowed, refusals := s.permit.sift(questions)
		if message.Questions = append(message.Questions, allowed...); len(refusals) == 0 {
			continue
		}
		if err := s.SendMsg(&api.PipelineResponse{Answers: refusals, Cluster: s.host.clusterID.Load()}); err != nil {
			return err
		}
	}
	return s.permit.outcome(nil)
}
