package test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/internal/viewer"
	"github.com/driftless-raft/driftless/sim"
)

// command runs a command in the repository, and returns its exit code.
func command(t *testing.T, name string, arguments ...string) int {
	t.Helper()
	c := exec.CommandContext(t.Context(), name, arguments...)
	c.Dir = "../../.."
	out, err := c.CombinedOutput()
	if c.ProcessState == nil {
		t.Fatal(err)
	}
	t.Logf("%s %s\n%s", name, strings.Join(arguments, " "), out)
	return c.ProcessState.ExitCode()
}

// failure is the address of a report about a seeded bug, made once by the command that
// people use.
var failure = sync.OnceValues(func() (folder, report string) {
	folder, err := os.MkdirTemp("", "viewer")
	if err != nil {
		panic(err)
	}
	return folder, filepath.Join(folder, "report.html")
})

func aFailure(t *testing.T) string {
	t.Helper()
	_, report := failure()
	if _, err := os.Stat(report); err != nil {
		if code := command(t, "go", "run", "./tools/bugs", "--explain", "commit-counts-old-terms", "-o", report); code != 0 {
			t.Fatalf("exit code %d", code)
		}
	}
	return "file://" + report
}

func TestMain(m *testing.M) {
	code := m.Run()
	folder, _ := failure()
	_ = os.RemoveAll(folder) // it is a folder for temporary files
	os.Exit(code)
}

// recorded is the address of a report of a seed's run, told several times over, each time
// after the other, until it has so many events.
func recorded(t *testing.T, seed uint64, events int) string {
	t.Helper()
	options := sim.OptionsFromSeed(seed, 0)
	var report viewer.Report
	recording := report.Record("", trace.Heading{Seed: seed, Servers: int(options.Nodes) + int(options.Spares), Title: "A long run"})
	count, at, step, message := 0, uint64(0), uint64(0), uint64(0)
	for round := 0; round == 0 || count < events; round++ {
		last := trace.Event{}
		sim.Trace(seed, options, func(e *trace.Event) {
			if events > 0 && count >= events {
				return
			}
			count++
			told := *e
			told.At, told.Step = told.At+at, told.Step+step
			if e.Message != nil {
				shown := *e.Message
				shown.ID += message
				told.Message, last.Message = &shown, &shown
			}
			last.At, last.Step = told.At, told.Step
			recording.Add(&told)
		})
		at, step = last.At, last.Step+1
		if last.Message != nil {
			message = last.Message.ID
		}
	}
	return saved(t, &report)
}

// saved is the address of a report.
func saved(t *testing.T, report *viewer.Report) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "report.html")
	file, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := report.Write(file); err != nil {
		t.Fatal(err)
	}
	return "file://" + name
}

// wordy is the address of a report in which whatever can be long is.
func wordy(t *testing.T) string {
	t.Helper()
	word := strings.Repeat("word", 100)
	var report viewer.Report
	recording := report.Record("", trace.Heading{Servers: 3, Title: word, Replay: "driftless replay " + word})
	for id := range uint32(3) {
		recording.Add(&trace.Event{Kind: trace.Start, Server: id + 1, State: &trace.State{Role: "follower", Configuration: word}})
	}
	recording.Add(&trace.Event{Kind: trace.Fault, Step: 1, Text: word})
	recording.Add(&trace.Event{Kind: trace.Verdict, Step: 2, Rule: "a-rule", Text: word, Why: word})
	return saved(t, &report)
}

func TestAReportThatWasCutOffSaysSo(t *testing.T) {
	whole, err := os.ReadFile(strings.TrimPrefix(aFailure(t), "file://"))
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(t.TempDir(), "cut.html")
	if err := os.WriteFile(name, whole[:bytes.Index(whole, []byte("data-recording="))+1000], 0o600); err != nil {
		t.Fatal(err)
	}
	page := open(t, "file://"+name, 1280, 800, "light")
	if said := ask[string](page, `document.querySelector("h1").textContent`); !strings.Contains(said, "incomplete") {
		t.Errorf("it says %q", said)
	}
}

