package test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// pausedSession is the fragment of a paused cluster of five servers that has a leader.
const pausedSession = "#seed=2&servers=5&event=300"

// movesMade lists the player's moves, with the servers numbered from 1.
func movesMade(page *tab) string {
	page.Helper()
	return ask[string](page, `playground.game.moves.map(({ name, choices }) => name + " " + (choices[0] + 1)).join()`)
}

// touch taps a point, and waits until the page has drawn the result.
func (t *tab) touch(point *input.TouchPoint) {
	t.Helper()
	for _, event := range []input.DispatchTouchEventParams{
		{Type: input.DispatchTouchEventTypeTouchStart, TouchPoints: []*input.TouchPoint{point}},
		{Type: input.DispatchTouchEventTypeTouchEnd, TouchPoints: []*input.TouchPoint{}},
	} {
		_, err := chromedp.Call(t.browser, input.DispatchTouchEvent, event)
		t.must(err)
	}
	ask[any](t, `new Promise(requestAnimationFrame).then(() => new Promise(requestAnimationFrame))`)
}

// middleOf is the middle of an element, where it is on the screen now.
func (t *tab) middleOf(selector string) *input.TouchPoint {
	t.Helper()
	at := ask[[2]float64](t, `new Promise(requestAnimationFrame).then(() => {
		const { x, y, width, height } = document.querySelector(%q).getBoundingClientRect();
		return [x + width / 2, y + height / 2];
	})`, selector)
	return &input.TouchPoint{X: at[0], Y: at[1]}
}

func TestOneOrTwoTapsOnAServerOnlyOpenItsMenu(t *testing.T) {
	page := open(t, playground(t)+pausedSession, 390, 640, "light")
	const moment = `playground.time + " ns, scrolled by " + scrollY`
	for _, screen := range []struct{ height, scrolled int64 }{{640, 0}, {667, 0}, {720, 0}, {780, 0}, {700, 220}} {
		page.do(chromedp.EmulateViewport(390, screen.height, chromedp.EmulateMobile, chromedp.EmulateTouch))
		for server := 1; server <= 5; server++ {
			page.do(chromedp.KeyEvent(kb.Escape))
			ask[any](page, `scrollTo(0, %d)`, screen.scrolled)
			finger := page.middleOf(fmt.Sprintf(`[data-server="%d"] .body`, server))
			before := ask[string](page, moment)
			page.touch(finger)
			page.touch(finger)
			if moves, now := movesMade(page), ask[string](page, moment); moves != "" || now != before {
				t.Fatalf("%+v, server %d: got the moves %q at %s, want none at %s", screen, server, moves, now, before)
			}
			got := ask[string](page, `((menu) => menu?.getBoundingClientRect().top >= 0 &&
				menu.getBoundingClientRect().bottom <= innerHeight ? menu.ariaLabel : "")(document.querySelector(".menu"))`)
			if want := fmt.Sprint("Server ", server); got != want {
				t.Fatalf("%+v: got the menu %q in sight, want %q", screen, got, want)
			}
		}
		page.picture(fmt.Sprint("touch-", screen.height))
	}
	page.touch(page.middleOf(".menu .actions button"))
	if !page.eventually(`playground.game.moves.length > 0`) || movesMade(page) != "crash 5" {
		t.Errorf("got the moves %q from a tap on Crash, want crash 5", movesMade(page))
	}
}

func TestOnlyItsOwnKeyHarmsAServer(t *testing.T) {
	page := open(t, playground(t)+pausedSession, 1280, 800, "light")
	typed := func(keys string, modifiers ...chromedp.Modifier) chromedp.Action[chromedp.Void] {
		return chromedp.KeyEvent(keys, chromedp.KeyModifiers(modifiers...))
	}
	for _, trial := range []struct {
		name, want string
		keys       []chromedp.Action[chromedp.Void]
	}{
		{"Space", "", []chromedp.Action[chromedp.Void]{typed("4  ")}},
		{"Enter", "", []chromedp.Action[chromedp.Void]{typed("4" + kb.Enter)}},
		{"Ctrl+C", "", []chromedp.Action[chromedp.Void]{typed("4"), typed("c", chromedp.ModifierCtrl)}},
		{"Meta+C", "", []chromedp.Action[chromedp.Void]{typed("4"), typed("c", chromedp.ModifierMeta)}},
		{"Alt+P", "", []chromedp.Action[chromedp.Void]{typed("4"), typed("p", chromedp.ModifierAlt)}},
		{"a server that does not exist", "", []chromedp.Action[chromedp.Void]{typed("47c")}},
		{"another server", "crash 2", []chromedp.Action[chromedp.Void]{typed("42c")}},
		{"Tab and Enter", "crash 3", []chromedp.Action[chromedp.Void]{typed("3" + kb.Tab + kb.Tab + kb.Enter)}},
	} {
		ask[any](page, `playground.open(%q)`, pausedSession)
		page.do(trial.keys...)
		if got := movesMade(page); got != trial.want {
			t.Errorf("%s: got the moves %q, want %q", trial.name, got, trial.want)
		}
	}
	for _, control := range []string{".forth", `[data-server="1"] .body`} {
		ask[any](page, `playground.run(false)`)
		page.click(control)
		if page.do(typed(" ")); !ask[bool](page, `playground.playing`) {
			t.Errorf("got no effect of Space after a click on %s, want it to run", control)
		}
	}
}

