package requests

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

func putInSession(id, sequence uint64) operations.Put {
	return operations.Put{PutRequest: &api.PutRequest{Key: "key", Session: &api.Session{Id: id, Sequence: sequence}}}
}

func TestACommandInASessionIsAppliedOnceAndOnlyInItsOrder(t *testing.T) {
	machine, codec := hosted.NewCustom(kv.New(1)), sessionCodecOf(7)
	open := make([]byte, 1+session.OpenBytes)
	open[0] = hosted.SessionCommand
	session.PutOpen(open[1:])
	machine.Apply(5, open)
	for i, c := range []struct {
		write    operations.Put
		revision uint64
		reason   string
	}{
		{putInSession(codec.encode(5), 2), 1, ""},
		{operations.Put{PutRequest: &api.PutRequest{Key: "key"}}, 2, ""},
		{putInSession(codec.encode(5), 2), 1, ""},
		{putInSession(codec.encode(5), 1), 0, protocol.SessionOvertaken},
		{putInSession(5, 3), 0, protocol.SessionEnded}, // an unencoded number of another cluster
		{putInSession(codec.encode(6), 1), 0, protocol.SessionEnded},
	} {
		d := demandOf(c.write, codec)
		command, err := d.command, d.invalid
		if err != nil {
			t.Fatal(err)
		}
		answer, err := answerOf(c.write, machine.Apply(9, command[1:]))
		if reason, _ := errorinfo.Reason(err); reason != c.reason || answer.GetPut().GetRevision() != c.revision {
			t.Errorf("write %d: got %v and %v, want revision %d and %q", i, answer, err, c.revision, c.reason)
		}
	}
}

func TestACommandThatTheMachineDidNotCarryOutIsAnError(t *testing.T) {
	plain := operations.Put{PutRequest: &api.PutRequest{}}
	for _, c := range []struct {
		write    operations.Write
		response []byte
		want     string
	}{
		{putInSession(5, 1), []byte{byte(session.TooLong)}, "RESPONSE_TOO_LONG: the command was applied"},
		{putInSession(5, 1), nil, "INTERNAL: a command was not carried out"},
		{plain, nil, "INTERNAL: the store did not accept a command: " + kv.Malformed.String()},
		{plain, append([]byte{byte(kv.TooLarge)}, make([]byte, 8)...), "INTERNAL: the store did not accept a command: " + kv.TooLarge.String()},
	} {
		if _, err := answerOf(c.write, c.response); !strings.HasPrefix(expect.ReasonAndText(err), c.want) {
			t.Errorf("%x: got %s, want %s", c.response, expect.ReasonAndText(err), c.want)
		}
	}
}
