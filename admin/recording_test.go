package admin

import (
	"testing"

	"github.com/driftless-raft/driftless/trace"
)

func TestALongRecordingIsCutToItsNewestEventsAndTheStateBeforeThem(t *testing.T) {
	newest := traceTail{limit: 10}
	for i := range uint64(95) {
		newest.add(&trace.Event{Step: i, Server: 2, Kind: trace.Step, State: &trace.State{Term: i}})
	}
	events := newest.events()
	if len(events) != 11 || events[0].Kind != trace.Start || events[0].Server != 2 || events[0].State.Term != 84 || events[1].Step != 85 || events[10].Step != 94 {
		t.Errorf("%d events are left, first %+v", len(events), events[0])
	}
}
