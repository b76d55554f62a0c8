package explain

import (
	"strings"
	"testing"
)

func TestAPassingSeedIsExplainedToo(t *testing.T) {
	r := Report{Tool: "test"}
	r.Seeds(t.Context(), 7, 9)
	var page strings.Builder
	if err := r.Write(&page); err != nil || r.Rule != "" || r.Seed != 7 || strings.Count(page.String(), "data-recording") != 1 {
		t.Errorf("%v, seed %d breaks %q, in a page of %d bytes", err, r.Seed, r.Rule, page.Len())
	}
}
