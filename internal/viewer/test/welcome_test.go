package test

import (
	"testing"

	"github.com/chromedp/chromedp"
)

func TestAStoryIsNeverSilentForLong(t *testing.T) {
	page := open(t, playground(t), 1280, 800, "light")
	ask[any](page, `void (window.requestAnimationFrame = () => 0)`) // The test gives the frames their times.
	for _, story := range ask[[]string](page, `playground.stories.map(({ name }) => name)`) {
		got := ask[[2]float64](page, `playground.start({ moves: [], event: 0, story: %q }, "").then(() => {
			let [now, silent] = [0, 0];
			playground.details = () => {};
			for (playground.then = 0; playground.game.story === "is running" && now < 3e5; now += 100) {
				playground.frame(now);
				silent = Math.max(silent, playground.unsaid);
			}
			return [now / 1000, silent / 1000];
		})`, story)
		if t.Log(story, got); got[0] > 90 || got[1] > 6 {
			t.Errorf("%s: got %v seconds in all and without a word, want at most 90 and 6", story, got)
		}
	}
}

func TestFreePlayLeadsFromGoalToGoal(t *testing.T) {
	page := open(t, playground(t)+"#seed=2&servers=5", 1280, 800, "light")
	const wait = `playground.game.reach(playground.game.edge + 4e9), playground.look(playground.game.edge)`
	for _, step := range []struct{ goal, move, at string }{
		{"Goal 2", "write", ".leader"}, {"Goal 3", "crash", ".leader"}, {"Goal 4", "start", ".down"}, {"Goal 5", "isolate", ".leader"},
	} {
		ask[any](page, wait)
		page.shows("#caption", step.goal)
		ask[any](page, `playground.act(%q, document.querySelector(".machine%s").dataset.server - 1)`, step.move, step.at)
	}
	ask[any](page, wait)
	page.shows("#caption", "all goals")
}

func TestKeysWorkAfterAClickOnAStoryOrTheTimeline(t *testing.T) {
	page := open(t, playground(t), 1280, 800, "light")
	for _, control := range []string{"#stories button:nth-child(2)", ".timeline input"} {
		page.click(control)
		ask[any](page, `playground.run(false)`)
		if page.do(chromedp.KeyEvent(" ")); !page.eventually(`playground.playing`) {
			t.Errorf("got no effect of Space after %s, want it to run", control)
		}
	}
}

func TestOnSmallScreensTheCaptionIsInSightAndNothingCoversAServer(t *testing.T) {
	for name, size := range map[string][2]int64{"zoomed": {640, 400}, "phone": {400, 800}} {
		page := open(t, playground(t)+"#seed=2&servers=7&event=400", size[0], size[1], "light")
		page.shows("#caption", "A saved session", "Goal")
		if !ask[bool](page, `document.querySelector("#caption").getBoundingClientRect().bottom <= innerHeight`) {
			t.Errorf("%s: got a caption below the fold, want it in sight", name)
		}
		page.picture("playground-" + name)
		page.do(chromedp.KeyEvent("1"), chromedp.WaitVisible(".menu"))
		if got := ask[int](page, `((all) => all.filter((a) => all.some((b) =>
			a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom)).length)(
			[...document.querySelectorAll(".machine .body, .machine .end, .menu")].map((e) => e.getBoundingClientRect()))`); got > 0 {
			t.Errorf("%s: got %d parts that overlap, want none", name, got)
		}
	}
}
