package service_test

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// askAll sends requests numbered from 1, ends its side of the stream at once, and expects one answer to each.
func askAll(c *fixtures.Cluster, questions []*api.Question) map[uint64]*api.Answer {
	c.Helper()
	for i, q := range questions {
		q.Number = uint64(i + 1)
	}
	stream, err := api.NewKeyValueClient(c.Dial(c.Leader())).Pipeline(c.Context())
	if err == nil {
		err = errors.Join(stream.Send(&api.PipelineRequest{Questions: questions}), stream.CloseSend())
	}
	answers, count := map[uint64]*api.Answer{}, 0
	for err == nil {
		var response *api.PipelineResponse
		response, err = stream.Recv()
		for _, answer := range response.GetAnswers() {
			answers[answer.GetNumber()] = answer
			count++
		}
	}
	if !errors.Is(err, io.EOF) || count != len(questions) || len(answers) != count {
		c.Fatalf("%d requests got %d answers with %d numbers, and then %v", len(questions), count, len(answers), err)
	}
	return answers
}

func TestAHalfClosedPipelineAnswersEachRequestWithItsOwnResult(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		const keys = 500
		var puts, gets []*api.Question
		for i := range keys {
			key := fmt.Sprint(i)
			puts = append(puts, &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: key}}})
			gets = append(gets, &api.Question{Request: &api.Question_Get{Get: &api.GetRequest{Key: key}}})
		}
		askLeader(c, gets[0]) // the leader is ready
		written, read := askAll(c, puts), askAll(c, gets)
		for i := range uint64(keys) {
			put, item := written[i+1].GetPut(), read[i+1].GetGet().GetItem()
			if item.GetKey() != fmt.Sprint(i) || item.GetRevision() != put.GetRevision() {
				c.Fatalf("key %d was put at revision %d, and is read as %q at %d", i, put.GetRevision(), item.GetKey(), item.GetRevision())
			}
		}
	})
}

func TestAServerWithoutALeaderRefusesPipelinedReadsThatMustBeFresh(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		c.Leader()
		survivor := c.Follower()
		for id := range c.Services {
			if id != survivor {
				c.Kill(id)
			}
		}
		c.Until("it has given up its leader", func() bool {
			status, err := c.Services[survivor].Server().Status(c.Ctx)
			return err == nil && status.Leader.ID == 0
		})
		for get, served := range map[*api.GetRequest]bool{
			{Key: "key", Freshness: api.Freshness_STALE}:                      true,
			{Key: "key", Freshness: api.Freshness_STALE, StalenessMaxMs: 100}: false,
			{Key: "key", Freshness: api.Freshness_LEASE}:                      false,
			{Key: "key", Freshness: api.Freshness_LINEARIZABLE}:               false,
		} {
			if answer := ask(c, survivor, &api.Question{Request: &api.Question_Get{Get: get}}); (answer.GetGet() != nil) != served {
				c.Errorf("%v was answered with %v", get, answer)
			}
		}
	})
}
