package budget

import (
	"errors"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
)

// A chargedStream charges a request of a pipeline until its response is sent, whether this server serves the pipeline or
// forwards it. Any other message is charged until the handler responds, or asks for the next message.
type chargedStream struct {
	grpc.ServerStream
	owner *GRPC
	bytes byteStream
	// sending holds an element during SendMsg, because RecvMsg sends refusals while the handler sends responses.
	sending chan struct{}
	// awaitsResult says that the next response is the result of a read. Only SendMsg uses it.
	awaitsResult bool

	// mutex guards the fields below, because a handler's goroutines may still use the stream after it has ended.
	mutex    sync.Mutex
	hasEnded bool
	// held is the sum of the stream's charges. It consists of last, short and unanswered.
	held int64
	// last is the charge of the last message, apart from its requests in a pipeline.
	last int64
	// short has the charges of a pipeline's short requests, which are too many to be worth telling apart.
	short sharedCharge
	// unanswered has the charges of its other requests, by their numbers.
	unanswered map[uint64]sharedCharge
}

// shortCost is the average cost up to which the requests in a message are short.
const shortCost = 4 << 10

// A sharedCharge is divided evenly among some requests. A client may give several requests the same number.
type sharedCharge struct{ cost, requests int64 }

// take removes the share of one request, and returns it.
func (c *sharedCharge) take() (share int64) {
	if c.requests > 0 {
		share = c.cost / c.requests
		c.cost, c.requests = c.cost-share, c.requests-1
	}
	return share
}

// RecvMsg implements [grpc.ServerStream].
func (s *chargedStream) RecvMsg(message any) error {
	s.mutex.Lock()
	s.release(s.last)
	s.last = 0
	s.mutex.Unlock()
	for request, _ := message.(proto.Message); ; {
		charged, err := s.owner.receive(s.Context(), s.bytes, request)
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
	batch, _ := message.(*api.PipelineRequest)
	count := int64(len(batch.GetQuestions()))
	if count > 0 && charged <= count*shortCost {
		s.short, s.last = sharedCharge{s.short.cost + charged, s.short.requests + count}, 0
		return
	}
	if count > 0 && s.unanswered == nil {
		s.unanswered = map[uint64]sharedCharge{}
	}
	for _, request := range batch.GetQuestions() {
		cost, shared := min(s.last, Cost(proto.Size(request), requestParts)), s.unanswered[request.GetNumber()]
		s.unanswered[request.GetNumber()] = sharedCharge{shared.cost + cost, shared.requests + 1}
		s.last -= cost
	}
}

// SendMsg implements [grpc.ServerStream].
func (s *chargedStream) SendMsg(message any) error {
	var err error
	responses, isPipeline := message.(*api.PipelineResponse)
	if isPipeline || s.awaitsResult {
		s.awaitsResult = false
		message, err = s.owner.chargeResult(s.Context(), message)
	}
	if err == nil {
		err = s.send(message)
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	done := s.last
	s.last = 0
	for _, response := range responses.GetAnswers() {
		shared, isLong := s.unanswered[response.GetNumber()]
		if !isLong {
			done += s.short.take()
			continue
		}
		done += shared.take()
		s.unanswered[response.GetNumber()] = shared
		if shared.requests == 0 {
			delete(s.unanswered, response.GetNumber())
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
	s.hasEnded, s.last, s.short, s.unanswered = true, 0, sharedCharge{}, nil
}
