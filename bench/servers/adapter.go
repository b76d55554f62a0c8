package servers

import (
	"context"
	"errors"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A replicator is another implementation of Raft, with our store as its state machine.
type replicator interface {
	leads() bool
	// propose and verify return at once, with a function that waits: for the command's response,
	// and until the replica's view is fresh enough for a linearizable read.
	propose(command []byte) (func() ([]byte, error), error)
	verify() (func() error, error)
}

// An adapter speaks our protocol in front of a replicator, as far as our client needs it to
// put and to get. Answers come in the order of their questions, so that no question takes a
// goroutine of its own.
type adapter struct {
	api.UnimplementedKeyValueServer
	raft    replicator
	replica *replica
}

// A pending answer waits for the replicator.
type pending func() (*api.Answer, error)

const (
	pendingMost = 4096
	windowBytes = 4 << 20 // as in our service
)

// serveAdapter takes clients' connections until it is stopped.
func serveAdapter(address string, r replicator, machine *replica) (stop func(), err error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	front := grpc.NewServer(grpc.StaticStreamWindowSize(windowBytes), grpc.StaticConnWindowSize(windowBytes))
	api.RegisterKeyValueServer(front, &adapter{raft: r, replica: machine})
	go front.Serve(listener) //nolint:errcheck // it returns when the server is stopped
	return front.Stop, nil
}

// Put implements [api.KeyValueServer].
func (d *adapter) Put(_ context.Context, request *api.PutRequest) (*api.PutResponse, error) {
	if !d.raft.leads() {
		return nil, status.Error(codes.Unavailable, "another server leads")
	}
	wait, err := d.begin(&api.Question{Request: &api.Question_Put{Put: request}})
	if err != nil {
		return nil, err
	}
	answer, err := wait()
	if err == nil && answer.GetPut().GetRevision() == 0 {
		return nil, status.Error(codes.Internal, "the store has refused the write")
	}
	return answer.GetPut(), err
}

// Pipeline implements [api.KeyValueServer].
func (d *adapter) Pipeline(stream grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse]) error {
	if !d.raft.leads() {
		return status.Error(codes.Unavailable, "another server leads")
	}
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	var sending sync.Mutex
	var tasks sync.WaitGroup
	send := func(r *api.PipelineResponse) error {
		sending.Lock()
		defer sending.Unlock()
		return stream.Send(r)
	}
	changes, reads := make(chan pending, pendingMost), make(chan pending, pendingMost)
	for _, queue := range []chan pending{changes, reads} {
		tasks.Go(func() { cancel(deliver(queue, send)) })
	}
	err := d.receive(ctx, stream, changes, reads)
	close(changes)
	close(reads)
	tasks.Wait()
	return err
}

// receive hands over questions until there are no more, or an answer could not be given.
func (d *adapter) receive(ctx context.Context, stream grpc.BidiStreamingServer[api.PipelineRequest, api.PipelineResponse], changes, reads chan<- pending) error {
	for ctx.Err() == nil {
		request, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, q := range request.GetQuestions() {
			queue := changes
			if q.GetGet() != nil {
				queue = reads
			}
			p, err := d.begin(q)
			if err != nil {
				return err
			}
			select {
			case queue <- p:
			case <-ctx.Done():
			}
		}
	}
	return status.Error(codes.Unavailable, context.Cause(ctx).Error())
}

// deliver sends answers as they come: all that are there at once.
func deliver(queue <-chan pending, send func(*api.PipelineResponse) error) error {
	for p := range queue {
		response := &api.PipelineResponse{}
		for more := true; more; {
			answer, err := p()
			if err != nil {
				return err
			}
			response.Answers = append(response.Answers, answer)
			select {
			case p, more = <-queue:
			default:
				more = false
			}
		}
		if err := send(response); err != nil {
			return err
		}
	}
	return errors.New("there are no more questions")
}

// begin gives the replicator a question to do.
func (d *adapter) begin(q *api.Question) (pending, error) {
	switch r := q.GetRequest().(type) {
	case *api.Question_OpenSession:
		command := make([]byte, session.OpenBytes)
		session.PutOpen(command)
		return d.propose(command, func(response []byte) *api.Answer {
			_, id, _ := session.ParseResponse(response)
			return &api.Answer{Number: q.GetNumber(), Response: &api.Answer_OpenSession{OpenSession: &api.OpenSessionResponse{Id: id}}}
		})
	case *api.Question_Put:
		put, err := kv.Put(r.Put.GetKey(), r.Put.GetValue())
		if err != nil {
			return nil, err
		}
		command := make([]byte, session.HeaderBytes+len(put))
		session.PutCommand(command, r.Put.GetSession().GetId(), r.Put.GetSession().GetSequence(), len(put))
		copy(command[session.HeaderBytes:], put)
		return d.propose(command, func(response []byte) *api.Answer {
			_, _, response = session.ParseResponse(response)
			_, revision := kv.ParseResponse(response)
			return &api.Answer{Number: q.GetNumber(), Response: &api.Answer_Put{Put: &api.PutResponse{Revision: revision}}}
		})
	case *api.Question_Get:
		wait, err := d.raft.verify()
		return func() (*api.Answer, error) {
			if err := wait(); err != nil {
				return nil, err
			}
			item, found := d.replica.view.Load().Get(r.Get.GetKey())
			response := &api.GetResponse{Found: found, Item: &api.Item{Key: item.Key, Value: item.Value, Revision: item.Revision}}
			return &api.Answer{Number: q.GetNumber(), Response: &api.Answer_Get{Get: response}}, nil
		}, err
	}
	return nil, status.Error(codes.Unimplemented, "this is for measuring puts and gets")
}

// propose has a command replicated, and makes an answer of its response.
func (d *adapter) propose(command []byte, answer func(response []byte) *api.Answer) (pending, error) {
	wait, err := d.raft.propose(command)
	return func() (*api.Answer, error) {
		response, err := wait()
		if err != nil {
			return nil, err
		}
		return answer(response), nil
	}, err
}
