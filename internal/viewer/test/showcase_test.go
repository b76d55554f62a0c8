package test

import (
	"path/filepath"
	"regexp"
	"strings"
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

func TestFigure8EndsWithLogsThatShowTheIndexAndTermOfItsCaption(t *testing.T) {
	page := open(t, playground(t)+"#story=5-figure-8", 1280, 800, "light")
	ask[any](page, `playground.last()`)
	page.shows("#caption", "overwrites index")
	caption := ask[string](page, `playground.caption`)
	named := regexp.MustCompile(`index (\d+) with its term (\d+)`).FindStringSubmatch(caption)
	if named == nil {
		t.Fatalf("got %q, want an index and a term", caption)
	}
	got := ask[string](page, `[...document.querySelectorAll(".entry .index")].filter((index) => index.textContent === %q)
		.map((index) => index.parentNode.querySelector("text").textContent + " ").join("")`, named[1])
	if want := strings.Repeat(named[2]+" ", 5); got != want {
		t.Errorf("got the terms %q above index %s, want %q", got, named[1], want)
	}
}
