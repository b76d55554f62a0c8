package test

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
)

// written is the folder into which the command line has written the playground, once.
var written = sync.OnceValues(func() (string, error) {
	folder, _ := failure()
	folder = filepath.Join(folder, "playground")
	program := exec.Command("go", "run", "./cmd/driftless", "playground", "--plain", "--out", folder)
	program.Dir = "../../.."
	out, err := program.CombinedOutput()
	if err != nil {
		return string(out), err
	}
	return folder, nil
})

// playground serves it as any web server would.
func playground(t *testing.T) string {
	t.Helper()
	needs(t, "chromium")
	folder, err := written()
	if err != nil {
		t.Fatal(err, folder)
	}
	server := httptest.NewServer(http.FileServer(http.Dir(folder)))
	t.Cleanup(server.Close)
	return server.URL + "/"
}

// replayed is the hash that the command line comes to with the tape of what a page shows.
func replayed(page *tab) string {
	page.Helper()
	tape, err := base64.StdEncoding.DecodeString(ask[string](page, `btoa(String.fromCharCode(...playground.game.tape()))`))
	page.must(err)
	file := filepath.Join(page.TempDir(), "session.tape")
	page.must(os.WriteFile(file, tape, 0o600))
	program := exec.CommandContext(page.Context(), "go", "run", "./cmd/driftless", "replay", "--json", file)
	program.Dir = "../../.."
	program.Stderr = page.Output()
	out, err := program.Output()
	page.must(err)
	var result struct {
		Hash  string
		Equal bool
	}
	page.must(json.Unmarshal(out, &result))
	if !result.Equal {
		page.Errorf("the tape does not come to the hash that it holds")
	}
	return result.Hash
}

func TestTheSimulatorKeepsToItsSizeBudget(t *testing.T) {
	folder, err := written()
	if err != nil {
		t.Fatal(err, folder)
	}
	simulator, err := os.Stat(filepath.Join(folder, "playground.wasm.gz"))
	if err != nil {
		t.Fatal(err)
	}
	if simulator.Size() > 1_600_000 { // as in tools/release
		t.Errorf("it has %d bytes", simulator.Size())
	}
}

func TestEveryStoryComesToItsEndInABrowserWithTheHashOfTheCommandLine(t *testing.T) {
	address := playground(t)
	page := open(t, address, 1280, 800, "light")
	for _, story := range ask[[]string](page, `playground.stories.map(({ name }) => name)`) {
		ask[any](page, `playground.start({ seed: 1, servers: 5, spares: 0, story: %q, moves: [], event: 0 }, "").then(() => playground.last())`, story)
		if ends := ask[string](page, `playground.game.story`); ends != "is over" {
			t.Errorf("%s %s", story, ends)
		}
		if shown, there := ask[string](page, `playground.game.hash`), replayed(page); shown != there {
			t.Errorf("%s: hash %s, by the command line %s", story, shown, there)
		}
		page.picture("story-" + story)
	}
}

func TestAPlayerCanTakeOverAStoryAndShareIt(t *testing.T) {
	page := open(t, playground(t), 1280, 800, "light")
	ask[any](page, `playground.start({ seed: 1, servers: 5, spares: 0, story: "3-half-deaf", moves: [], event: 0 }, "").then(() => playground.last())`)
	ask[any](page, `playground.act("crash", 0)`)
	if !ask[bool](page, `!playground.game.model.server(1, playground.row).up`) {
		t.Errorf("the server is still up: %q", ask[string](page, `document.querySelector("#caption").textContent`))
	}
	other := open(t, ask[string](page, `location.href`), 1280, 800, "dark")
	if shown, hash := ask[string](other, `playground.game.hash`), ask[string](page, `playground.game.hash`); shown != hash {
		t.Errorf("hash %s, but the shared address gives %s", hash, shown)
	}
}

func TestASessionContinuesWhenAnotherCannotBeOpened(t *testing.T) {
	page := open(t, playground(t)+"#seed=2&servers=5", 1280, 800, "light")
	ask[any](page, `playground.run(false), playground.open("#moves=7-1-sing&event=8")`)
	if !page.eventually(`document.querySelector("#caption").textContent.includes("sing")`) {
		t.Error("the page does not say what is wrong with the address")
	}
	ask[any](page, `playground.game.reach(3e9)`)
	if shown, there := ask[string](page, `playground.game.hash`), replayed(page); shown != there {
		t.Errorf("hash %s, by the command line %s", shown, there)
	}
}

