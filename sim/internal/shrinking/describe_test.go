package shrinking

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
)

func TestAShrunkStoryMentionsARoutineMessageOnlyIfItHasAnEffect(t *testing.T) {
	ignored := &trace.Message{ID: 1, Kind: "HeartbeatReply", From: 2, To: 1}
	decisive := &trace.Message{ID: 2, Kind: "HeartbeatReply", From: 3, To: 1}
	writer := storyWriter{sentIn: map[uint64]uint64{}}
	for _, e := range []trace.Event{
		{Step: 0, Kind: trace.Start, Server: 1, State: &trace.State{Role: "leader", Term: 2}},
		{Step: 1, Kind: trace.Send, Server: 2, Message: ignored},
		{Step: 2, Kind: trace.Send, Server: 3, Message: decisive},
		{Step: 3, Kind: trace.Crash, Server: 2},
		{Step: 4, Kind: trace.Step, Server: 1, Message: ignored},
		{Step: 5, Kind: trace.Step, Server: 1, Message: decisive, State: &trace.State{Role: "leader", Term: 2, Commit: 1}},
	} {
		writer.add(&e)
	}
	want := "   2  server 3 sends its HeartbeatReply to server 1\n" +
		"   3  server 2 goes down\n" +
		"   5  as leader of term 2 server 1 commits up to entry 1\n"
	if got := writer.story(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
