package requests_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func openedSessionAt(c *fixtures.Cluster) uint64 {
	opened, err := fixtures.RequestsOf(c.Services[1]).OpenSession(c.Ctx, nil)
	expect.Success(c, err)
	return opened.GetId()
}

func TestAnotherChangeWithTheSameSequenceNumberIsRefused(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		id := openedSessionAt(c)
		key := fmt.Sprint(" /v1/keys/a?session=", id, "&sequence=")
		const refused = "SESSION_OVERTAKEN|another command with the number 1"
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{
			{"PUT" + key + "1", "x", 200, `"revision":1`},
			{"PUT" + key + "1", "y", 409, refused},
			{"PUT" + key + "1", "y", 409, refused},
			{"DELETE" + key + "1", "", 409, refused},
			{"PUT" + key + "1", "x", 200, `"revision":1`},
			{"PUT" + key + "2", "y", 200, `"revision":2`},
		})
		pipeline, err := api.NewKeyValueClient(c.Dial(1)).Pipeline(c.Ctx)
		expect.Success(c, err)
		for value, refused := range map[string]bool{"y": false, "z": true} {
			put := &api.PutRequest{Key: "a", Value: []byte(value), Session: &api.Session{Id: id, Sequence: 2}}
			expect.Success(c, pipeline.Send(&api.PipelineRequest{Questions: []*api.Question{{Request: &api.Question_Put{Put: put}}}}))
			got, err := pipeline.Recv()
			expect.Success(c, err)
			if bytes.Contains(got.GetAnswers()[0].GetError(), []byte(protocol.SessionOvertaken)) != refused {
				c.Errorf("%s in a pipeline: %v", value, got)
			}
		}
	})
}

func TestAnotherCommandWithTheSameSequenceNumberIsRefused(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithRepeatingMachine, func(c *fixtures.Cluster) {
		apply := fmt.Sprint("POST /v1/apply?sequence=1&session=", openedSessionAt(c))
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{
			{apply, "x", 200, "command 1: x"},
			{apply, "y", 409, "SESSION_OVERTAKEN"},
			{apply, "x", 200, "command 1: x"},
		})
	})
}
