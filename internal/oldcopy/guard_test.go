package oldcopy

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

var (
	testSettings = Settings{MaxBoots: 4, ElectionTimeout: 50, GenerationInterval: 100, ReportInterval: 10}
	peer2        = raft.Member{ID: 2, Incarnation: 1}
)

// durableLog returns a log of term 5.
func durableLog(commit, last raft.Index) Log {
	return Log{LogEnd: LogEnd{Term: 5, Last: last}, Commit: commit, Durable: last}
}

// secondBoot starts boot 22, at time 0 and with 7 entries. Boot 11 had the generations 1 to 3.
func secondBoot(peers ...raft.ID) *Guard {
	g := NewGuard(testSettings, &State{History: History{Boots: []Boot{{Number: 11, From: 1}}, Count: 3}})
	g.Start(0, 22, durableLog(0, 7), peers)
	return &g
}

func TestAServerIsAdmittedByAllItsPeersOrByTheTimeout(t *testing.T) {
	knowsMore := Answer{From: 3, Remembered: PeerRecord{Term: 6}}
	for name, c := range map[string]struct {
		answers []Answer
		waited  raft.Instant
		want    bool
	}{
		"no answer":                 {waited: 49},
		"the timeout":               {waited: 50, want: true},
		"one answer":                {answers: []Answer{{From: 2}}},
		"one peer is down":          {answers: []Answer{{From: 2}}, waited: 50, want: true},
		"all answers":               {answers: []Answer{{From: 2}, {From: 3}}, want: true},
		"a stranger's answer":       {answers: []Answer{{From: 2}, {From: 9}}},
		"an answer only to compare": {answers: []Answer{{From: 2}, {From: 3, CompareOnly: true}}},
		"a refusal":                 {answers: []Answer{{From: 2}, knowsMore, {From: 3}}, waited: 50},
		"a refusal after admission": {answers: []Answer{{From: 2}, {From: 3}, knowsMore}},
	} {
		g := secondBoot(2, 3)
		g.Advanced()
		g.Wait(1000)
		for _, answer := range c.answers {
			g.Answered(answer, durableLog(0, 7))
		}
		if g.Wait(1000 + c.waited); g.Admitted() != c.want {
			t.Errorf("%s: admitted: got %t, want %t", name, g.Admitted(), c.want)
		}
	}
}

func TestAStoreIsRefusedIfItLacksWhatAPeerRemembers(t *testing.T) {
	first, second := Generation{BootID: 11, Count: 3}, Generation{BootID: 22, Count: 4}
	for name, c := range map[string]struct {
		remembered PeerRecord
		ledTerm    raft.Term
		savedLate  bool // the second boot
		want       Reason
	}{
		"nothing":                   {},
		"all that there is":         {remembered: PeerRecord{Generation: second, Term: 5, Index: 12}},
		"one more entry":            {remembered: PeerRecord{Index: 13}, want: LacksEntry},
		"a later term":              {remembered: PeerRecord{Term: 6}, want: LacksTerm},
		"a later generation":        {remembered: PeerRecord{Generation: Generation{11, 4}}, want: LacksGeneration},
		"an unknown boot":           {remembered: PeerRecord{Generation: Generation{33, 2}}, want: LacksGeneration},
		"a commit that it knows":    {remembered: PeerRecord{Term: 4, Index: 10}, ledTerm: 4},
		"a commit that it forgot":   {remembered: PeerRecord{Term: 4, Index: 11}, ledTerm: 4, want: ForgotOwnCommit},
		"the next leader's commit":  {remembered: PeerRecord{Term: 5, Index: 11}, ledTerm: 4},
		"another leader's entry":    {remembered: PeerRecord{Term: 3, Index: 11}, ledTerm: 3},
		"what the next boot found":  {remembered: PeerRecord{Generation: first, Index: 7}},
		"more than that boot found": {remembered: PeerRecord{Generation: first, Index: 8}, want: LackedAtLaterBoot},
		"more, of an unsaved boot":  {remembered: PeerRecord{Generation: first, Index: 8}, savedLate: true},
		"more, after a downgrade":   {remembered: PeerRecord{Generation: Generation{BootID: 11}, Index: 8}},
	} {
		g := secondBoot()
		if c.savedLate {
			g.AdvanceFailed()
		}
		g.Advanced()
		g.ledTerm = c.ledTerm
		got, do := g.Answered(Answer{From: 2, Remembered: c.remembered, EntryTerm: 4}, durableLog(10, 12))
		if got.Reason != c.want || do.Save != (c.want != NotOlder) {
			t.Errorf("a peer remembers %s: got reason %d and %+v, want reason %d", name, got.Reason, do, c.want)
		}
	}
}

