package requests

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/service/internal/port"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// pipelinedMax is how many requests of one pipeline may be in progress at a time. Further requests wait, and gRPC's
// flow control eventually makes them wait at the client.
const pipelinedMax = 4096

// pipelinedQueriesMax is how many of a pipeline's requests may be queries that have begun. The limit is lower than
// [pipelinedMax], because the result of a query takes memory until it is sent.
const pipelinedQueriesMax = 128

// defaultTimeoutMs is the timeout of a request that specifies none.
const defaultTimeoutMs = 3000

// A pipeline serves the requests of one Pipeline stream.
//
// A unary gRPC call costs more than the operation that it carries, so a busy client sends all its requests on one
// stream. It numbers them, and the responses come back in any order. Nearly all requests are passed to the server in
// batches, as [server.Call] values, and need no goroutine of their own:
//
//	             +--> writes and most Gets: a batch of calls ---+
//	receive -----+--> queries: a goroutine each ----------------+--> finished --> send
//	             +--> all others: a goroutine each -------------+
//
// One goroutine receives, and only the goroutine of [Handler.Pipeline] sends. The invariants are:
//
//   - A request holds a slot in inProgress from before it starts until its response is sent. So a client that stops
//     reading can make the server keep only a bounded number of requests.
//   - Finishing a request never waits for the client, because the server reports finished calls in a callback that must
//     not block.
type pipeline struct {
	handler *Handler
	stream  grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse]
	calls   *server.Calls
	// inProgress is a semaphore that holds an element for each request whose response has not been sent.
	inProgress chan struct{}
	// queries is a semaphore that holds an element for each query that has begun, until its result is sent.
	queries chan struct{}

	// mutex guards finished, cancels and running.
	mutex sync.Mutex
	// finished holds the requests whose responses are ready to be sent.
	finished []*pipelinedRequest
	// cancels holds the function that cancels each unfinished query, by the number of its request.
	cancels map[uint64]context.CancelFunc
	// running holds the numbers of the queries that are to be reported to the client as still running.
	running []uint64
	// ready wakes the sender when finished or running has something to send.
	ready chan struct{}
}

// A pipelinedRequest is a request of a pipeline, from its arrival until its response is sent.
//
// The result of a read is looked up when the response is sent, and not as soon as the store is recent enough. Otherwise
// the responses for a client that has stopped reading would keep overwritten values in memory. The later state is just
// as consistent, because the client has not had a response yet.
type pipelinedRequest struct {
	number    uint64
	begun     time.Time
	operation operations.Operation
	call      server.Call
	// refusal is why admission has refused a write, or nil.
	refusal error
	// answer is the response, if it is known before it is sent. That is so if the request fails outside of a call,
	// opens a session, or is a query.
	answer *api.Answer
	// end ends the span of a call. It is nil if the request is not a call, or if tracing is off.
	end func(error)
	// begins is called just before the application gets a query.
	begins func()
	// hasPlace says that the request holds an element of [pipeline.queries].
	hasPlace bool
}

// Pipeline implements [api.KeyValueServer]. It serves the requests of a stream until the stream or the server ends. If
// the client closes its side of the stream, Pipeline first sends all outstanding responses. The failure of one request
// is sent as that request's response, and does not end the stream.
func (h *Handler) Pipeline(stream grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse]) error {
	p := &pipeline{handler: h, stream: stream, inProgress: make(chan struct{}, pipelinedMax), ready: make(chan struct{}, 1)}
	p.queries, p.cancels = make(chan struct{}, pipelinedQueriesMax), map[uint64]context.CancelFunc{}
	p.calls = h.proposer.Calls(p.callsDone)
	ended := make(chan error, 1)
	// This goroutine ends with the stream, which gRPC ends at the latest when Pipeline returns.
	go func() { ended <- p.receive() }()
	for {
		select {
		case <-p.ready:
			if err := p.send(); err != nil {
				return err
			}
		case err := <-ended:
			return err
		case <-stream.Context().Done():
			return stream.Context().Err()
		case <-h.ended:
			if err := p.send(); err != nil {
				return err
			}
			return apierror.Of(&server.Error{Err: server.ErrClosed})
		}
	}
}