func TestAStepThatIsReferredToIsShownInItsRecording(t *testing.T) {
	page := open(t, aFailure(t), 1280, 800, "light")
	ask[any](page, `document.querySelector(".viewer").id = "first"`)
	page.click("#recordings button:last-child")
	page.waitFor(".viewer:not(#first)") // It moves the parts below it.
	if !page.eventually(`document.querySelector("#recordings button:last-child").ariaPressed === "true"`) {
		t.Error("the chosen recording is not marked")
	}
	page.click("#parts .step")
	if !page.eventually(`document.querySelector("#recordings button:first-child").ariaPressed === "true"`) {
		t.Error("the recording of the step is not marked")
	}
}

func TestPaperHasItsOwnColours(t *testing.T) {
	page := open(t, aFailure(t), 1280, 800, "dark")
	// Whether the broken rule is marked in the --alarm of light colours.
	const light = `(() => {
		const canvas = document.querySelector(".sheet canvas");
		const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
		for (let i = 0; i < data.length; i += 4) if (data[i] === 180 && data[i + 1] === 35 && data[i + 2] === 24) return true;
		return false;
	})()`
	if ask[bool](page, light) {
		t.Error("a dark screen shows the colours of paper")
	}
	_, err := chromedp.Call(page.browser, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"})
	page.must(err)
	if !page.eventually(light) {
		t.Error("paper shows the colours of a dark screen")
	}
}

func TestTheBrokenRuleAndTheReasonAreOnTheFirstScreen(t *testing.T) {
	page := open(t, aFailure(t), 1280, 800, "light")
	page.picture("failure")
	for _, part := range []string{".rule.broken", "h1", ".why", ".row.broken"} {
		if !ask[bool](page, `(() => { const box = document.querySelector(%q).getBoundingClientRect(); return box.top >= 0 && box.bottom <= innerHeight && box.height > 0 })()`, part) {
			t.Errorf("%s is not on the first screen", part)
		}
	}
	if said := ask[string](page, `document.querySelector("#verdict").textContent`); !strings.Contains(said, "own-term-commit") || !strings.Contains(said, "§3.6.2") {
		t.Errorf("it says %q", said)
	}
	for part, what := range map[string]string{
		".counterfactuals li": "what was necessary", ".comparison .held": "what happens where the rule holds", ".ledger .broken": "the broken rule among the others",
	} {
		if ask[int](page, `document.querySelectorAll(%q).length`, part) == 0 {
			t.Errorf("it does not say %s", what)
		}
	}
}

func TestALongFailureEndsOnTheFirstScreen(t *testing.T) {
	page := open(t, aFailure(t), 1280, 800, "light")
	page.click("#recordings button:last-child")
	if !page.eventually(`(() => {
		const box = document.querySelector(".row.broken")?.getBoundingClientRect();
		return document.querySelectorAll(".row").length > 20 && Boolean(box) && box.top > 0 && box.bottom <= innerHeight;
	})()`) {
		t.Error("where the whole run breaks the rule is not on the first screen")
	}
}

func TestEveryMomentCanBeReachedByKeyboard(t *testing.T) {
	page := open(t, aFailure(t), 1280, 800, "light")
	chosen := func() int {
		return ask[int](page, `Number(document.querySelector('[aria-selected="true"]').dataset.row)`)
	}
	last := chosen()
	page.do(chromedp.Focus(".scroller"), chromedp.KeyEvent(kb.ArrowUp))
	if now := chosen(); now >= last {
		t.Errorf("one step up from row %d is row %d", last, now)
	}
	page.do(chromedp.KeyEvent(kb.Home))
	if now := chosen(); now != ask[int](page, `Number(document.querySelector(".row").dataset.row)`) {
		t.Errorf("Home leads to row %d", now)
	}
	page.do(chromedp.KeyEvent(kb.End))
	if now := chosen(); now != last {
		t.Errorf("End leads to row %d and not to %d", now, last)
	}
}

func TestARunThatHoldsOpensAtTheFirstFaultOfItsSummary(t *testing.T) {
	page := open(t, recorded(t, 7, 0), 1280, 800, "light")
	const rowOf = `document.querySelector(%q).dataset.row`
	if got, want := ask[string](page, rowOf, `[aria-selected="true"]`), ask[string](page, rowOf, ".faults button"); got != want {
		t.Errorf("got row %s, want %s", got, want)
	}
}

func TestNothingIsCutOffOnATelephone(t *testing.T) {
	for _, address := range []string{recorded(t, 9, 0), aFailure(t), wordy(t)} {
		page := open(t, address, 400, 800, "dark")
		if width := ask[int](page, `document.documentElement.scrollWidth`); width > 400 {
			t.Errorf("%s is %d pixels wide", address, width)
		}
	}
}

func TestALongRecordingDrawsOnlyWhatIsVisible(t *testing.T) {
	page := open(t, recorded(t, 12, 100_000), 1280, 800, "dark")
	page.picture("long")
	t.Logf("it was there after %d ms", ask[int](page, `Math.round(performance.getEntriesByName("ready")[0].startTime)`))
	took := ask[float64](page, `(() => {
		const scroller = document.querySelector(".scroller");
		const from = performance.now();
		for (let i = 0; i < 100; i++) { scroller.scrollTop = i * scroller.scrollHeight / 100; scroller.dispatchEvent(new Event("scroll")); }
		return (performance.now() - from) / 100;
	})()`)
	t.Logf("a jump to somewhere else takes %.1f ms", took)
	if lines := ask[int](page, `document.querySelectorAll(".row").length`); lines > 200 {
		t.Errorf("%d lines are in the page", lines)
	}
}

// traceOf returns the trace file of a seed's run.
func traceOf(t *testing.T, seed uint64) string {
	t.Helper()
	var lines strings.Builder
	options := sim.OptionsFromSeed(seed, 0)
	text := trace.NewLines(&lines, trace.Heading{Servers: int(options.Nodes) + int(options.Spares)})
	var describer trace.Describer
	sim.Trace(seed, options, func(e *trace.Event) {
		describer.Describe(e)
		text.WriteEvent(e)
	})
	if err := text.Close(); err != nil {
		t.Fatal(err)
	}
	return lines.String()
}

func TestTheLogsEndWhereTheServersSay(t *testing.T) {
	address := served(t)
	page := open(t, address, 800, 600, "light")
	for _, seed := range []uint64{7, 8, 10, 12, 33} {
		wrong := ask[string](page, `import("./check.js").then(({ check }) => check(%q))`, traceOf(t, seed))
		if wrong != "" {
			t.Errorf("seed %d: %s", seed, wrong)
		}
	}
}

func TestNoMessageIsCalledLostThatMayHaveArrived(t *testing.T) {
	page := open(t, served(t), 800, 600, "light")
	fates := ask[[]string](page, `Promise.all([import("./model.js"), import("./text.js")]).then(([{ Model }, { fateOf }]) => {
		const model = new Model({ servers: 0 });
		const send = (step, id, to, lost) => model.add({ kind: "send", at: step, step, server: 1, message: { id, kind: "Append", from: 1, to, term: 1, lost } });
		for (const server of [1, 3]) model.add({ kind: "start", at: 0, step: 0, server, state: { role: "leader", term: 1, last: 0 } });
		send(1, 1, 2); // who was not recorded
		send(2, 2, 3);
		send(3, 3, 3, true);
		send(4, 4, 3); // where the recording ends
		model.over = true;
		return [1, 2, 3, 4].map((id) => fateOf(model, model.deliveries.get(id)));
	})`)
	if !slices.Equal(fates, []string{"not recorded there", "has not arrived", "lost", "on its way"}) {
		t.Errorf("the messages are called %q", fates)
	}
}

// served serves the modules one by one, and beside them one that checks the model.
func served(t *testing.T) string {
	t.Helper()
	const check = `
import { Model } from "./model.js";
import { lastOf } from "./log.js";
export function check(text) {
	const [heading, ...events] = text.trim().split("\n").map((line) => JSON.parse(line));
	const model = new Model(heading);
	for (const event of events) {
		model.add(event);
		const server = model.server(event.server, model.steps.length - 1);
		if (event.kind === "apply" && lastOf(server.log) !== server.state.last) {
			return "at step " + event.step + " the log of server " + event.server + " ends at " + lastOf(server.log) + ", not at " + server.state.last;
		}
	}
	return "";
}`
	mux := http.NewServeMux()
	mux.Handle("/", http.FileServerFS(viewer.Files()))
	mux.HandleFunc("/check.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = w.Write([]byte(check)) // a browser that has gone away wants no more
	})
	mux.HandleFunc("/test.html", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`<!doctype html><html data-ready="true">`))
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	address, err := url.JoinPath(server.URL, "test.html")
	if err != nil {
		t.Fatal(err)
	}
	return address
}

