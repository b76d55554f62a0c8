package test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// The steps share one cluster and one tab, because each would otherwise wait for its own election and incidents.
func TestTheConsoleStaysTrueAndKeepsItsReadersPlace(t *testing.T) {
	t.Setenv("TZ", "Asia/Kolkata")
	c := startCluster(t)
	c.write(t)
	t.Setenv("TZ", "America/Los_Angeles")
	host, other := c.Leader%3+1, (c.Leader+1)%3+1
	page := open(t, c.Nodes[host-1].Console, 1280, 600, "light")
	for _, step := range []struct {
		name string
		run  func(*tab)
	}{
		{"an incident that was opened by keyboard stays while a later one appears", func(page *tab) { readAnIncident(page, c, other) }},
		{"all times are in the server's zone", expectIndianTimes},
		{"a selection survives in a table that changes", func(page *tab) { selectInATable(page, c) }},
		{"an open incident stays in view when a graver one takes its place", displaceAnIncident},
		{"a frozen host makes the data stale until it returns", func(page *tab) { freezeTheHost(page, c, host) }},
		{"a dead host shows in the title of a hidden tab", func(page *tab) { killTheHost(page, c, host) }},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.run(&tab{t, page.browser}) }) {
			return
		}
	}
}

func (c *running) write(t *testing.T) {
	t.Helper()
	if out, err := c.command("kv", "put", "key", "value").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// expect compares the value of an expression with a text.
func (t *tab) expect(expression, want string) {
	t.Helper()
	if got := ask[string](t, "String(%s)", expression); got != want {
		t.Errorf("%s: got %q, want %q", expression, got, want)
	}
}

func readAnIncident(page *tab, c *running, follower int) {
	page.shows("#verdict", "✓ healthy")
	page.must(c.up.Signal(syscall.SIGSTOP)) // Otherwise it would start the node again before a poll has missed it.
	c.signal(page.T, follower, os.Kill)
	page.shows("#history", fmt.Sprintf("Server %d does not answer", follower))
	page.must(c.up.Signal(syscall.SIGCONT))
	first := fmt.Sprintf("erver %d had crashed", follower)
	page.shows(".incidents", first)
	page.shows("#verdict", "Writes survive")
	isReached := fmt.Sprintf(`document.activeElement.matches(".headline") && document.activeElement.textContent.includes(%q)`, first)
	for presses := 0; !ask[bool](page, "%s", isReached); presses++ {
		if presses == 60 {
			page.Fatalf("got no focus on %q after %d presses of Tab, want it", first, presses)
		}
		page.do(chromedp.KeyEvent(kb.Tab))
		if ask[bool](page, `document.activeElement.matches("details:not([open]) > summary")`) {
			page.do(chromedp.KeyEvent(kb.Enter))
		}
	}
	page.do(chromedp.KeyEvent(kb.Enter))
	selected := ask[string](page, `(getSelection().selectAllChildren(document.querySelector(".incidents .todo")), String(getSelection()))`)

	c.signal(page.T, c.Leader, os.Kill)
	page.shows(".incidents", fmt.Sprintf("erver %d had crashed", c.Leader))
	page.expect(isReached, "true")
	page.expect(`document.activeElement.ariaExpanded`, "true")
	page.expect(`getSelection()`, selected)
	page.do(chromedp.KeyEvent(kb.Enter))
	page.expect(`document.activeElement.ariaExpanded`, "false")
	page.do(chromedp.KeyEvent(kb.Enter))
}

func expectIndianTimes(page *tab) {
	page.expect(`Intl.DateTimeFormat().resolvedOptions().timeZone`, "America/Los_Angeles")
	page.shows("#verdict", "IST")
	page.shows(".lanes", "IST", "log entries per second")
	for _, part := range []string{".incidents", "#recent", "#history", "#elections"} {
		page.shows(part, ":")
		text := ask[string](page, `document.querySelector(%q).innerText`, part)
		times := regexp.MustCompile(`\d\d:\d\d:\d\d`).FindAllString(text, -1)
		if len(times) == 0 {
			page.Errorf("%s: got %q, want a time", part, text)
		}
		now := time.Now().In(time.FixedZone("IST", 5*3600+1800)).Format(time.TimeOnly)
		for _, got := range times {
			shown, _ := time.Parse(time.TimeOnly, got) // A time that is none is far from now.
			wanted, _ := time.Parse(time.TimeOnly, now)
			if apart := wanted.Sub(shown).Abs(); min(apart, 24*time.Hour-apart) > time.Hour {
				page.Errorf("%s: got %s, want a time near %s", part, got, now)
			}
		}
	}
}

func selectInATable(page *tab, c *running) {
	const indexes = `document.querySelector("#standing").textContent`
	page.do(chromedp.Focus(".lanes button"))
	ask[any](page, `(window.mark = document.activeElement, window.before = %s, getSelection().selectAllChildren(document.querySelector("#standing dt")))`, indexes)
	c.write(page.T)
	if !page.eventually(indexes + " !== before") {
		page.Fatal("got the same log indexes after a write, want higher ones")
	}
	page.expect(`getSelection()`, "this server's snapshot")
	page.expect(`document.activeElement === mark`, "true")
}

// displaceAnIncident gives the list its data directly, because real faults can't be ordered by their gravity at will.
func displaceAnIncident(page *tab) {
	got := ask[string](page, `import("../page/incidents.js").then(({ Incidents }) => {
		const timeline = { from: 0, to: 60000, writes: [0], slowest: [0], lanes: [] };
		const incident = (at, text) => ({ start: new Date(at).toISOString(), seconds: 1, effect: "no-writes", text, evidence: [text + " evidence"], advice: [], timeline });
		const history = (incidents, entries) => ({ offset: 0, notes: [], timeline, incidents, groups: [{ section: "noticed", repeats: "some", entries }] });
		const list = new Incidents(() => []);
		document.body.append(list.element);
		list.show(history([incident(10000, "mild")], [0]));
		list.element.querySelector(".headline").click();
		const evidence = list.element.querySelector(".why").firstChild;
		getSelection().setBaseAndExtent(evidence, 5, evidence, 13);
		list.show(history([incident(10300, "mild"), incident(30000, "grave")], [1, 0]));
		const state = [document.activeElement.textContent, document.activeElement.closest("details").open, getSelection()].join("; ");
		list.element.remove();
		return state;
	})`)
	if want := "Thu 00:00:10, mild; true; evidence"; got != want {
		page.Errorf("got the focus, the fold and the selection %q, want %q", got, want)
	}
}

func freezeTheHost(page *tab, c *running, host int) {
	page.do(chromedp.Focus("#latest"))
	c.signal(page.T, host, syscall.SIGSTOP) // Its port accepts connections, and never answers.
	defer c.signal(page.T, host, syscall.SIGCONT)
	page.shows("#stale", "Stale: this is the state of ", " IST.")
	page.shows("#verdict", "? unknown", "the server does not respond")
	page.expect(`(scrollTo(0, document.body.scrollHeight), [scrollY > 200, document.elementFromPoint(innerWidth / 2, 10).id])`, "true,stale")
	page.expect(`getComputedStyle(document.querySelector("main")).filter`, "grayscale(1)")
	c.signal(page.T, host, syscall.SIGCONT)
	page.shows("#verdict", "As seen by server")
	page.expect(`[document.querySelector("#stale").checkVisibility(), document.title.includes("Stale"), document.activeElement.id]`, "false,false,latest")
}

func killTheHost(page *tab, c *running, host int) {
	window, err := chromedp.Call(page.browser, browser.GetWindowForTarget, browser.GetWindowForTargetParams{})
	page.must(err)
	_, err = chromedp.Call(page.browser, browser.SetWindowBounds, browser.SetWindowBoundsParams{
		WindowID: window.WindowID, Bounds: &browser.Bounds{WindowState: browser.WindowStateMinimized},
	})
	page.must(err)
	if !page.eventually(`document.hidden`) {
		page.Fatal("got a visible tab in a minimized window, want a hidden one")
	}
	page.must(c.up.Signal(syscall.SIGSTOP)) // Otherwise it would start the node again.
	c.signal(page.T, host, os.Kill)
	page.shows("title", "? Stale")
	if got := ask[string](page, `document.querySelector("#verdict").textContent`); strings.Contains(got, "leads") {
		page.Errorf("got %q, want no leader", got)
	}
}
