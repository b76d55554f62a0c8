package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// buildBug adds the simulator with a bug to the playground's folder. It is built as the command line builds it.
func buildBug(t *testing.T, bug string) {
	t.Helper()
	folder, _ := written()
	file := filepath.Join(folder, bug+".wasm")
	for _, step := range [][]string{{"go", "run", "./tools/bugs", "--simulator", bug, "-o", file}, {"gzip", "-1f", file}} {
		if code := command(t, step[0], step[1:]...); code != 0 {
			t.Fatalf("got exit code %d from %q, want 0", code, step)
		}
	}
}

// openStories opens the playground with the conditions of all captions. The test gives the frames their times.
func openStories(t *testing.T, width, height int64) *tab {
	t.Helper()
	page := open(t, playground(t), width, height, "light")
	conditions, err := os.ReadFile("testdata/captions.js")
	page.must(err)
	ask[any](page, `void (window.conditions = %s)`, conditions)
	ask[any](page, `new Promise((resolve) => {
		window.nextFrame = requestAnimationFrame.bind(window);
		window.requestAnimationFrame = () => resolve();
	})`)
	return page
}

// A pause is what the page shows while a story stands still.
type pause struct {
	Caption   string
	Condition string // "holds", "fails", or "is missing"
	Ending    string
	Clipped   []string
}

// nextPause plays a story up to its next pause, as the page's own frames do, and checks the caption.
const nextPause = `(async () => {
	while (playground.playing && playground.reading <= 0) {
		playground.looked = Infinity; // Nobody sees the details in between, and they are slow to draw.
		playground.frame(playground.then + 100);
	}
	playground.looked = -Infinity;
	playground.draw(playground.then);
	playground.reading = 0;
	await new Promise((resolve) => nextFrame(() => setTimeout(resolve))); // The cluster adapts to the caption's height.
	const text = (selector) => document.querySelector(selector)?.textContent ?? "";
	const caption = text("#caption .says:not(.earlier)");
	const verdicts = conditions[playground.game.setup.story].flatMap(([pattern, holds]) => {
		const found = new RegExp(pattern.source.replaceAll("#", "(\\d+)")).exec(caption);
		return found ? [holds(...found.slice(1).map(Number)) ? "holds" : "fails"] : [];
	});
	const outside = (selector, { left, right, top, bottom }) => [...document.querySelectorAll(selector)].filter((element) => {
		const box = element.getBoundingClientRect();
		return element.textContent && (box.left < left - 1 || box.right > right + 1 || box.top < top - 1 || box.bottom > bottom + 1);
	}).map((element) => element.textContent);
	return {
		caption, condition: verdicts.join() || "is missing", ending: text("#caption .ending") && text("#caption"),
		clipped: [
			...outside("#caption, .run", { left: 0, top: 0, right: innerWidth, bottom: innerHeight }),
			...outside("#caption *", document.querySelector("#caption").getBoundingClientRect()),
			...outside(".machine text", playground.stage.element.getBoundingClientRect()),
		],
	};
})()`

// watch plays a story to its end, checks each pause, and returns what the page says at the end.
func watch(page *tab, story, bug, device string) string {
	page.Helper()
	ask[any](page, `playground.start({ moves: [], event: 0, story: %q }, %q)`, story, bug)
	name := strings.Trim(story+"-"+bug, "-")
	var shown []string
	var now pause
	for now.Ending == "" {
		if len(shown) > 20 || len(shown) > 0 && !ask[bool](page, `playground.playing`) {
			page.Fatalf("%s: got no end after %q, want the page to say that the story is over", name, shown)
		}
		now = ask[pause](page, "%s", nextPause)
		page.picture(fmt.Sprintf("%s.%s.%02d", name, device, len(shown)+1))
		if len(now.Clipped) > 0 {
			page.Errorf("%s: got %q clipped or below the fold, want all in sight", name, now.Clipped)
		}
		if strings.Contains(now.Ending, "Invariant violated") {
			break
		}
		shown = append(shown, now.Caption)
		if now.Condition != "holds" {
			page.Errorf("%s: got a caption whose condition %s, want one that holds: %q", name, now.Condition, now.Caption)
		}
	}
	got, want := strings.Join(shown, "\n"), ask[string](page, `playground.game.captions.map(({ text }) => text).join("\n")`)
	if got != want {
		page.Errorf("%s: got pauses for\n%s\nwant one for each of\n%s", name, got, want)
	}
	if !strings.Contains(now.Ending, "The story is over") {
		page.Errorf("%s: got the ending %q, want it to say that the story is over", name, now.Ending)
	}
	return now.Ending
}

