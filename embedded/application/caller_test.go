package application_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// runRequests starts a sum of bytes on a flash, whose task makes some requests in turn. An empty one is a question. The
// task sets no deadline, so only its answers wake it in time.
func runRequests(d *fakeBoard, device nor.Device, requests ...string) (answers []string) {
	sum := make([]byte, 1)
	p := &application.Program{Machine: &application.BytesMachine{State: sum, Update: func(c []byte) { sum[0] += c[0] }}}
	if len(requests) > 0 {
		caller := application.CallerFor(p)
		p.Task = func(raft.Instant) raft.Instant {
			if a := caller.Answer(); a != nil {
				answers = append(answers, fmt.Sprint(a.Reason, a.Body, application.Leader()))
			}
			if next := len(answers); next < len(requests) && requests[next] == "" {
				caller.Ask(nil)
			} else if next < len(requests) {
				caller.Call([]byte(requests[next]))
			}
			return embedded.Never
		}
	}
	log, _ := application.FlashLog(device)
	d.found(log, p)
	return answers
}

func TestATaskIsWokenWithEachAnswer(t *testing.T) {
	requests := slices.Repeat([]string{"\x00", "", strings.Repeat("\x00", 235), strings.Repeat("\x01", 236)}, 10)
	got := runRequests(&fakeBoard{t: t}, flash.New(w25q16jv.shape, noFaults{}), requests...)
	want := slices.Repeat([]string{"ok [0] 1", "ok [0] 1", "ok [0] 1", raft.TooLarge.String() + " [] 1"}, 10)
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAProgramThatGainsACallerKeepsItsSnapshotAndLog(t *testing.T) {
	d, device := &fakeBoard{t: t}, flash.New(w25q16jv.shape, noFaults{})
	runRequests(d, device)
	for _, line := range []string{"propose 01", "compact", "propose 02"} {
		d.enter(line)
	}
	if got, want := runRequests(d, device, "", "\x04"), []string{"ok [3] 1", "ok [7] 1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAProgramKeepsItsOwnCommandNamedReplace(t *testing.T) {
	d := &fakeBoard{t: t}
	d.found(application.RAMLog(), &application.Program{
		Machine: &application.BytesMachine{State: []byte{7}},
		Parse:   func(_, _ []byte) (int, bool) { return 1, true },
	})
	d.expect("replace 1", "done 07")
}

func TestTheLogShowsCallsAsTheProgramMadeThem(t *testing.T) {
	d := &fakeBoard{t: t}
	runRequests(d, flash.New(w25q16jv.shape, noFaults{}), "\x04\x05")
	d.enter("propose 06")
	d.expect("log", "log 1 a new leader\nlog 2 a new caller\nlog 3 0405\nlog 4 06\ndone")
}
