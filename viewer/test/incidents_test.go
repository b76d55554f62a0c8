package test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestACrashIsShownByTheConsoleAndLeadsToItsMessagesInTheReport(t *testing.T) {
	c, report := startCluster(t), filepath.Join(t.TempDir(), "report.html")
	run := func(arguments ...string) {
		if out, err := c.command(arguments...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	run("bench", "--clients", "1", "--for", "2s")
	c.signal(t, c.Leader, os.Kill)
	run("bench", "--clients", "1", "--for", "3s")
	want := fmt.Sprintf("erver %d had crashed", c.Leader)
	open(t, c.Nodes[c.Leader%len(c.Nodes)].Console, 1280, 800, "light").shows(".incidents", want)
	run("explain", "--cluster", "--since", "1h", "-o", report)
	for colours, width := range map[string]int64{"light": 1280, "dark": 400} {
		page := open(t, "file://"+report, width, 1500, colours)
		ask[any](page, `[...document.querySelectorAll(".lanes button")].find(({ title }) => title.includes(%q)).click()`, want)
		page.do(chromedp.WaitVisible(".incidents .row"))
		page.picture("incident-" + colours)
		if got := ask[int64](page, `document.documentElement.scrollWidth`); got > width {
			t.Errorf("got a width of %d pixels, want %d", got, width)
		}
		if got := ask[string](page, "%s", faint); got != "" {
			t.Errorf("got texts that are hard to read, want none:\n%s", got)
		}
	}
}