func TestTheReasonsOfAStepLeadToIt(t *testing.T) {
	page := open(t, playground(t)+"#seed=2&servers=5&event=200", 1280, 800, "light")
	ask[any](page, `playground.run(false)`)
	page.click("#closer .because .step")
	if !page.eventually(`playground.time < playground.game.edge`) {
		t.Error("a click on the reason changes nothing")
	}
}

func TestAClickOutlastsARedraw(t *testing.T) {
	for control, change := range map[string]string{
		"#closer .because .step": `playground.shown = ""`,
		"#caption .again":        `playground.forth()`,
		"footer button":          `playground.forth()`,
	} {
		// The window is so high that the page does not scroll when its length changes.
		page := open(t, playground(t)+"#story=5-figure-8", 1280, 1600, "light")
		ask[any](page, `playground.simulators.push({ name: "commit-counts-old-terms" }), playground.last(), playground.forth()`)
		ask[any](page, `addEventListener("click", (event) => {
			window.clicked = event.target.closest(%q);
			event.stopPropagation(); // Otherwise a tape would be left among the downloads.
		}, true)`, control)
		release := page.press(control)
		ask[any](page, `%s, playground.details(playground.game)`, change)
		release()
		if !page.eventually(`window.clicked`) {
			t.Errorf("got no click on %s after %s, want one", control, change)
		}
	}
}

func TestASessionThatIsOpenedAgainShowsItsDetails(t *testing.T) {
	page := open(t, playground(t), 1280, 800, "light")
	for range 2 {
		ask[any](page, `playground.open("#seed=2&servers=5").then(() => playground.run(false))`)
	}
	page.shows("#closer", "Step ")
}

func TestASharedAddressOpensTheSameSession(t *testing.T) {
	page := open(t, playground(t)+"#seed=5&servers=3+2", 1280, 800, "dark")
	page.click(".run")
	for _, time := range []string{"3e9", "5e9"} {
		ask[any](page, `playground.game.reach(%s), playground.look(%s), playground.act("crash", playground.game.events %% 3)`, time, time)
	}
	ask[any](page, `playground.game.reach(8e9), playground.look(7e9), playground.act("isolate", 0)`) // another future
	hash := ask[string](page, `playground.game.hash`)
	other := open(t, ask[string](page, `location.href`), 1280, 800, "dark")
	if shown := ask[string](other, `playground.game.hash`); shown != hash {
		t.Errorf("hash %s, but the shared address gives %s", hash, shown)
	}
	if there := replayed(other); there != hash {
		t.Errorf("hash %s, by the command line %s", hash, there)
	}
}

func TestAServerIsTakenByAClickAndByAKey(t *testing.T) {
	page := open(t, playground(t)+"#seed=2&servers=5", 1280, 800, "light")
	page.click(`[data-server="2"] .body`)
	page.do(chromedp.WaitVisible(".menu"))
	page.picture("menu")
	page.click(".menu .actions button")
	page.do(chromedp.WaitReady(`.down[data-server="2"]`))
	page.do(chromedp.KeyEvent("3"), chromedp.WaitVisible(".menu"), chromedp.KeyEvent("p"), chromedp.WaitReady(`.paused[data-server="3"]`))
}

func TestAMessageIsTakenByAKey(t *testing.T) {
	page := open(t, playground(t)+"#seed=2&servers=5", 1280, 800, "light")
	ask[any](page, `playground.run(false), playground.game.reach(2.5e9), playground.look(2.5e9)`)
	ask[any](page, `(() => { while (playground.stage.flights.length < 2) { playground.forth(); playground.stage.at(playground.time); } })()`)
	page.do(chromedp.KeyEvent("m"), chromedp.WaitVisible(".menu"), chromedp.KeyEvent("m"), chromedp.KeyEvent("x"))
	if said := ask[string](page, `playground.game.model.steps.at(-1).story`); !strings.Contains(said, "is lost") {
		t.Errorf("two messages taken, one lost: %q", said)
	}
}

