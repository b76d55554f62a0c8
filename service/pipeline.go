package service

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// pipelinedMax is how many requests of one pipeline are in progress at a time. Further ones wait, in the end at the
// client.
const pipelinedMax = 4096

// pipelinedQueriesMax is how many of them may be queries of a custom machine with an answer, which takes memory until it is sent.
const pipelinedQueriesMax = 128

// defaultTimeoutMs is after how long clients up to 0.7.0, which name no timeout, send a request again.
const defaultTimeoutMs = 3000

// A pipeline answers the requests of one stream. Nearly all of them are calls of the server, which need no goroutine
// each.
type pipeline struct {
	host       *host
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
	operation operation
	call      server.Call
	refusal   error       // of a write
	answer    *api.Answer // set early if the request fails outside of a call, opens a session or is a query
	end       func(error) // ends its span; nil: it has none
	begins    func()      // is called when the program gets a query
	hasPlace  bool        // among the pipeline's queries
}

// Pipeline implements [api.KeyValueServer].
func (h *host) Pipeline(stream grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse]) error {
	p := &pipeline{host: h, stream: stream, inProgress: make(chan struct{}, pipelinedMax), ready: make(chan struct{}, 1)}
	p.queries, p.cancels = make(chan struct{}, pipelinedQueriesMax), map[uint64]context.CancelFunc{}
	p.calls = h.owned.Calls(p.callsDone)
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
			return clientError(&server.Error{Err: server.ErrClosed})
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
		cluster, refusal := p.host.clusterFor(ctx, request.GetCluster())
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
		failed[i] = &pipelinedRequest{number: question.GetNumber(), begun: time.Now(), answer: errorAnswer(err)}
	}
	p.finish(failed...)
}

// start starts requests: as calls of the server or, if that is not possible, in a goroutine each.
func (p *pipeline) start(ctx context.Context, codec sessionCodec, questions []*api.Question) {
	calls, now := make([]*server.Call, 0, len(questions)), time.Now()
	for _, question := range questions {
		r := &pipelinedRequest{number: question.GetNumber(), begun: now, operation: operationOf(question)}
		if p.prepareCall(codec, r) {
			r.call.Deadline = now.Add(time.Duration(cmp.Or(question.GetTimeoutMs(), defaultTimeoutMs)) * time.Millisecond)
			if traces := p.host.traces; traces != nil {
				var traced context.Context
				traced, r.end = traces.start(context.Background(), r.operation.method()[1:], question.GetTraceparent())
				r.call.Trace = traces.Sampled(traced)
			}
			calls = append(calls, &r.call)
			continue
		}
		if _, is := r.operation.(queryOperation); is {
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
	case getOperation: // other reads cost more than their goroutine
		r.call.Mode, r.call.Staleness = modeOf(o.GetFreshness(), o.GetStalenessMaxMs())
		r.call.Look = func() {} // the store is read when the answer is sent

		// Without a lease, the server has to be asked again.
		return r.call.Mode != raft.Lease && p.host.admit(&demand{machine: hosting.Store, invalid: o.check()}) == nil
	case write:
		d := demandOf(o, codec)
		if r.refusal = p.host.admit(&d); r.refusal != nil {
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
	if traces := p.host.traces; traces != nil {
		var end func(error)
		ctx, end = traces.start(ctx, r.operation.method()[1:], traceparent)
		defer func() { end(err) }()
	}
	switch o := r.operation.(type) {
	case read:
		_, err = p.host.viewFor(ctx, o)
	case write:
		err = r.refusal
		p.host.recorder.noteAdmission(err)
	case queryOperation:
		queried := &api.Answer_Query{}
		queried.Query, err = p.host.query(ctx, o.QueryRequest, r.begins)
		answer = &api.Answer{Response: queried}
	case openSessionOperation:
		opened := &api.Answer_OpenSession{}
		opened.OpenSession, err = p.host.OpenSession(ctx, o.OpenSessionRequest)
		answer = &api.Answer{Response: opened}
	default:
		err = refuse(protocol.BadRequest, "this server does not support this kind of request")
	}
	if err != nil {
		return errorAnswer(err)
	}
	return answer
}

// callsDone takes finished calls from the server.
func (p *pipeline) callsDone(calls []*server.Call) {
	finished := make([]*pipelinedRequest, len(calls))
	for i, call := range calls {
		finished[i], _ = call.Of.(*pipelinedRequest)
		p.host.removePending(call.Command)
		if w, is := finished[i].operation.(write); is && call.Err == nil {
			call.Err = p.host.checkNotDropped(w.GetSession(), call.Command[1:])
		}
	}
	p.finish(finished...)
}

// finish queues requests whose answers can be sent.
func (p *pipeline) finish(requests ...*pipelinedRequest) {
	p.mutex.Lock()
	p.finished = append(p.finished, requests...)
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
		if err := p.stream.Send(&api.PipelineResponse{Cluster: p.host.clusterID.Load(), Running: running}); err != nil {
			return err
		}
	}
	for len(finished) > 0 {
		cluster, view := p.host.clusterID.Load(), sync.OnceValue(p.host.machine.view) // only reads need a view
		response := &api.PipelineResponse{Cluster: cluster}
		for bytes := 0; len(response.Answers) < len(finished) && bytes < pageBytes; {
			r := finished[len(response.Answers)]
			answer := r.result(p.host, cluster, view)
			answer.Number = r.number
			bytes += approximateBytes(r.operation, answer)
			response.Answers = append(response.Answers, answer)
			p.host.failures.countPipelined(p.stream.Context(), r, answer)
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
func (r *pipelinedRequest) result(h *host, cluster uint64, view func() kv.View) *api.Answer {
	if r.answer != nil {
		return r.answer
	}
	var answer *api.Answer
	err := clientError(r.call.Err)
	if err == nil {
		switch o := r.operation.(type) {
		case read:
			answer = h.answerRead(o, view(), cluster)
		case write:
			answer, err = h.answer(o, r.call.Response)
		}
	}
	if r.end != nil {
		r.end(err)
	}
	if err != nil {
		return errorAnswer(err)
	}
	return answer
}

func errorAnswer(err error) *api.Answer {
	encoded, _ := proto.Marshal(status.Convert(err).Proto()) // a status can always be encoded
	return &api.Answer{Response: &api.Answer_Error{Error: encoded}}
}

// approximateBytes returns about how long an answer is. Those to writes of the store are short.
func approximateBytes(o operation, answer *api.Answer) int {
	switch o.(type) {
	case getOperation: // faster than proto.Size
		item := answer.GetGet().GetItem()
		return 32 + len(item.GetKey()) + len(item.GetValue())
	case read, queryOperation, applyOperation:
		return proto.Size(answer)
	}
	return 32
}
