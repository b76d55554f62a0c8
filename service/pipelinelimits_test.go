package service

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"google.golang.org/genproto/googleapis/rpc/status"
	grpcstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
)

type pipelineStream = recordedStream[api.PipelineRequest, api.PipelineResponse]

func recordPipeline(c *VirtualCluster, id raft.ID) *pipelineStream {
	return recordStream(c, func(s *pipelineStream) error { return c.Services[id].cluster.host.Pipeline(s) })
}

// sendQuestions sends questions in the text format of protocol buffers, numbered from 1, and waits until all goroutines do.
func sendQuestions(c *VirtualCluster, s *pipelineStream, cluster uint64, questions ...string) {
	c.Helper()
	request := &api.PipelineRequest{Cluster: cluster}
	for i, text := range questions {
		question := &api.Question{}
		if err := prototext.Unmarshal([]byte(text), question); err != nil {
			c.Fatal(err)
		}
		question.Number = uint64(i + 1)
		request.Questions = append(request.Questions, question)
	}
	s.requests <- request
	synctest.Wait()
}

// expectAnswers sends each question, and expects one answer to it: in the text format, or as the reason of an error.
func expectAnswers(c *VirtualCluster, id raft.ID, cluster uint64, questionsAndAnswers ...string) {
	c.Helper()
	s := recordPipeline(c, id)
	for pair := range slices.Chunk(questionsAndAnswers, 2) {
		s.sent = nil
		sendQuestions(c, s, cluster, pair[0])
		if len(s.sent) != 1 || len(s.sent[0].GetAnswers()) != 1 {
			c.Fatalf("%s: got %v", pair[0], s.sent)
		}
		got, want, refusal := s.sent[0].GetAnswers()[0], &api.Answer{}, &status.Status{}
		proto.Unmarshal(got.GetError(), refusal)
		reason, _ := errorinfo.Reason(grpcstatus.ErrorProto(refusal))
		prototext.Unmarshal([]byte("number:1 "+pair[1]), want)
		if got.GetNumber() != 1 || reason != pair[1] && (reason != "" || !proto.Equal(got, want)) {
			c.Errorf("%s: got %s, want %s", pair[0], cmp.Or(reason, got.String()), pair[1])
		}
	}
	if close(s.requests); s.outcome() != "OK" {
		c.Errorf("the pipeline's outcome is %s", s.outcome())
	}
}

func TestAPipelineAnswersEachKindOfRequestForTheStore(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		session := sessionCodecOf(memcluster.ID).encode(uint64(c.Status(1).Last + 1))
		expectAnswers(c, 1, 9, `put:{key:"a"}`, "WRONG_CLUSTER")
		expectAnswers(c, 1, memcluster.ID,
			`open_session:{}`, fmt.Sprintf(`open_session:{id:%d}`, session),
			fmt.Sprintf(`put:{key:"a" value:"v" session:{id:%d sequence:1}}`, session), `put:{revision:1}`,
			`put:{key:"a" session:{id:1 sequence:1}}`, "SESSION_ENDED",
			`get:{key:"a"}`, `get:{found:true item:{key:"a" value:"v" revision:1}}`,
			`get:{key:"b" freshness:LEASE}`, `get:{}`, // there is no lease
			`range:{keys_only:true}`, `range:{items:{key:"a" revision:1} revision:1 cluster:7}`,
			`get:{}`, "BAD_KEY", `put:{}`, "BAD_KEY", `range:{prefix:"a" to:"b"}`, "BAD_REQUEST", `query:{}`, "WRONG_MACHINE", ``, "BAD_REQUEST",
		)
		k := c.Services[1].cluster.host
		k.pendingBytes.Add(pendingBytesMax)
		expectAnswers(c, 1, 0, `put:{key:"a"}`, "BUSY")
		k.pendingBytes.Add(-pendingBytesMax)
		mustSucceed(c, k.gate.Expect(&keyrestore.Record{Cluster: memcluster.ID, Items: 9}))
		expectAnswers(c, 1, 0, `get:{key:"a"}`, "RESTORING")
	})
}

