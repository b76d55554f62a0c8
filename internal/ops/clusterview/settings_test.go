package clusterview

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestServersWithOtherRulesOrNoneAreNamed(t *testing.T) {
	for checksums, want := range map[[3]string]string{
		{"a", "a", "a"}: "",
		{"a", "a", ""}:  "No access rules are enforced at server 3.",
		{"a", "b", "a"}: "The access rules differ between servers.",
	} {
		all, got := inOrder(3), ""
		all.each(func(a *api.StatusResponse) {
			if checksum := checksums[a.GetId()-1]; checksum != "" {
				a.Settings = map[string]string{protocol.AccessSetting: checksum}
			}
		})
		for _, finding := range verdictOf(t, all[1], all.statusAt).Findings {
			got += finding.Text
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", checksums, got, want)
		}
	}
}

func TestAListedDifferenceOfRulesIsPrintedUnlessBothServersNowHaveTheSame(t *testing.T) {
	for name, test := range map[string]struct {
		situation func(answers)
		want      bool
	}{
		"the same rules": {func(answers) {}, false},
		"other rules":    {func(a answers) { a[3].Settings[protocol.AccessSetting] = "b" }, true},
		"no rules":       {func(a answers) { a[3].Settings = nil }, true},
		"a silent peer":  {func(a answers) { a.kill(3) }, true},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			all := inOrder(3)
			all.each(func(a *api.StatusResponse) { a.Settings = map[string]string{protocol.AccessSetting: "a"} })
			test.situation(all)
			all[2].Problems = []*api.Problem{{Kind: problems.OtherRules.Name, Peer: 3, Text: "its own words"}}
			if got := all.printed(t, 1); strings.Contains(got, "its own words") != test.want {
				t.Errorf("%s: got %q, want the problem: %t", name, got, test.want)
			}
		})
	}
}

func TestRulesAreCountedOnlyIfAllServersThatAnswerHaveThem(t *testing.T) {
	five := &api.StatusResponse{Settings: map[string]string{protocol.AccessSetting: "a"}, AccessRules: 5}
	for want, answers := range map[string][]*api.StatusResponse{
		"5 access rules":                                 {five, nil, five},
		"different access rules":                         {five, {}},
		"no access rules: every client can use all data": {{}, nil},
	} {
		if got := RulesOf(answers); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
