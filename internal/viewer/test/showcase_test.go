package test

import (
	"path/filepath"
	"regexp"
	"testing"
)

// The README promises this report. If a change to the simulator spoils the seed in the bug's header, choose another
// seed whose failure shrinks to a few dozen steps.
func TestTheShowcaseShowsAnAcknowledgedWriteThatIsLost(t *testing.T) {
	needs(t, "chromium")
	report := filepath.Join(t.TempDir(), "report.html")
	if code := command(t, "go", "run", "./tools/bugs", "--explain", "answers-term-blind", "-o", report); code != 0 {
		t.Fatalf("got exit code %d, want 0", code)
	}
	page := open(t, "file://"+report, 1280, 920, "light")
	page.picture("showcase")
	for part, want := range map[string]string{
		"h1":          `^A client's write was acknowledged, but is lost\.$`,
		".bug":        `A server acknowledges a write`,
		".symptom":    `Client \d+ sends .*write \d+.*discards that write.*Client \d+ gets an acknowledgement`,
		".rows":       `client \d+ sends`,
		".row.broken": `client \d+ gets an acknowledgement`,
		"#recordings": `The failure in [1-3]\d steps`,
	} {
		got := ask[string](page, `document.querySelector(%q)?.textContent ?? ""`, part)
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got %q, want %s", part, got, want)
		}
	}
}
