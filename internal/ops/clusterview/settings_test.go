package clusterview

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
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
