package incidents

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/recording"
)

func (s *scene) page() *Page {
	h, always := Read([]recording.File{{Content: s.text()}}), time.Time{}
	return h.Page(h.Incidents(always, always), always, always)
}

func (s *scene) printed() string {
	var text strings.Builder
	s.page().WriteText(&text)
	return text.String()
}

func TestACrashLoopIsToldOnce(t *testing.T) {
	var s scene
	s.interrupted(6, "")
	if got := s.printed(); strings.Count(got, "This is a crash loop") != 1 || !strings.Contains(got, "worst of 6 times") {
		t.Errorf("got %q, want one crash loop of 6 times", got)
	}
}

func TestEachCrashOfALoopIsListedAsACrash(t *testing.T) {
	var s scene
	s.interrupted(6, "")
	var got []Fault
	for _, entry := range s.page().Incidents {
		got = append(got, entry.Faults...)
	}
	if want := slices.Repeat([]Fault{{Cause: Crash, Detail: CrashLoop, Servers: []uint32{3}}}, 6); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPlannedRestartsStandApartFromIncidents(t *testing.T) {
	var s scene
	s.interrupted(3, recording.Stopped)
	if got := s.printed(); !strings.HasPrefix(got, "There was no incident") || !strings.Contains(got, "3 planned restarts") {
		t.Errorf("got %q, want no incident and 3 planned restarts", got)
	}
}

func TestAServerThatStaysStoppedIsNoPlannedRestart(t *testing.T) {
	var s scene
	s.saw(1, 1, 0, 30, sign(recording.Silent, 2, 5, 30))
	s.saw(2, 1, 0, 5).Ended = recording.Stopped
	if got, want := s.page().Headline, "Server 2 was stopped."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheHeadlineIsTheWorstOutage(t *testing.T) {
	var s scene
	stalls := []recording.Sign{sign(recording.Stalled, 0, 2, 5), sign(recording.Stalled, 0, 10, 21)}
	s.steady(stalls, refusals(recording.NotAllowed, 9, 1, 29), refusals(recording.FullQuota, 2, 1, 29))
	if got, want := s.page().Headline, "No writes for 11 s. The cause is unknown."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRepetitionsDoNotCrowdOutAMilderIncident(t *testing.T) {
	var s scene
	s.interrupted(2*entriesMax, "")
	s.summaries[0].Ended = recording.Stopped
	if got, want := s.printed(), "1 planned restart"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

func TestTheWritesOfALeaderWithoutARecordingAreUnknown(t *testing.T) {
	var s scene
	s.failover()
	if got, want := s.page().Timeline.Unknown, [][2]int64{{sceneStart, sceneStart + 10*second}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAReplacementIsNoElection(t *testing.T) {
	var s scene
	s.saw(1, 1, 0, 30, sign(recording.Silent, 2, 5, 15), sign(recording.Replaced, 2, 14, 15))
	s.saw(2, 0, 15, 15)
	s.saw(2, 1, 15, 30)
	if got := s.printed(); !strings.Contains(got, "was replaced") || strings.Contains(got, "election") {
		t.Errorf("got %q, want a replacement without an election", got)
	}
}

func TestRefusalsByRulesAreListedButAreNoIncident(t *testing.T) {
	var s scene
	s.steady(nil, refusals(recording.NotAllowed, 9, 5, 20))
	if got := s.printed(); !strings.Contains(got, "refused 9 requests") || strings.Contains(got, "incident") {
		t.Errorf("got %q, want 9 refused requests and no incident", got)
	}
}

func TestFailedAnswersOfAnUnknownCauseHaveTheirReasonsAsEvidence(t *testing.T) {
	var s scene
	s.steady(nil, failed("INTERNAL", 5, 9))
	if got, want := s.printed(), "Server 2 answered 9 requests with INTERNAL."; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

func TestAnOutageHasNoWritesOnlyIfNoneWasCommitted(t *testing.T) {
	for writes, want := range map[uint64]string{0: "No writes for 20 s.", 3: "Writes stopped again and again for 20 s."} {
		var s scene
		s.saw(1, 1, 0, 10, sign(recording.Stalled, 0, 5, 10)).Writes = 100
		s.saw(1, 1, 10, 20, sign(recording.Stalled, 0, 10, 20)).Writes = writes
		s.saw(1, 1, 20, 30, sign(recording.Stalled, 0, 20, 25)).Writes = 100
		s.saw(2, 1, 0, 30)
		s.saw(3, 1, 0, 30)
		if got := s.page().Headline; !strings.HasPrefix(got, want) {
			t.Errorf("with %d writes: got %q, want %q", writes, got, want)
		}
	}
}

func TestTwoStallsWithABreakAreNotCalledOneOutage(t *testing.T) {
	var s scene
	s.steady([]recording.Sign{sign(recording.Stalled, 0, 2, 8), sign(recording.Stalled, 0, 9, 18)})
	if got, want := s.page().Headline, "Writes stopped again and again for 16 s."; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSlowWritesBeginAndEndWithTheSlownessOfTheLeader(t *testing.T) {
	var s scene
	s.steady([]recording.Sign{sign(recording.SlowDisk, 0, 5, 17), sign(recording.SlowWrites, 0, 6, 16)})
	if got, want := s.page().Headline, " for 12 s."; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

func TestAnOutageIsIntermittentIfItFillsLessThanFourFifthsOfItsIncident(t *testing.T) {
	for lasted, want := range map[int64]bool{8*second - 1: true, 8 * second: false} {
		h := &History{outages: spans{{0, lasted}}}
		if got := h.isIntermittent(span{0, 10 * second}); got != want {
			t.Errorf("an outage of %d ms in 10 s: got %t, want %t", lasted, got, want)
		}
	}
}

func TestALeaderLeadsFromWhenTheFirstServerKnewOfIt(t *testing.T) {
	var s scene
	s.saw(2, 1, 0, 11, sign(recording.Silent, 1, 10, 11))
	s.saw(2, 2, 11, 13, sign(recording.Silent, 1, 11, 13))
	s.saw(2, 2, 13, 30, sign(recording.Silent, 1, 13, 20))
	s.saw(3, 1, 0, 12, sign(recording.Silent, 1, 10, 12))
	s.saw(3, 2, 12, 30)
	got := Read([]recording.File{{Content: s.text()}}).electionsDuring(span{sceneStart + 10*second, sceneStart + 20*second})
	want := []string{"Server 2 led from " + timeOfDay(sceneStart+11*second) + ", after 1 election."}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNothingIsRecordedForATimeThatBeginsWhereTheRecordingsEnd(t *testing.T) {
	var s scene
	s.steady(nil)
	h := Read([]recording.File{{Content: s.text()}})
	page := h.Page(nil, time.UnixMilli(h.whole.to), time.Time{})
	if got, want := page.Headline, "Nothing is recorded for that time."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAFaultThatNobodyNoticedRanksAboveRefusalsByRules(t *testing.T) {
	var s scene
	s.steady(nil, refusals(recording.NotAllowed, 9, 15, 25), sign(recording.SlowDisk, 0, 5, 9))
	if got, want := s.page().Headline, "The disk of server 2 was slow."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheExaminedPeriodDoesNotReadAsTheLengthOfAnOutage(t *testing.T) {
	var s scene
	s.failover()
	p := s.page()
	if !strings.HasPrefix(p.Headline, "No writes for 1.0 s.") ||
		!strings.HasPrefix(p.Summary, "Between ") || !strings.HasSuffix(p.Summary, ", 1 incident affected clients.") {
		t.Errorf("got %q and %q", p.Headline, p.Summary)
	}
}

func TestAnAllClearNamesTheVotersWhoseRecordingsAreMissing(t *testing.T) {
	const caveat = ", but the recordings of server 3 are missing or incomplete."
	for name, test := range map[string]struct {
		play        func(*scene)
		isQualified bool
	}{
		"complete":     {func(s *scene) { s.saw(3, 1, 0, 300) }, false},
		"copied early": {func(s *scene) { s.saw(3, 1, 0, 290) }, false},
		"missing":      {func(*scene) {}, true},
		"broken off":   {func(s *scene) { s.saw(3, 1, 0, 100) }, true},
		"removed": {func(s *scene) {
			s.saw(1, 1, 300, 400).Voters, s.saw(2, 1, 300, 400).Voters = []uint32{1, 2}, []uint32{1, 2}
		}, false},
	} {
		var s scene
		s.saw(1, 1, 0, 300)
		s.saw(2, 1, 0, 300)
		test.play(&s)
		got := s.page().Headline
		if !strings.HasPrefix(got, "There was no incident") || strings.HasSuffix(got, caveat) != test.isQualified {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestALeaderThatHasRecordedItsOwnSilenceHadNoOutage(t *testing.T) {
	var s scene
	s.steady([]recording.Sign{sign(recording.Silent, 1, 0, 30)})
	if got := s.page().Incidents; len(got) > 0 {
		t.Errorf("got %q", got[0].Text)
	}
}

func TestAnOperationThatWasRetriedUntilItFailedIsNoSlowDisk(t *testing.T) {
	for ending, blamesSlowness := range map[recording.Ending]bool{recording.DiskError: false, recording.Stopped: true} {
		var s scene
		for id := range uint32(3) {
			stuck := sign(recording.SlowDisk, 0, 10, 40)
			stuck.Worst = 30 * second
			s.saw(id+1, 1, 0, 40, stuck, sign(recording.Stalled, 0, 10, 40)).Ended = ending
		}
		got := s.printed()
		if strings.Contains(got, "slow") != blamesSlowness || strings.Contains(got, "permissions") == blamesSlowness {
			t.Errorf("%s: got %q", ending, got)
		}
	}
}

func TestThePeriodHasOneZoneAndAnIncidentItsOwnIfTheClocksChangeInBetween(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Skip(err)
	}
	defer func(local *time.Location) { time.Local = local }(time.Local)
	time.Local = berlin
	var s scene
	s.interrupted(1, "")
	for _, one := range s.summaries { // Summer time begins just before the recordings end.
		one.Zero = time.Date(2027, time.March, 28, 1, 0, 0, 0, time.UTC).UnixMilli() - 14*second
	}
	page := s.page()
	if got, want := page.Summary, "between Sun 28 Mar 02:59:"; !strings.Contains(got, want) || !strings.Contains(got, "CEST") {
		t.Errorf("got %q, want %q and CEST", got, want)
	}
	if got := page.Incidents[0]; got.Zone != "CET" || got.Offset != 3600 {
		t.Errorf("got the zone %s with the offset %d, want CET and 3600", got.Zone, got.Offset)
	}
}
