package service_test

import (
	"bytes"
	"errors"
	"strconv"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

// An echo responds with its command, and answers with its question twice.
type echo struct{ ledger.Ledger }

func (*echo) Apply(_ raft.Index, command []byte) []byte { return command }
func (*echo) Query(question []byte) []byte              { return bytes.Repeat(question, 2) }

// withRaisedLimits runs a test in which only the leader, server 1, has them so far.
func withRaisedLimits(t *testing.T, test func(c *fixtures.Cluster)) {
	t.Helper()
	fixtures.WithCluster(t, 3, func(id raft.ID, c *service.Config) {
		if c.Machine, c.Server.Storage.SegmentBytes = statemachine.Adapt(new(echo)), 12<<20; id == 1 {
			c.CommandBytes, c.ResponseBytes = protocol.CommandLimitMax, 2*protocol.CommandLimitMax
		}
	}, func(c *fixtures.Cluster) {
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, c.Leader()).Transfer(c.Ctx, &api.TransferRequest{To: 1})))
		test(c)
	})
}

func TestCommandsAndAnswersReachTheLimitsThatAProgramSets(t *testing.T) {
	withRaisedLimits(t, func(c *fixtures.Cluster) {
		through, longest := c.NewClient(), make([]byte, protocol.CommandLimitMax)
		if got, err := through.Apply(c.Ctx, longest); len(got) != len(longest) {
			c.Errorf("got a response of %d bytes and %v, want %d", len(got), err, len(longest))
		}
		if got, err := through.Query(c.Ctx, longest, client.Linearizable); len(got) != 2*len(longest) {
			c.Errorf("got an answer of %d bytes and %v, want %d", len(got), err, 2*len(longest))
		}
		if _, err := c.Services[1].Apply(c.Ctx, make([]byte, len(longest)+1)); !errors.Is(err, server.ErrTooLarge) {
			c.Errorf("one byte more: got %v, want %v", err, server.ErrTooLarge)
		}
	})
}

func TestALeaderWithALowerLimitReplicatesALongerCommand(t *testing.T) {
	withRaisedLimits(t, func(c *fixtures.Cluster) {
		c.Kill(3)
		expect.Success(c, expect.ErrOf(c.Services[1].Apply(c.Ctx, make([]byte, protocol.CommandLimitMax))))
		c.Kill(1)
		c.Start(3)
		expect.Success(c, c.Services[3].Barrier(c.Ctx))
	})
}

func TestOnlyTheRepetitionOfACommandLacksItsLongResponse(t *testing.T) {
	withRaisedLimits(t, func(c *fixtures.Cluster) {
		own, command := &api.Session{Sequence: 1}, make([]byte, protocol.ResponseBytesMax+1)
		_, _, err := c.Services[1].ApplyIn(c.Ctx, own, command)
		expect.Success(c, err)
		_, _, err = c.Services[1].ApplyIn(c.Ctx, own, command)
		expect.Outcome(c, err, protocol.ResponseTooLong, "was applied")
	})
}

func TestTheStatusHasTheLimitOfResponsesSoThatServersCanBeCompared(t *testing.T) {
	withRaisedLimits(t, func(c *fixtures.Cluster) {
		status, err := c.Services[1].StatusAt(c.Ctx, "")
		if got, want := status.GetSettings()["response-bytes"], strconv.Itoa(2*protocol.CommandLimitMax); got != want {
			c.Errorf("got %q and %v, want %q", got, err, want)
		}
	})
}
