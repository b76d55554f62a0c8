package service

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A repeatingMachine is a custom machine that repeats commands and questions, and counts them.
type repeatingMachine struct {
	statemachine.Machine
	commands, questions atomic.Int64
}

func (m *repeatingMachine) Apply(_ raft.Index, command []byte) []byte {
	return fmt.Appendf(nil, "command %d: %s", m.commands.Add(1), command)
}

func (m *repeatingMachine) Query(question []byte) []byte {
	return fmt.Appendf(nil, "question %d: %s", m.questions.Add(1), question)
}

func withRepeatingMachine(_ raft.ID, c *Config) { c.Machine = &repeatingMachine{Machine: kv.New(1)} }

func TestACustomMachineTakesCommandsAndQueriesOverHTTP(t *testing.T) {
	WithCluster(t, 1, withRepeatingMachine, func(c *VirtualCluster) {
		opened, err := c.Services[1].cluster.host.OpenSession(c.Ctx, nil)
		if err != nil {
			c.Fatal(err)
		}
		inSession := fmt.Sprint("POST /v1/apply?sequence=1&session=", opened.GetId())
		expectExchanges(c, 1, []httpExchange{
			{"POST /v1/apply?revision=1", "", 400, "nothing was applied"},
			{"POST /v1/apply?revision=", "", 400, "nothing was applied"},
			{"POST /v1/apply\nContent-Range: bytes 1-1/2", "", 400, "send the whole value"},
			{"POST /v1/apply?session=1", "", 400, "both must be numbers"},
			{"POST /v1/apply?sequence=1&session=1", "", 409, "SESSION_ENDED"},
			{"POST /v1/apply", "a", 200, "Content-Type: application/octet-stream|\n\ncommand 1: a|!null"},
			{inSession, "b", 200, "command 2: b"},
			{inSession, "b", 200, "command 2: b"},
			{"POST /v1/query\nContent-Range: bytes 1-1/2", "", 400, "send the whole value"},
			{"POST /v1/query?stale=never", "", 400, "must be a time"},
			{"POST /v1/query?lease=1", "c", 200, "\n\nquestion 1: c"},
			{"GET /v1/keys/a", "", 501, "WRONG_MACHINE"},
			{"GET /v1/watch", "", 501, "WRONG_MACHINE"},
		})
	})
}