func TestTheTypesHold(t *testing.T) {
	needs(t, "tsc")
	if code := command(t, "tsc", "--project", "internal/viewer/jsconfig.json"); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// faint lists texts that are hard to read on what is behind them: the contrast that WCAG 2 asks
// for is 4.5, and 3 for large letters. What stands back on purpose is left out.
const faint = `(() => {
	const parse = (colour) => colour.match(/[\d.]+/g).map(Number);
	const light = ([r, g, b]) => [r, g, b].map((c) => (c /= 255, c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4))
		.reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
	const behind = (element) => {
		for (; element; element = element.parentElement) {
			const colour = parse(getComputedStyle(element).backgroundColor);
			if (colour.length < 4 || colour[3] > 0) return colour;
		}
		return [255, 255, 255];
	};
	const found = new Set();
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	while (texts.nextNode()) {
		const element = texts.currentNode.parentElement;
		if (!texts.currentNode.data.trim() || !element.checkVisibility() || element.closest("script, .aside, .off, .log i")) continue;
		const style = getComputedStyle(element);
		const [a, b] = [light(parse(style.color)), light(behind(element))].sort((x, y) => y - x);
		const ratio = (a + 0.05) / (b + 0.05);
		if (ratio < (parseFloat(style.fontSize) >= 24 ? 3 : 4.5)) found.add(element.className + ": " + texts.currentNode.data.slice(0, 30) + " " + ratio.toFixed(1));
	}
	return [...found].join("\n");
})()`

func TestEveryTextCanBeReadAndEveryControlHasAName(t *testing.T) {
	for _, colours := range []string{"light", "dark"} {
		page := open(t, aFailure(t), 1280, 800, colours)
		if found := ask[string](page, "%s", faint); found != "" {
			t.Errorf("hard to read in %s colours:\n%s", colours, found)
		}
		if nameless := ask[int](page, `[...document.querySelectorAll("button, input")].filter((control) => !control.textContent.trim() && !control.ariaLabel).length`); nameless > 0 {
			t.Errorf("%d controls have no name", nameless)
		}
	}
}

func TestEveryControlDoesSomething(t *testing.T) {
	page := open(t, aFailure(t), 1280, 800, "light")
	for _, control := range []string{".first", ".next", ".last", ".before", ".all", ".cone", "#recordings button:last-child", "#recordings button:first-child", ".because .step", "#parts .step"} {
		ask[int](page, `(window.before = document.querySelector("#stage").innerHTML).length`)
		page.click(control)
		if !page.eventually(`document.querySelector("#stage").innerHTML !== before`) {
			t.Errorf("%s changes nothing", control)
		}
	}
}
