package requests

import (
	"errors"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/api"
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
