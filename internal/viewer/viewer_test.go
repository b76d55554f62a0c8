package viewer

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
)

func TestAReportHoldsEveryModuleAndEscapesWhatItIsGiven(t *testing.T) {
	r := Report{Title: "<b>"}
	recording := r.Record("", trace.Heading{Title: `"</script>`})
	recording.Add(&trace.Event{Kind: trace.Fault, Text: "</script>"})
	var page strings.Builder
	if err := r.Write(&page); err != nil {
		t.Fatal(err)
	}
	text := page.String()
	for _, asked := range []string{"<b>", `title=""`, `from "./`, "href=", "src="} {
		if strings.Contains(text, asked) {
			t.Errorf("the page holds %q", asked)
		}
	}
	if strings.Count(text, "<script") != strings.Count(text, "</script>") {
		t.Error("a script ends where it should not")
	}
	if strings.Index(text, `import "report.js"`) > strings.Index(text, "data-recording=") {
		t.Error("a page whose end is missing could not say so")
	}
}
