package requests

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// viewedKeys are those of a store that is only read.
type viewedKeys struct {
	Keys
	store *kv.Store
}

func (k viewedKeys) View() kv.View { return k.store.View() }

type PipelineStream = samples.RecordedStream[api.PipelineRequest, api.PipelineResponse]

// pipelineWithFinishedReads returns a pipeline without a server, and allowed reads of keys that it counts as in progress.
func pipelineWithFinishedReads(t *testing.T, k *kv.Store, keys ...string) (p *pipeline, s *PipelineStream, reads []*pipelinedRequest) {
	s = &PipelineStream{Ctx: t.Context()}
	p = &pipeline{handler: &Handler{clusterID: func() uint64 { return 0 }, keys: viewedKeys{store: k}}, stream: s, inProgress: make(chan struct{}, len(keys))}
	p.reserve(t.Context(), len(keys))
	for _, key := range keys {
		reads = append(reads, &pipelinedRequest{operation: operations.Get{GetRequest: &api.GetRequest{Key: key}}})
	}
	return p, s, reads
}

func TestAMessageOfAnswersEndsWithTheOneThatReaches1MiB(t *testing.T) {
	k := kv.New(1)
	samples.PutInto(k, "a", make([]byte, operations.PageBytes()-32-len("a")))
	p, s, reads := pipelineWithFinishedReads(t, k, "a", "b", "a", "b")
	p.finish(reads...)
	err := p.send()
	var got []int
	for _, message := range s.TakeSent() {
		got = append(got, len(message.GetAnswers()))
	}
	if err != nil || !slices.Equal(got, []int{1, 2, 1}) {
		t.Errorf("got %v and messages of %v answers", err, got)
	}
}

func TestARequestMayFinishWhileAnswersAreSent(t *testing.T) {
	p, s, reads := pipelineWithFinishedReads(t, kv.New(1), "a")
	finished := make(chan struct{})
	go func() { p.finish(reads...); close(finished) }()
	first := p.send()
	<-finished
	err := errors.Join(first, p.send())
	if sent := s.TakeSent(); err != nil || len(sent) != 1 {
		t.Errorf("got %v and %v", err, sent)
	}
}

func TestAQuickFailureIsNotCountedIfItsCallerHasGivenUp(t *testing.T) {
	ended, end := context.WithCancel(t.Context())
	end()
	refusal, _ := proto.Marshal(status.New(codes.Unavailable, "no leader").Proto())
	virtualtime.Test(t, func(t *testing.T) {
		for name, c := range map[string]struct {
			stream   context.Context
			deadline time.Time
			want     int
		}{
			"the caller waits":        {t.Context(), time.Now().Add(time.Second), 1},
			"the deadline has passed": {t.Context(), time.Now(), 0},
			"the stream has ended":    {ended, time.Time{}, 0},
		} {
			got := 0
			counting := &Handler{failures: func(string, time.Duration) { got++ }}
			request := &pipelinedRequest{begun: time.Now(), call: server.Call{Deadline: c.deadline}}
			p := &pipeline{handler: counting, stream: &PipelineStream{Ctx: c.stream}}
			p.countFailure(request, &api.Answer{Response: &api.Answer_Error{Error: refusal}})
			if got != c.want {
				t.Errorf("%s: got %d failures, want %d", name, got, c.want)
			}
		}
	})
}
