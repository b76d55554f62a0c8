package soak

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestABackupMustHaveAllThatWasAcknowledged(t *testing.T) {
	folder, store := t.TempDir(), kv.New(1)
	file, empty := filepath.Join(folder, "a.backup"), make([]byte, store.SnapshotBytes())
	store.Save(empty)
	if checkScheduled(folder, &contents{}, newLedger()) == nil {
		t.Error("got a recent backup in an empty folder, want an error")
	}
	if err := errors.Join(os.WriteFile(file, empty, 0o600), checkScheduled(folder, &contents{}, newLedger())); err != nil {
		t.Errorf("got %v, want a recent backup", err)
	}
	expectFinding(t, checkScheduled(folder, &contents{revision: 1}, newLedger()), "(?s).*lost: a backup is at revision 0")
	if err := os.WriteFile(file, empty[1:], 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := checkBackup(file, &contents{}, newLedger())
	expectFinding(t, err, "lost: a backup can't be read")
}

func TestOnlyWritesThatWereSentExplainADifferenceFromEarlierContents(t *testing.T) {
	earlier, since := &contents{revision: 5, items: map[string]item{"a": {"old", 4}, "b": {"old", 5}}}, newLedger()
	since.allowUnknown(write{"a", "sent"})
	since.allowUnknown(write{key: "b"})
	for _, test := range []struct {
		items map[string]item
		want  string
	}{
		{map[string]item{"a": {"old", 8}, "b": {"old", 9}}, ""},
		{map[string]item{"a": {"sent", 6}}, ""},
		{map[string]item{"b": {"old", 5}}, "lost: it lacks the key a"},
		{map[string]item{"a": {"sent", 3}}, `lost: it has "sent" for a`},
		{map[string]item{"a": {"other", 6}}, `invented: it has "other" for a`},
		{map[string]item{"a": {"old", 4}, "c": {"sent", 6}}, `invented: it has "sent" for c`},
	} {
		expectFinding(t, (&contents{revision: 9, items: test.items}).checkFollows("it", earlier, since), test.want)
	}
}

func TestANewClusterMayApplyOnlyTheWritesThatWereInFlight(t *testing.T) {
	lost, acknowledged, inFlight := newLedger(), write{"a", "acknowledged"}, write{"a", "in flight"}
	lost.begin(acknowledged)
	lost.begin(inFlight)
	expectFinding(t, lost.finish(acknowledged, 1, nil), "")
	next := lost.end()
	expectFinding(t, next.checkApplied(inFlight, 7), "")
	expectFinding(t, next.checkApplied(acknowledged, 8), "invented")
	if lost.begin(inFlight) {
		t.Error("got a write that begins in a lost cluster, want none")
	}
}

func TestACallMustEndInTimeWithAResultOrAReason(t *testing.T) {
	for _, test := range []struct {
		takes        time.Duration
		err          error
		reason, want string
	}{
		{},
		{err: errors.New("refused"), reason: "NO_LEADER"},
		{err: errors.New("refused"), want: "silent: a put at server 2 failed without a reason"},
		{takes: callTimeout + time.Millisecond, want: "silent: a put at server 2 had no response"},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			c := call{name: "a put", within: callTimeout, send: func(context.Context) (string, error) {
				time.Sleep(test.takes)
				return test.reason, test.err
			}}
			_, err := c.check(t.Context(), 2)
			expectFinding(t, err, test.want)
		})
	}
}

func TestAClusterIsHealthyOnlyIfAllServersAre(t *testing.T) {
	const voter = `{"role": "follower", "part": "voter", "applied": 9}`
	for third, healthy := range map[string]bool{
		voter: true,
		`{"role": "", "part": "voter", "applied": 9}`:                              false,
		`{"role": "follower", "part": "learner", "applied": 9}`:                    false,
		`{"role": "follower", "part": "voter", "applied": 8}`:                      false,
		`{"role": "follower", "part": "voter", "applied": 9, "differs_from": [1]}`: false,
	} {
		var s status
		if err := json.Unmarshal([]byte(`{"leader": 1, "settled": true, "servers": [`+voter+","+voter+","+third+"]}"), &s); err != nil {
			t.Fatal(err)
		}
		if err := s.checkHealthy(3, 9); (err == nil) != healthy {
			t.Errorf("%s: %v", third, err)
		}
	}
}

func TestAServerThatPresentsAnotherCertificateIsNoticed(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	address, security := server.Listener.Addr().String(), server.Client().Transport.(*http.Transport).TLSClientConfig
	if err := checkPresents(t.Context(), address, security, server.Certificate().Raw); err != nil {
		t.Error(err)
	}
	if err := checkPresents(t.Context(), address, security, []byte("renewed")); err == nil || !strings.Contains(err.Error(), "renewed certificate") {
		t.Error(err)
	}
}

func TestAStepThatThisMachineCannotDoIsSkippedWithTheReasonUnlessTheRunMustBeComplete(t *testing.T) {
	r := newRun(&Options{NoDisks: errors.New("no privileges"), Only: []string{"kill", "disk_full", "all_disks_full", "unplug"}})
	r.noNetwork = errors.New("no network")
	if got, err := r.possibleSteps(); err != nil || len(got) != 1 || got[0].name != "kill" {
		t.Errorf("got the steps %v and %v, want only kill", got, err)
	}
	var text strings.Builder
	r.report.WriteText(&text)
	for _, want := range []string{"Skipped all_disks_full, disk_full: no privileges.", "Skipped unplug: no network."} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("got %s, want %q in it", text.String(), want)
		}
	}
	r.Complete = true
	if _, err := r.possibleSteps(); err == nil || !strings.Contains(err.Error(), "no network") {
		t.Errorf("got %v for a complete run, want the reason for unplug", err)
	}
}

func TestACompleteRunLastsUntilEachStepIsDoneAndGrowthCanBeJudged(t *testing.T) {
	judged := &processSamples{length: shortestLife, taken: samplesMin}
	for name, test := range map[string]struct {
		done    int
		longest *processSamples
		only    []string
		want    bool
	}{
		"a step is due":        {0, judged, nil, false},
		"growth is due":        {1, &processSamples{}, nil, false},
		"only steps are named": {1, &processSamples{}, []string{"idle"}, true},
		"nothing is due":       {1, judged, nil, true},
	} {
		r := newRun(&Options{Complete: true, Only: test.only})
		r.report.Steps[idle.name], r.longest = test.done, test.longest
		if got := r.isOver([]step{idle}); got != test.want {
			t.Errorf("%s: got %v for whether the run is over, want %v", name, got, test.want)
		}
	}
}

func TestTheReportKeepsTheLastStepsAndAllTotals(t *testing.T) {
	var r Report
	for second := range 3 * calendarMax {
		r.record(&Entry{Second: second, ClientImpact: ClientImpact{Writes: 1}})
	}
	if len(r.Calendar) != calendarMax || r.Calendar[0].Second != 2*calendarMax || r.Writes != 3*calendarMax {
		t.Errorf("%d steps from %d on, %d writes", len(r.Calendar), r.Calendar[0].Second, r.Writes)
	}
}
