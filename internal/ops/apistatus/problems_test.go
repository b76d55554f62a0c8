package apistatus

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/problems"
)

func TestANoticeIsNoWarningForTheToolsOfEarlierReleases(t *testing.T) {
	for kind, want := range map[*problems.Kind]int{problems.DoubtfulSetting: 0, problems.WrongSetting: 1} {
		var status api.StatusResponse
		AddProblems(&status, []problems.Problem{{Kind: kind, Facts: []any{"a text"}}})
		if got := status.GetWarnings(); len(got) != want {
			t.Errorf("%s: got the warnings %q, want %d", kind.Name, got, want)
		}
	}
}
