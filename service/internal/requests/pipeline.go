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

// pipelinedMax is how many requests of one pipeline are in progress at a time. Further ones wait, in the end at the
// client.
const pipelinedMax = 4096

// pipelinedQueriesMax is how many of them may be queries of a custom machine with an answer, which takes memory until
// it is sent.
const pipelinedQueriesMax = 128

// defaultTimeoutMs is after how long clients up to 0.7.0, which name no timeout, send a request again.
const defaultTimeoutMs = 3000

// A pipeline answers the requests of one stream. Nearly all of them are calls of the server, which need no goroutine
// each.
type pipeline struct {
	handler    *Handler
	stream     grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse]
	calls      *server.Calls
	inProgress chan struct{} // holds an element for each request whose answer is not sent
	queries    chan struct{} // the same for queries, once they have begun

	mutex    sync.Mutex
	finished []*pipelinedRequest
	cancels  map[uint64]context.CancelFunc // of the queries, by number
	running  []uint64                      // the queries to report
	ready    chan struct{}                 // there is something to send
}

// A pipelinedRequest is a request on its way to an answer. The result of a read is looked up when its answer is sent,
// and not when the read was allowed: otherwise the answers of a client that stops reading would keep overwritten
// values in memory. The later state is as good, because the client has not had an answer yet.
type pipelinedRequest struct {
	number    uint64
	begun     time.Time
	operation operations.Operation
	call      server.Call
	refusal   error       // of a write
	answer    *api.Answer // set early if the request fails outside of a call, opens a session or is a query
	end       func(error) // ends its span; nil: it has none
	begins    func()      // is called when the program gets a query
	hasPlace  bool        // among the pipeline's queries
}

// Pipeline implements [api.KeyValueServer].
func (h *Handler) Pipeline(stream grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse]) error {
	p := &pipeline{handler: h, stream: stream, inProgress: make(chan struct{}, pipelinedMax), ready: make(chan struct{}, 1)}
	p.queries, p.cancels = make(chan struct{}, pipelinedQueriesMax), map[uint64]context.CancelFunc{}
	p.calls = h.proposer.Calls(p.callsDone)
	ended := make(chan error, 1)
	go func() { ended <- p.receive() }() // it ends with the stream, at the latest when this returns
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

// receive starts requests until the stream ends, and then waits until all are answered.
func (p *pipeline) receive() error {
	ctx := p.stream.Context()
	for {
		request, err := p.stream.Recv()
		if errors.Is(err, io.EOF) {
			return p.reserve(ctx, pipelinedMax) // there is room for so many when none is in progress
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

// reserve waits until there is room for more requests.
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

// fail answers requests with an error.
func (p *pipeline) fail(questions []*api.Question, err error) {
	failed := make([]*pipelinedRequest, len(questions))
	for i, question := range questions {
		failed[i] = &pipelinedRequest{number: question.GetNumber(), begun: time.Now(), answer: apierror.Answer(err)}
	}
	p.finish(failed...)
}

// start starts requests: as calls of the server or, if that is not possible, in a goroutine each.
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
		go func() { // it ends with the stream
			r.answer = p.serveUnbatched(ctx, r, question.GetTraceparent())
			p.finish(r)
		}()
	}
	p.calls.Start(calls)
}

// prepareCall fills in a request's call. It returns false if the request is invalid or takes more than a call.
func (p *pipeline) prepareCall(codec sessionCodec, r *pipelinedRequest) bool {
	r.call.Of = r
	switch o := r.operation.(type) {
	case operations.Get: // other reads cost more than their goroutine
		r.call.Mode, r.call.Staleness = ModeOf(o.GetFreshness(), o.GetStalenessMaxMs())
		r.call.Look = func() {} // the store is read when the answer is sent

		// Without a lease, the server has to be asked again.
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

// serveUnbatched handles a request that can't be batched as a [server.Call], in its own goroutine. For a read that is
// allowed it returns nil: the result is looked up later.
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

// callsDone takes finished calls from the server.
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

// finish queues requests whose answers can be sent.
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

// send sends the answers of all finished requests, in messages of limited size.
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
		view := sync.OnceValue(func() kv.View { return p.handler.keys.View() }) // Only reads of the store need one.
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

// result returns the answer to a finished request. Reads see the store as it is now.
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

// approximateBytes returns about how long an answer is. Those to writes of the store are short.
func approximateBytes(o operations.Operation, answer *api.Answer) int {
	switch o.(type) {
	case operations.Get: // faster than proto.Size
		item := answer.GetGet().GetItem()
		return 32 + len(item.GetKey()) + len(item.GetValue())
	case operations.Read, operations.Query, operations.Apply:
		return proto.Size(answer)
	}
	return 32
}

// countFailure also counts for a member that forwards the pipeline, since that member does not read the answers.
func (p *pipeline) countFailure(r *pipelinedRequest, answer *api.Answer) {
	if answer.GetError() == nil {
		return
	}
	var failure statuspb.Status
	_ = proto.Unmarshal(answer.GetError(), &failure) // This server has just encoded it.
	ctx := p.stream.Context()
	if err := status.ErrorProto(&failure); !port.IsRedirect(ctx, err) {
		isLate := !r.call.Deadline.IsZero() && time.Until(r.call.Deadline) <= 0
		p.handler.failures.Count(failures.Answer{Err: err, Took: time.Since(r.begun), IsGivenUp: isLate ||
			failures.HasGivenUp(ctx)})
	}
}
