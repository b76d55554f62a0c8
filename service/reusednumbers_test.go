package service

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

func openedSessionAt(c *VirtualCluster) uint64 {
	opened, err := c.Services[1].cluster.host.OpenSession(c.Ctx, nil)
	mustSucceed(c, err)
	return opened.GetId()
}

func TestAnotherChangeWithTheSameSequenceNumberIsRefused(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		id := openedSessionAt(c)
		key := fmt.Sprint(" /v1/keys/a?session=", id, "&sequence=")
		const refused = "SESSION_OVERTAKEN|another command with the number 1"
		expectExchanges(c, 1, []httpExchange{
			{"PUT" + key + "1", "x", 200, `"revision":1`},
			{"PUT" + key + "1", "y", 409, refused},
			{"PUT" + key + "1", "y", 409, refused},
			{"DELETE" + key + "1", "", 409, refused},
			{"PUT" + key + "1", "x", 200, `"revision":1`},
			{"PUT" + key + "2", "y", 200, `"revision":2`},
		})
		pipeline, err := api.NewKeyValueClient(c.Dial(1)).Pipeline(c.Ctx)
		mustSucceed(c, err)
		for value, refused := range map[string]bool{"y": false, "z": true} {
			put := &api.PutRequest{Key: "a", Value: []byte(value), Session: &api.Session{Id: id, Sequence: 2}}
			mustSucceed(c, pipeline.Send(&api.PipelineRequest{Questions: []*api.Question{{Request: &api.Question_Put{Put: put}}}}))
			got, err := pipeline.Recv()
			mustSucceed(c, err)
			if bytes.Contains(got.GetAnswers()[0].GetError(), []byte(protocol.SessionOvertaken)) != refused {
				c.Errorf("%s in a pipeline: %v", value, got)
			}
		}
	})
}

func TestAnotherCommandWithTheSameSequenceNumberIsRefused(t *testing.T) {
	WithCluster(t, 1, withRepeatingMachine, func(c *VirtualCluster) {
		apply := fmt.Sprint("POST /v1/apply?sequence=1&session=", openedSessionAt(c))
		expectExchanges(c, 1, []httpExchange{
			{apply, "x", 200, "command 1: x"},
			{apply, "y", 409, "SESSION_OVERTAKEN"},
			{apply, "x", 200, "command 1: x"},
		})
	})
}

func TestADroppedCommandKeepsTheResponseThatMembersCompareAndStaysKnown(t *testing.T) {
	put := func(sequence uint64, key string) []byte {
		header, _ := commandHeader(sessionCodec{}, &api.Session{Id: 1, Sequence: sequence}, 0)
		command, _ := kv.AppendPut(header, key, nil)
		return command[1:]
	}
	m, open := newStoreMachine(1, 1), []byte{sessionCommand, 0}
	session.PutOpen(open[1:])
	m.Apply(1, open)
	first := bytes.Clone(m.Apply(2, put(5, "a")))
	m.Apply(3, put(4, "overtaken"))
	if second := m.Apply(4, put(5, "b")); !bytes.Equal(first, second) {
		t.Errorf("the responses are %v and %v", first, second)
	}
	m.Apply(5, put(6, "b"))
	if m.reused.isDropped(put(5, "a")) || !m.reused.isDropped(put(5, "b")) || m.reused.isDropped(put(6, "b")) {
		t.Errorf("dropped: %v", m.reused.dropped)
	}
	if m.reused.isReused(1, 6) || m.reused.isReused(2, 5) {
		t.Error("commands with other numbers are hashed again")
	}
}

func TestAsManyRecentKeysAreKeptAsThereCanBeSessions(t *testing.T) {
	var r recent[bool]
	for key := range uint64(2*sessionsMax + 1) {
		r.put(key, true)
	}
	_, old := r.get(sessionsMax - 1)
	if _, kept := r.get(sessionsMax); old || !kept {
		t.Errorf("an old key: %v, a recent one: %v", old, kept)
	}
}