// endsWithBug is what each story that has a bug must say at its end.
var endsWithBug = map[string]struct{ bug, says string }{
	"1-election":        {"speaks-before-durable", "Invariant violated: persist-before-send"},
	"2-split-vote":      {"vote-twice-in-a-term", "Invariant violated: one-vote"},
	"3-half-deaf":       {"no-check-quorum", "the cluster is stuck"},
	"5-figure-8":        {"commit-counts-old-terms", "Invariant violated: own-term-commit"},
	"6-joint-consensus": {"joint-needs-the-new-half-only", "Invariant violated: durable-quorum"},
	"7-snapshot-race":   {"snapshot-claims-applied", "Invariant violated: state-machine-safety"},
	"8-wiped-disk":      {"half-is-a-majority", "Invariant violated: durable-quorum"},
}

func TestWithItsBugEachStoryHasTrueCaptionsAndEnds(t *testing.T) {
	playground(t) // This writes the folder.
	for _, end := range endsWithBug {
		buildBug(t, end.bug)
	}
	page := openStories(t, 360, 640) // An explained violation is the longest text, and must fit the smallest screen.
	for _, story := range ask[[]struct{ Name, Bug string }](page, `playground.stories.filter(({ bug }) => bug)`) {
		ask[any](page, `playground.simulators.push({ name: %q, address: %q })`, story.Bug, story.Bug+".wasm.gz")
		got, want := watch(page, story.Name, story.Bug, "phone"), endsWithBug[story.Name].says
		if want == "" || !strings.Contains(got, want) {
			t.Errorf("%s: got the ending %q, want %q", story.Name, got, want)
		}
	}
}

func TestEachCaptionIsTrueAndInSightAtItsPause(t *testing.T) {
	for device, size := range map[string][2]int64{"desktop": {1280, 800}, "phone": {360, 640}} {
		page := openStories(t, size[0], size[1])
		// The offer of a bug needs room too.
		ask[any](page, `playground.simulators.push(...playground.stories.filter(({ bug }) => bug).map(({ bug }) =>
			({ name: bug, about: "(This text is as long as the longest description of any of the bugs.)" })))`)
		for _, story := range ask[[]string](page, `playground.stories.map(({ name }) => name)`) {
			watch(page, story, "", device)
		}
	}
}

func TestAStudentWhoTakesOverLosesTheCaptionAndCanReturnToIt(t *testing.T) {
	page := open(t, playground(t)+"#story=1-election", 1280, 800, "light")
	const caption = "Five servers start without a leader"
	ask[any](page, `playground.look(0)`)
	page.shows("#caption", caption)
	ask[any](page, `playground.look(playground.game.edge), playground.act("crash", 0), playground.run(true)`)
	page.waitFor(`.down[data-server="1"]`)
	if !page.eventually(fmt.Sprintf(`!document.querySelector("#caption").textContent.includes(%q)`, caption)) {
		t.Fatal("got the story's caption after a move, want it gone")
	}
	page.click(".undo")
	page.shows("#caption", caption)
}

func TestAWipedDiskIsDrawnEmptyInFreePlay(t *testing.T) {
	page := open(t, playground(t)+"#seed=2&servers=5&event=300", 1280, 800, "light")
	ask[any](page, `playground.act("wipe", 0)`)
	page.shows(`[data-server="1"]`, "disk wiped", "term 0")
	page.shows("#closer table", "wiped")
	if got := ask[int](page, `document.querySelectorAll('[data-server="1"] :is(.stored, .entry:not(.none))').length`); got != 0 {
		t.Errorf("got %d entries or marks of a disk, want none", got)
	}
}

func TestAServerThatCannotCatchUpDoesNotReachGoal4(t *testing.T) {
	page := open(t, playground(t)+"#seed=2&servers=5", 1280, 800, "light")
	const wait = `playground.game.reach(playground.game.edge + 4e9), playground.look(playground.game.edge), playground.draw(0)`
	ask[any](page, wait)
	leader := ask[int](page, `document.querySelector(".machine.leader").dataset.server - 1`)
	for _, move := range []string{"write", "crash", "isolate", "start"} {
		ask[any](page, `playground.act(%q, %d), `+wait, move, leader)
	}
	if got := ask[string](page, `document.querySelector(".goal").textContent`); !strings.HasPrefix(got, "Goal 4") {
		t.Errorf("got %q while the server is isolated, want goal 4", got)
	}
	ask[any](page, `playground.act("heal"), `+wait)
	page.shows(".goal", "Goal 5")
}
