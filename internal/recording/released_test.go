package recording

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/checks/released"
)

func TestAReleasedSummaryWithProblemsAndFailedAnswersIsReadWhole(t *testing.T) {
	for _, sample := range released.All(t, "problems") {
		want, err := os.ReadFile(filepath.Join(released.Unpack(t, sample), "summary-0000000000000001"))
		if err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		for summary := range Decode(want) {
			if err := json.NewEncoder(&got).Encode(summary); err != nil {
				t.Fatal(err)
			}
		}
		if got.String() != string(want) {
			t.Errorf("got\n%s\nwant\n%s", &got, want)
		}
	}
}