func TestReportsAndGenerationsFollowTheLogAtTheirIntervals(t *testing.T) {
	g := secondBoot()
	g.Advanced()
	for _, step := range []struct {
		name         string
		before       func()
		now          raft.Instant
		commit, last raft.Index
		want         Effects
		deadline     raft.Instant
	}{
		{name: "idle", last: 7, deadline: Never},
		{name: "the first commit", now: 1, commit: 1, last: 7, want: Effects{Report: true}, deadline: Never},
		{name: "the next, too soon", now: 10, commit: 2, last: 8, deadline: 11},
		{name: "its report", now: 11, commit: 2, last: 8, want: Effects{Report: true}, deadline: 100},
		{name: "a generation", now: 100, commit: 2, last: 8, want: Effects{Advance: true}, deadline: Never},
		{name: "it fails", before: g.AdvanceFailed, now: 199, commit: 2, last: 8, deadline: 200},
		{name: "the retry", now: 200, commit: 2, last: 8, want: Effects{Advance: true}, deadline: Never},
		{
			name: "it is saved", before: func() { g.Advanced() }, now: 201, commit: 2, last: 8,
			want: Effects{Report: true}, deadline: Never,
		},
		{name: "idle again", now: 900, commit: 2, last: 8, deadline: Never},
		{name: "all committed", now: 901, commit: 8, last: 8, want: Effects{Advance: true, Report: true}, deadline: Never},
	} {
		if step.before != nil {
			step.before()
		}
		if got := g.Update(step.now, durableLog(step.commit, step.last)); got != step.want || g.Deadline() != step.deadline {
			t.Errorf("%s: got %+v until %d, want %+v until %d", step.name, got, g.Deadline(), step.want, step.deadline)
		}
	}
}

func TestAGenerationIsReportedOnlyOnceItIsDurable(t *testing.T) {
	g := secondBoot()
	next := g.NextGeneration()
	if got, want := g.Report(Log{}).Generation, (Generation{BootID: 11, Count: 3}); got != want {
		t.Errorf("while it is written: got %+v, want %+v", got, want)
	}
	g.Advanced()
	if got, want := g.Report(Log{}).Generation, next.History.Generation(); got != want || want.BootID != 22 {
		t.Errorf("afterwards: got %+v, want %+v, of boot 22", got, want)
	}
}

func TestAPeerIsTurnedAwayOnlyIfAnotherOfItsBootsWasHeardMeanwhile(t *testing.T) {
	same, later := Generation{BootID: 1, Count: 5}, Generation{BootID: 2, Count: 6}
	remembered := PeerRecord{Generation: same, Term: 3, Index: 10}
	type outcome struct {
		accepted, saved bool
		index           raft.Index
	}
	for name, c := range map[string]struct {
		generation Generation
		answer     PeerRecord
		want       outcome
	}{
		"the same boot":           {generation: same, want: outcome{accepted: true, index: 12}},
		"a program without boots": {want: outcome{accepted: true, index: 12}},
		"a later boot":            {generation: later, answer: remembered, want: outcome{accepted: true, saved: true, index: 12}},
		"an earlier boot":         {generation: Generation{BootID: 2, Count: 4}, answer: remembered, want: outcome{index: 10}},
		"a copy without an entry": {generation: later, answer: PeerRecord{Term: 3, Index: 9}, want: outcome{index: 10}},
		"a copy without a term":   {generation: later, answer: PeerRecord{Term: 2, Index: 10}, want: outcome{index: 10}},
	} {
		g := NewGuard(testSettings, &State{Peers: []Peer{{Member: peer2, PeerRecord: remembered}}})
		do, accepted := g.PeerConnected(peer2, c.answer, Report{Generation: c.generation, Index: 12})
		if got := (outcome{accepted, do.Save, g.RecordOf(peer2).Index}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
		if got := g.Superseded(peer2, same); got != c.want.saved {
			t.Errorf("%s: the remembered boot is superseded: got %t, want %t", name, got, c.want.saved)
		}
	}
}