// drag has a pointer pressed at one point of the cluster, moved to another, and let go.
const drag = `((from, to) => {
	const box = playground.stage.element.getBoundingClientRect();
	const send = (kind, { x, y }) => {
		const [clientX, clientY] = [box.left + x, box.top + y];
		const event = new PointerEvent(kind, { clientX, clientY, isPrimary: true, bubbles: true });
		document.elementFromPoint(clientX, clientY).dispatchEvent(event);
	};
	send("pointerdown", from);
	send("pointermove", to);
	send("pointerup", to);
})`

func TestLinksAreCutByDrawingAndMessagesAreTakenOnTheirWay(t *testing.T) {
	page := open(t, playground(t)+"#seed=2&servers=5", 1280, 800, "dark")
	ask[any](page, `playground.run(false), playground.game.reach(2.5e9), playground.look(2.5e9)`)
	ask[any](page, drag+`(playground.stage.place(1), playground.stage.place(3))`)
	if cut := ask[string](page, `playground.game.model.cut(playground.row).join()`); cut != "1,3" {
		t.Errorf("the links %q are cut", cut)
	}
	ask[any](page, `(() => { while (!playground.stage.flights.some(({ way }) => way > 0.3 && way < 0.6)) { playground.forth(); playground.stage.at(playground.time); } })()`)
	ask[any](page, `(() => {
		const { message, way } = playground.stage.flights.find(({ way }) => way > 0.3 && way < 0.6);
		const place = playground.stage.between(message.from, message.to, way, 37);
		`+drag+`(place, place);
	})()`)
	page.do(chromedp.WaitVisible(".menu"))
	page.picture("message")
	page.click(".menu .actions button")
	if said := ask[string](page, `playground.game.model.steps.at(-1).story`); !strings.Contains(said, "is lost") {
		t.Errorf("a click on a message has come to %q", said)
	}
}

func TestThePlaygroundFitsOnATelephone(t *testing.T) {
	for _, colours := range []string{"light", "dark"} {
		page := open(t, playground(t)+"#story=1-election", 400, 800, colours)
		ask[any](page, `playground.last(), new Promise(requestAnimationFrame)`)
		page.picture("playground-400-" + colours)
		if width := ask[int](page, `document.documentElement.scrollWidth`); width > 400 {
			t.Errorf("it is %d pixels wide", width)
		}
	}
}

func TestTheCommandServesThePlayground(t *testing.T) {
	needs(t, "chromium")
	program := filepath.Join(t.TempDir(), "driftless")
	if code := command(t, "go", "build", "-o", program, "./cmd/driftless"); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	serving := exec.CommandContext(t.Context(), program, "playground", "--plain", "--listen", "127.0.0.1:0")
	out, err := serving.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := serving.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = serving.Wait() }()
	defer func() { _ = serving.Process.Kill() }()
	said, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	page := open(t, regexp.MustCompile(`http://\S+`).FindString(said), 1280, 800, "dark")
	if !page.eventually(`performance.getEntriesByName("first-contentful-paint")[0]`) {
		t.Fatal("got a blank page, want it painted")
	}
	t.Logf("first paint after %.0f ms, the simulator after %.0f ms", ask[float64](page, `performance.getEntriesByName("first-contentful-paint")[0].startTime`), ask[float64](page, `performance.getEntriesByName("ready")[0].startTime`))
	ask[any](page, `playground.start({ seed: 1, servers: 5, spares: 0, story: "3-half-deaf", moves: [], event: 0 }, "")`)
	page.waitFor(".machine.leader")
	page.waitFor(".message.call")
	page.picture("playing")
}

func TestEveryTextOfThePlaygroundCanBeRead(t *testing.T) {
	for _, colours := range []string{"light", "dark"} {
		page := open(t, playground(t)+"#story=5-figure-8", 1280, 800, colours)
		ask[any](page, `playground.last(), new Promise(requestAnimationFrame)`)
		page.do(chromedp.KeyEvent("1"), chromedp.WaitVisible(".menu"))
		if found := ask[string](page, "%s", faint); found != "" {
			t.Errorf("hard to read in %s colours:\n%s", colours, found)
		}
	}
}