func TestWithoutALeaderAPipelineServesOnlyReadsOfAnyStaleness(t *testing.T) {
	WithCluster(t, 2, nil, func(c *VirtualCluster) {
		isolateUntilLeaderless(c, 1)
		expectAnswers(c, 1, 0,
			`get:{key:"a" freshness:STALE}`, `get:{}`, `range:{freshness:STALE}`, `range:{cluster:7}`,
			`get:{key:"a" freshness:STALE staleness_max_ms:100}`, "NO_LEADER", `range:{freshness:STALE staleness_max_ms:100}`, "NO_LEADER",
			`get:{key:"a"}`, "NO_LEADER", `get:{key:"a" freshness:LEASE}`, "NO_LEADER", `put:{key:"a"}`, "NO_LEADER",
		)
	})
}

func TestAtMost128AnswersToQueriesWaitForAClient(t *testing.T) {
	WithCluster(t, 1, withRepeatingMachine, func(c *VirtualCluster) {
		expectAnswers(c, 1, 0, `apply:{command:"a"}`, `apply:{response:"command 1: a"}`, `query:{question:"b"}`, `query:{answer:"question 1: b"}`, `get:{key:"a"}`, "WRONG_MACHINE")
		asked := &c.Services[1].cluster.config.Machine.(*repeatingMachine).questions
		for stalled, want := range map[bool]int64{true: pipelinedQueriesMax, false: pipelinedQueriesMax + 1} {
			asked.Store(0)
			s := recordPipeline(c, 1)
			s.stalled = stalled
			if sendQuestions(c, s, 0, slices.Repeat([]string{`query:{}`}, pipelinedQueriesMax+1)...); asked.Load() != want {
				c.Errorf("stalled %v: the machine was asked %d times", stalled, asked.Load())
			}
		}
	})
}

func TestARequestBeyondThe4096ThatWaitForAClientIsNotStarted(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		s := recordPipeline(c, 1)
		s.stalled = true
		sendQuestions(c, s, 9, make([]string, pipelinedMax-1)...)
		sendQuestions(c, s, 0, `put:{key:"a"}`)
		sendQuestions(c, s, 0, `put:{key:"b"}`)
		s.cancel()
		if outcome, revision := s.outcome(), c.Services[1].cluster.host.machine.view().Revision(); outcome != "context canceled" || revision != 1 {
			c.Errorf("got %s at revision %d", outcome, revision)
		}
	})
}

func TestAPipelineEndsWithItsStreamOrItsServer(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		broken, gone, stopped := recordPipeline(c, 1), recordPipeline(c, 1), recordPipeline(c, 1)
		broken.sendErr = errors.New("broken")
		sendQuestions(c, broken, 0, ``)
		gone.cancel()
		synctest.Wait()
		c.Kill(1)
		if got := []string{broken.outcome(), gone.outcome(), stopped.outcome()}; !slices.Equal(got, []string{"broken", "context canceled", "STOPPED"}) {
			c.Errorf("got %q", got)
		}
	})
}

// pipelineWithFinishedReads returns a pipeline without a server, and allowed reads of keys that it counts as in progress.
func pipelineWithFinishedReads(t *testing.T, k *host, keys ...string) (p *pipeline, s *pipelineStream, reads []*pipelinedRequest) {
	s = &pipelineStream{ctx: t.Context()}
	p = &pipeline{host: k, stream: s, inProgress: make(chan struct{}, len(keys))}
	p.reserve(t.Context(), len(keys))
	for _, key := range keys {
		reads = append(reads, &pipelinedRequest{operation: getOperation{&api.GetRequest{Key: key}}})
	}
	return p, s, reads
}

func TestAMessageOfAnswersEndsWithTheOneThatReaches1MiB(t *testing.T) {
	k := unreplicatedStore(1)
	k.storeDirectly("a", make([]byte, pageBytes-32-len("a")))
	p, s, reads := pipelineWithFinishedReads(t, k, "a", "b", "a", "b")
	p.finish(reads...)
	err := p.send()
	var got []int
	for _, message := range s.sent {
		got = append(got, len(message.GetAnswers()))
	}
	if err != nil || !slices.Equal(got, []int{1, 2, 1}) {
		t.Errorf("got %v and messages of %v answers", err, got)
	}
}

func TestARequestMayFinishWhileAnswersAreSent(t *testing.T) {
	p, s, reads := pipelineWithFinishedReads(t, unreplicatedStore(1), "a")
	finished := make(chan struct{})
	go func() { p.finish(reads...); close(finished) }()
	first := p.send()
	<-finished
	if err := errors.Join(first, p.send()); err != nil || len(s.sent) != 1 {
		t.Errorf("got %v and %v", err, s.sent)
	}
}