// receive starts the requests that arrive, until the stream fails or the client closes its side. In the latter case, it
// waits until all responses are sent.
func (p *pipeline) receive() error {
	ctx := p.stream.Context()
	for {
		request, err := p.stream.Recv()
		if errors.Is(err, io.EOF) {
			// All slots can be reserved only when no request is in progress.
			return p.reserve(ctx, pipelinedMax)
		}
		if err != nil {
			return err
		}
		p.cancelQueries(request.GetCancelled())
		cluster, refusal := p.handler.ClusterFor(ctx, request.GetCluster())
		for questions := range slices.Chunk(request.GetQuestions(), pipelinedMax/4) {
			if err := p.reserve(ctx, len(questions)); err != nil {
				return err
			}
			if refusal != nil {
				p.fail(questions, refusal)
				continue
			}
			p.start(ctx, sessionCodecOf(cluster), questions)
		}
	}
}

// reserve takes count slots for requests, and waits until they are free if necessary.
func (p *pipeline) reserve(ctx context.Context, count int) error {
	for range count {
		select {
		case p.inProgress <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// fail finishes requests with an error, without starting them. Their slots must be reserved.
func (p *pipeline) fail(questions []*api.Question, err error) {
	failed := make([]*pipelinedRequest, len(questions))
	for i, question := range questions {
		failed[i] = &pipelinedRequest{number: question.GetNumber(), begun: time.Now(), answer: apierror.Answer(err)}
	}
	p.finish(failed...)
}

// start starts requests whose slots are reserved. It passes as many as possible to the server in one batch of calls,
// and serves each of the others in a goroutine.
func (p *pipeline) start(ctx context.Context, codec sessionCodec, questions []*api.Question) {
	calls, now := make([]*server.Call, 0, len(questions)), time.Now()
	for _, question := range questions {
		r := &pipelinedRequest{number: question.GetNumber(), begun: now, operation: operations.Of(question)}
		if p.prepareCall(codec, r) {
			r.call.Deadline = now.Add(time.Duration(cmp.Or(question.GetTimeoutMs(), defaultTimeoutMs)) * time.Millisecond)
			if traces := p.handler.traces; traces != nil {
				var traced context.Context
				traced, r.end = traces.Start(context.Background(), r.operation.Method()[1:], question.GetTraceparent())
				r.call.Trace = traces.Sampled(traced)
			}
			calls = append(calls, &r.call)
			continue
		}
		if _, is := r.operation.(operations.Query); is {
			p.startQuery(ctx, r, question)
			continue
		}
		// This goroutine ends with the stream, at the latest.
		go func() {
			r.answer = p.serveUnbatched(ctx, r, question.GetTraceparent())
			p.finish(r)
		}()
	}
	p.calls.Start(calls)
}

// prepareCall admits a request and fills in its call. It returns false if the request is refused, or can't be served by
// a single call.
func (p *pipeline) prepareCall(codec sessionCodec, r *pipelinedRequest) bool {
	r.call.Of = r
	switch o := r.operation.(type) {
	case operations.Get:
		// Get is the only read that is batched, because other reads cost more than a goroutine does.
		r.call.Mode, r.call.Staleness = ModeOf(o.GetFreshness(), o.GetStalenessMaxMs())
		// The call only waits for the read consistency. The store is read when the response is sent.
		r.call.Read = func() {}

		// A lease read is not batched, because it needs a second call if the server has no lease.
		return r.call.Mode != raft.Lease && p.handler.admit(&demand{machine: hosting.Store, invalid: o.Check()}) == nil
	case operations.Write:
		d := demandOf(o, codec)
		r.refusal = p.handler.admit(&d)
		if r.refusal != nil {
			return false
		}
		r.call.Command, r.call.FirstByteReserved = d.command, true
		return true
	}
	return false
}

// serveUnbatched serves a request that can't be batched as a [server.Call], in the request's own goroutine, and returns
// the response. For a successful read it returns nil, because the result is looked up when the response is sent.
func (p *pipeline) serveUnbatched(ctx context.Context, r *pipelinedRequest, traceparent string) (answer *api.Answer) {
	var err error
	if traces := p.handler.traces; traces != nil {
		var end func(error)
		ctx, end = traces.Start(ctx, r.operation.Method()[1:], traceparent)
		defer func() { end(err) }()
	}
	switch o := r.operation.(type) {
	case operations.Read:
		_, err = p.handler.ViewFor(ctx, o)
	case operations.Write:
		err = r.refusal
		p.handler.noteAdmission(err)
	case operations.Query:
		queried := &api.Answer_Query{}
		queried.Query, err = p.handler.Ask(ctx, o.QueryRequest, r.begins)
		answer = &api.Answer{Response: queried}
	case operations.OpenSession:
		opened := &api.Answer_OpenSession{}
		opened.OpenSession, err = p.handler.OpenSession(ctx, o.OpenSessionRequest)
		answer = &api.Answer{Response: opened}
	default:
		err = apierror.New(protocol.BadRequest, "this server does not support this kind of request")
	}
	if err != nil {
		return apierror.Answer(err)
	}
	return answer
}

// callsDone is the callback in which the server reports finished calls.
func (p *pipeline) callsDone(calls []*server.Call) {
	finished := make([]*pipelinedRequest, len(calls))
	for i, call := range calls {
		finished[i], _ = call.Of.(*pipelinedRequest)
		p.handler.removePending(call.Command)
		if w, is := finished[i].operation.(operations.Write); is && call.Err == nil {
			call.Err = p.handler.checkNotDropped(w.GetSession(), call.Command[1:])
		}
	}
	p.finish(finished...)
}

// finish queues requests whose responses can be sent, and wakes the sender.
func (p *pipeline) finish(requests ...*pipelinedRequest) {
	p.mutex.Lock()
	p.finished = append(p.finished, requests...)
	if probe.Enabled {
		probe.Invariant(len(p.finished) <= len(p.inProgress), "a request has a place until its answer is sent")
	}
	p.mutex.Unlock()
	p.wakeSender()
}

func (p *pipeline) wakeSender() {
	select {
	case p.ready <- struct{}{}:
	default:
	}
}

// send reports the running queries, and sends the responses of all finished requests in messages of limited size. It
// frees the slots of a message's requests once that message is sent.
func (p *pipeline) send() error {
	p.mutex.Lock()
	finished, running := p.finished, p.running
	p.finished, p.running = nil, nil
	p.mutex.Unlock()
	if len(running) > 0 {
		if err := p.stream.Send(&api.PipelineResponse{Cluster: p.handler.clusterID(), Running: running}); err != nil {
			return err
		}
	}
	for len(finished) > 0 {
		cluster := p.handler.clusterID()
		// The view is taken only if the message has a read of the store, and all its reads share that view.
		view := sync.OnceValue(func() kv.View { return p.handler.keys.View() })
		response := &api.PipelineResponse{Cluster: cluster}
		for bytes := 0; len(response.Answers) < len(finished) && bytes < operations.PageBytes(); {
			r := finished[len(response.Answers)]
			answer := r.result(p.handler, cluster, view)
			answer.Number = r.number
			bytes += approximateBytes(r.operation, answer)
			response.Answers = append(response.Answers, answer)
			p.countFailure(r, answer)
		}
		if err := p.stream.Send(response); err != nil {
			return err
		}
		for _, r := range finished[:len(response.Answers)] {
			<-p.inProgress
			if r.hasPlace {
				<-p.queries
			}
		}
		finished = finished[len(response.Answers):]
	}
	return nil
}

// result returns the response to a finished request, and ends the span of its call. A read sees the store as it is now.
func (r *pipelinedRequest) result(h *Handler, cluster uint64, view func() kv.View) *api.Answer {
	if r.answer != nil {
		return r.answer
	}
	var answer *api.Answer
	err := apierror.Of(r.call.Err)
	if err == nil {
		switch o := r.operation.(type) {
		case operations.Read:
			answer = h.answerRead(o, view(), cluster)
		case operations.Write:
			answer, err = h.answer(o, r.call.Response)
		}
	}
	if r.end != nil {
		r.end(err)
	}
	if err != nil {
		return apierror.Answer(err)
	}
	return answer
}

// approximateBytes estimates the encoded size of a response. Responses to writes of the store are always short.
func approximateBytes(o operations.Operation, answer *api.Answer) int {
	switch o.(type) {
	case operations.Get:
		// This estimate is faster than proto.Size.
		item := answer.GetGet().GetItem()
		return 32 + len(item.GetKey()) + len(item.GetValue())
	case operations.Read, operations.Query, operations.Apply:
		return proto.Size(answer)
	}
	return 32
}

// countFailure counts a failed request for the flight recorder, unless the error only redirects the client. It does so
// even if another member has forwarded the pipeline, because that member does not read the responses.
func (p *pipeline) countFailure(r *pipelinedRequest, answer *api.Answer) {
	if answer.GetError() == nil {
		return
	}
	var failure statuspb.Status
	// Decoding can't fail, because this server has just encoded the status.
	_ = proto.Unmarshal(answer.GetError(), &failure)
	ctx := p.stream.Context()
	if err := status.ErrorProto(&failure); !port.IsRedirect(ctx, err) {
		isLate := !r.call.Deadline.IsZero() && time.Until(r.call.Deadline) <= 0
		p.handler.failures.Count(failures.Answer{Err: err, Took: time.Since(r.begun), IsGivenUp: isLate ||
			failures.HasGivenUp(ctx)})
	}
}