// onScreen describes the moment that a page shows.
func onScreen(page *tab) string {
	page.Helper()
	return ask[string](page, `new Promise(requestAnimationFrame).then(() => [
		playground.playing ? "running" : "paused",
		...[...document.querySelectorAll(".time, #hash, #caption .says, .machine")].map((e) => e.textContent),
	].join("\n"))`)
}

// visit loads an address afresh, as the recipient of a link does.
func (t *tab) visit(address string) {
	t.Helper()
	t.do(chromedp.Navigate("about:blank"), chromedp.Navigate(address))
	if !t.eventually(`window.playground`) {
		t.Fatalf("got no playground at %s, want one", address)
	}
}

func TestASharedLinkOpensTheMomentThatWasOnTheScreen(t *testing.T) {
	address := playground(t)
	page := open(t, address, 1280, 800, "light")
	for name, trial := range map[string]struct{ fragment, prepare string }{
		"rewound":            {pausedSession, `playground.act("crash", 0), playground.game.reach(5e9), playground.look(1.5e9)`},
		"between two events": {pausedSession, `playground.game.reach(5e9), playground.look(5e9)`},
		"rewound story":      {"#story=5-figure-8", `playground.last(), playground.look(playground.game.captions[3].at)`},
		"at a caption":       {"#story=3-half-deaf", `playground.look([1, 2, 3].reduce((at) => playground.game.playUntil(at, 6e10), 0))`},
		"end of a story":     {"#story=8-wiped-disk", `playground.last()`},
	} {
		page.visit(address + trial.fragment)
		ask[any](page, "%s", trial.prepare)
		want := onScreen(page)
		page.click("#choices button:last-child")
		page.visit(ask[string](page, `location.href`))
		if got := onScreen(page); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestALinkOpensItsOwnRunOrIsRefused(t *testing.T) {
	address := playground(t)
	page := open(t, address+pausedSession, 1280, 800, "light")
	ask[any](page, `playground.act("crash", 0), playground.game.reach(4e9), playground.look(4e9), playground.act("cut", 1, 2)`)
	whole := ask[string](page, `location.hash`)
	refused := []string{"#story=4-stale-read&event=500", "#seed=2&servers=5&moves=300-1", "#seed=2&servers=5&moves=300-1-crash-0&event=30"}
	for end := len("#hash=1"); end < len(whole); end += 7 {
		refused = append(refused, whole[:end])
	}
	for _, link := range refused {
		got := ask[string](page, `playground.open(%q).then(() => document.querySelector("#caption").textContent)`, link)
		if !strings.Contains(got, "This link can't be opened") || strings.Contains(got, `""`) {
			t.Errorf("%s: got %q, want a refusal", link, got)
		}
	}
	page.visit(address + refused[0])
	page.shows("#caption", "This link can't be opened")
	page.shows("#stories", "Partitioned leader")

	// Release 0.14.0 made this link, and showed this hash.
	page.visit(address + "#seed=2&servers=5&moves=370-1dm4etc-crash-1&event=561")
	page.shows("#hash", "0e219668afa044bb")
}

func TestAReloadKeepsASessionThatWasOnlyWatched(t *testing.T) {
	page := open(t, playground(t), 1280, 800, "light")
	ask[any](page, `playground.game.reach(playground.time = 5e9)`)
	if !page.eventually(`(window.first ??= history.state?.address) !== history.state?.address`) {
		t.Error("got no saves of a running session, want one after another")
	}
	page.do(chromedp.Reload(), chromedp.WaitReady(`html[data-ready="true"]`))
	page.shows("#caption", "A saved session")
	if got := ask[float64](page, `playground.time`); got < 5e9 {
		t.Errorf("got the time %v ns, want at least 5e9", got)
	}
}

func TestTheOriginalRunCanBeReachedFromAnyBranch(t *testing.T) {
	page := open(t, playground(t)+pausedSession, 1280, 800, "light")
	want := ask[string](page, `playground.game.hash`)
	for server := range 2 {
		ask[any](page, `playground.look(playground.time / 2), playground.act("crash", %d)`, server)
		page.shows("#caption", "the run branches here")
		page.click(".run")
		page.click(".run")
	}
	page.do(chromedp.Reload(), chromedp.WaitReady(`html[data-ready="true"]`))
	page.shows("#caption", "Back to the original run")
	page.click(".undo")
	page.shows("#hash", want)
}

func TestTheLeaderShowsThatItHasTheFocus(t *testing.T) {
	page := open(t, playground(t)+pausedSession, 1280, 800, "light")
	page.do(chromedp.KeyEvent(kb.Tab))
	ask[any](page, `document.querySelector(".machine.leader").focus()`)
	page.picture("focus")
	const marked = `[...document.querySelectorAll(".machine")]
		.filter((server) => getComputedStyle(server.querySelector(".body")).outlineStyle !== "none")
		.map((server) => server.classList.value).join()`
	if got := ask[string](page, marked); !strings.Contains(got, "leader") || strings.Contains(got, ",") {
		t.Errorf("got a mark on %q, want one on the leader alone", got)
	}
}
