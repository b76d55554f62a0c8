package test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// An election is what a report says about a row in which a server wins after a timeout.
type election struct {
	Step   int
	Causes []string // as listed, most recent first
	Dimmed []string // those of the causes that "only causes" dims
	False  []string // those of the causes that the servers' states contradict
}

// elections lists the elections of a trace. It checks each cause's words against the cluster at that cause's row.
const elections = `Promise.all(["model", "causes", "text"].map((name) => import("./" + name + ".js"))).then(([m, causes, text]) => {
	const [heading, ...events] = %q.trim().split("\n").map((line) => JSON.parse(line));
	const model = new m.Model(heading);
	events.forEach((event) => model.add(event));
	const holds = ({ row, words = "" }) => {
		const [leader, follower] = [...words.matchAll(/server (\d+)/g)].map((found) => Number(found[1]));
		const server = model.server(leader, row);
		return words.endsWith("goes down") ? !server.up && [row, row - 1].some((at) => model.server(leader, at).state.role === "leader")
			: words.endsWith("steps down") ? server.state.role !== "leader"
			: words.endsWith("is paused") ? server.pausedUntil > model.steps[row].at
			: !words.endsWith("is cut") || model.cut(row).some(([from, to]) => from === leader && to === follower);
	};
	const said = (cause) => cause.words ?? text.describeRow(model, cause.row);
	return model.steps.flatMap(({ story, number }, row) => {
		const chain = /is elected/.test(story) ? causes.chainOf(model, row, 8) : [];
		const cone = chain.length > 0 && causes.coneOf(model, row);
		return !cone ? [] : {
			Step: number, Causes: chain.map(said),
			Dimmed: chain.filter((cause) => !cone.has(cause.row) && cause.words).map(said), False: chain.filter((c) => !holds(c)).map(said),
		};
	});
})`

func TestAnElectionIsExplainedByItsTimeoutAndTheLostLeader(t *testing.T) {
	page := open(t, served(t), 800, 600, "light")
	unseen := []string{
		"the leader, .* goes down", "the leader, .* steps down", "the leader, .* is paused", "the link from the leader, .* is cut",
		"the network loses", "times out again", "gets a hint", "starts again",
	}
	for seed := range uint64(12) {
		for _, e := range ask[[]election](page, elections, traceOf(t, seed+1)) {
			all := strings.Join(e.Causes, "\n")
			if strings.Contains(all, "time passes") || len(e.Dimmed)+len(e.False) > 0 {
				t.Errorf("seed %d: got %+v, want causes that are true, not dimmed, and more than the passing of time", seed+1, e)
			}
			if strings.Contains(all, "last hears") && !strings.Contains(all, "times out") {
				t.Errorf("seed %d: got %+v, want the timeout among the causes", seed+1, e)
			}
			unseen = slices.DeleteFunc(unseen, func(cause string) bool { return regexp.MustCompile(cause).MatchString(all) })
		}
	}
	if len(unseen) > 0 {
		t.Errorf("got no election with the causes %q, want one with each", unseen)
	}
}

// The same silence of server 1 is a crash in one recording, and only the end of its journal in the other.
func TestTheEndOfALeadersRecordingIsNoCause(t *testing.T) {
	page := open(t, served(t), 800, 600, "light")
	const heard = "server 2 last hears from its leader, server 1"
	for text, want := range map[string][]string{"": {"the leader, server 1, goes down", heard}, "is not recorded from here on": {heard}} {
		got := ask[[]string](page, `Promise.all([import("./model.js"), import("./causes.js")]).then(([{ Model }, { chainOf }]) => {
			const model = new Model({ servers: 2 });
			const message = { id: 1, kind: "Heartbeat", from: 1, to: 2, term: 1 };
			[
				{ kind: "start", server: 1, state: { role: "leader", term: 1, last: 0 } },
				{ kind: "start", server: 2, state: { role: "follower", term: 1, last: 0, leader: 1 } },
				{ kind: "send", server: 1, message },
				{ kind: "step", server: 2, input: "Receive", message },
				{ kind: "crash", server: 1, text: %q },
				{ kind: "step", server: 2, input: "Tick", state: { role: "pre-candidate", term: 1, last: 0 } },
			].forEach((event, step) => model.add({ ...event, step, at: step }));
			return chainOf(model, 5, 8).map(({ words }) => words);
		})`, text)
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheArrowKeysWorkAtOnceAndAfterEveryButton(t *testing.T) {
	page := open(t, aFailure(t), 1280, 800, "light")
	const chosen = `document.querySelector(".moment h3").textContent`
	for _, button := range []string{"", ".last", ".because .step", "#parts .step", "#recordings button:last-child"} {
		if button != "" {
			page.click(button)
			page.waitFor(".moment h3")
		}
		before := ask[string](page, chosen)
		page.do(chromedp.KeyEvent(kb.ArrowDown))
		down := ask[string](page, chosen)
		page.do(chromedp.KeyEvent(kb.ArrowUp))
		if up := ask[string](page, chosen); before == down && down == up {
			t.Errorf("after %q: got %s after each arrow key, want another step", button, up)
		}
	}
}

func TestTheKeysStillScrollAReport(t *testing.T) {
	page := open(t, aFailure(t), 1280, 400, "light")
	page.do(chromedp.KeyEvent(kb.End))
	if !page.eventually(`scrollY + innerHeight >= document.documentElement.scrollHeight - 1`) {
		t.Fatal("got a page that End does not scroll, want its end")
	}
	ask[any](page, `window.end = scrollY`)
	page.do(chromedp.KeyEvent(kb.ArrowUp))
	if !page.eventually(`scrollY < end`) {
		t.Error("got an arrow key that moves in a diagram out of sight, want it to scroll the page")
	}
}

func TestATelephoneShowsEveryColumnOfTheServers(t *testing.T) {
	for _, address := range []string{aFailure(t), recorded(t, 9, 0)} {
		page := open(t, address, 360, 740, "light")
		hidden := ask[int](page, `(() => {
			const [table, next] = [".table", ".next"].map((part) => document.querySelector(part));
			document.querySelector(".first").click();
			return Math.max(...Array.from({ length: 300 }, () => (next.click(), table.scrollWidth - table.clientWidth)));
		})()`)
		ask[any](page, `document.querySelector(".panel").scrollIntoView()`)
		page.picture("phone")
		if hidden > 0 {
			t.Errorf("got %d pixels of the table cut off, want 0", hidden)
		}
	}
}
