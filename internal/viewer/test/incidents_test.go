package test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/viewer"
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
		page.waitFor(".incidents .row")
		page.picture("incident-" + colours)
		if got := ask[int64](page, `document.documentElement.scrollWidth`); got > width {
			t.Errorf("got a width of %d pixels, want %d", got, width)
		}
		if got := ask[string](page, "%s", faint); got != "" {
			t.Errorf("got texts that are hard to read, want none:\n%s", got)
		}
	}
}

// crowded is the address of a report with three outages within a second, and a planned restart.
func crowded(t *testing.T) string {
	t.Helper()
	type object = map[string]any
	timeline := object{"from": 0, "to": 60_000, "writes": []int{0}, "slowest": []int{0}, "lanes": []object{}}
	var incidents, groups []object
	for i, section := range []string{"noticed", "noticed", "noticed", "planned"} {
		incidents = append(incidents, object{
			"start": time.UnixMilli(10_000 + 300*int64(i)), "seconds": 0.2, "text": section, "timeline": timeline,
			"evidence": []string{}, "advice": []string{},
		})
		groups = append(groups, object{"section": section, "entries": []int{i}})
	}
	incidents[3]["effect"] = "none"
	incidents[0]["zone"], incidents[0]["offset"] = "BST", 3600
	var report viewer.Report
	report.SetIncidents(object{"zone": "GMT", "offset": 0, "notes": []string{}, "timeline": timeline, "incidents": incidents, "groups": groups})
	return saved(t, &report)
}

func TestOfMarksThatAreCloseOnlyTheGravestHasItsNumber(t *testing.T) {
	page := open(t, crowded(t), 390, 800, "light")
	if got := ask[string](page, `document.querySelector('div[data-lane="numbers"]').textContent`); got != "1" {
		t.Errorf("got the numbers %q, want 1", got)
	}
}

func TestAnIncidentFromBeforeAChangeOfTheClocksNamesItsOwnZone(t *testing.T) {
	page := open(t, crowded(t), 390, 800, "light")
	page.expect(`[...document.querySelectorAll('.headline, b[data-lane="times"]')].slice(0, 3).map((one) => one.textContent).join("; ")`,
		"GMT; 1. Thu 01:00:10 BST, noticed; 2. Thu 00:00:10, noticed")
}

func TestAPlannedRestartIsFoldedUntilItsMarkIsClicked(t *testing.T) {
	page := open(t, crowded(t), 390, 800, "light")
	const isOpen = `document.querySelector(".fold").open`
	before := ask[bool](page, isOpen)
	ask[any](page, `document.querySelector(".lanes button.mild").click()`)
	if after := ask[bool](page, isOpen); before || !after {
		t.Errorf("got open: %t and then %t, want false and then true", before, after)
	}
}
