package service

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// unreplicatedStore returns the store of cluster 7 without a server. It remembers so many changes.
func unreplicatedStore(events int) *host {
	k := &host{machine: newStoreMachine(events, 2)}
	k.clusterID.Store(7)
	return k
}

// storeDirectly changes the store without an entry in the log.
func (h *host) storeDirectly(key string, value []byte) {
	command, _ := kv.AppendPut([]byte{directCommand}, key, value)
	h.machine.Apply(1, command)
}

func putInSession(id, sequence uint64) putOperation {
	return putOperation{&api.PutRequest{Key: "key", Session: &api.Session{Id: id, Sequence: sequence}}}
}

func TestAKeyThatIsTooLongIsRefusedWithoutBeingRepeated(t *testing.T) {
	for bytes, want := range map[int]string{0: "a key of 0 bytes", kv.KeyBytesMax: "is not UTF-8", kv.KeyBytesMax + 1: "a key of 1025 bytes"} {
		if got := reasonAndText(checkWrittenKey(strings.Repeat("\xff", bytes))); !strings.HasPrefix(got, protocol.BadKey) || !strings.Contains(got, want) {
			t.Errorf("%d bytes: got %.100s, want %s", bytes, got, want)
		}
	}
}

func TestACommandInASessionIsAppliedOnceAndOnlyInItsOrder(t *testing.T) {
	k, codec := unreplicatedStore(1), sessionCodecOf(7)
	open := make([]byte, 1+session.OpenBytes)
	open[0] = sessionCommand
	session.PutOpen(open[1:])
	k.machine.Apply(5, open)
	for i, c := range []struct {
		write    putOperation
		revision uint64
		reason   string
	}{
		{putInSession(codec.encode(5), 2), 1, ""},
		{putOperation{&api.PutRequest{Key: "key"}}, 2, ""},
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
		answer, err := answerOf(c.write, k.machine.Apply(9, command[1:]))
		if reason, _ := errorinfo.Reason(err); reason != c.reason || answer.GetPut().GetRevision() != c.revision {
			t.Errorf("write %d: got %v and %v, want revision %d and %q", i, answer, err, c.revision, c.reason)
		}
	}
}

func TestACommandThatTheMachineDidNotCarryOutIsAnError(t *testing.T) {
	plain := putOperation{&api.PutRequest{}}
	for _, c := range []struct {
		write    write
		response []byte
		want     string
	}{
		{putInSession(5, 1), []byte{byte(session.TooLong)}, "RESPONSE_TOO_LONG: the command was applied"},
		{putInSession(5, 1), nil, "INTERNAL: a command was not carried out"},
		{plain, nil, "INTERNAL: the store did not accept a command: " + kv.Malformed.String()},
		{plain, append([]byte{byte(kv.TooLarge)}, make([]byte, 8)...), "INTERNAL: the store did not accept a command: " + kv.TooLarge.String()},
	} {
		if _, err := answerOf(c.write, c.response); !strings.HasPrefix(reasonAndText(err), c.want) {
			t.Errorf("%x: got %s, want %s", c.response, reasonAndText(err), c.want)
		}
	}
}
