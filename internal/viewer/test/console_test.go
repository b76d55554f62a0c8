package test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// A running cluster is `driftless up` in a process.
type running struct {
	program, home string
	up            *os.Process
	Leader        int
	Nodes         []struct {
		Process int
		Console string
	}
}

// startCluster starts a cluster, which ends with the test.
func startCluster(t *testing.T) *running {
	t.Helper()
	needs(t, "chromium")
	folder := t.TempDir()
	program := filepath.Join(folder, "driftless")
	if code := command(t, "go", "build", "-o", program, "./cmd/driftless"); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	c := &running{program: program, home: filepath.Join(folder, "state")}
	up := c.command("up", "--json", "--port", "21300")
	out, err := up.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	up.Stderr = t.Output()
	if err := up.Start(); err != nil {
		t.Fatal(err)
	}
	c.up = up.Process
	t.Cleanup(func() {
		_ = up.Process.Signal(syscall.SIGCONT)
		_ = up.Process.Signal(os.Interrupt)
		_ = up.Wait() // its exit code is for other tests
	})
	if err := json.NewDecoder(out).Decode(c); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *running) command(arguments ...string) *exec.Cmd {
	called := exec.Command(c.program, arguments...)
	called.Env = append(os.Environ(), "XDG_STATE_HOME="+c.home)
	return called
}

func TestTheConsoleShowsALiveClusterAndWhoLeadsAfterACrash(t *testing.T) {
	c := startCluster(t)
	other := c.Leader%len(c.Nodes) + 1
	leads := open(t, c.Nodes[c.Leader-1].Console, 1280, 800, "light")
	if !leads.eventually(`document.querySelector("h1").textContent.includes("leads a cluster of 3.")`) {
		t.Errorf("it says %q", ask[string](leads, `document.querySelector("#verdict").textContent`))
	}
	if out, err := c.command("bench", "--clients", "8", "--for", "8s").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if !leads.eventually(`[...document.querySelectorAll(".most")].every((most) => most.textContent.startsWith("up to"))`) {
		t.Errorf("the charts say %q", ask[string](leads, `document.querySelector(".charts").textContent`))
	}
	leads.picture("console")
	for part, count := range map[string]int{"svg circle": 3, "svg .leader": 1, "svg .link": 2, "#members tbody tr": 3, ".chart": 3, "#save:not([hidden])": 1} {
		if found := ask[int](leads, `document.querySelectorAll(%q).length`, part); found != count {
			t.Errorf("there are %d of %s, not %d", found, part, count)
		}
	}
	if found := ask[string](leads, "%s", faint); found != "" {
		t.Errorf("hard to read:\n%s", found)
	}
	leads.do(chromedp.Focus("#latest"), chromedp.KeyEvent(kb.Enter)) // The live parts above it move it about.
	if !leads.eventually(`document.querySelector("#stage .row")`) {
		t.Errorf("the latest steps are not shown: %q", ask[string](leads, `document.querySelector("#stage").textContent`))
	}
	t.Logf("the latest steps took %.0f ms", ask[float64](leads, `performance.getEntriesByName(new URL("recording", location).href)[0].duration`))

	follows := open(t, c.Nodes[other-1].Console, 400, 800, "dark")
	if width := ask[int](follows, `document.documentElement.scrollWidth`); width > 400 {
		t.Errorf("on a telephone it is %d pixels wide", width)
	}
	before := ask[int](follows, `document.querySelectorAll("#elections tbody tr").length`)
	process, err := os.FindProcess(c.Nodes[c.Leader-1].Process)
	follows.must(err)
	follows.must(process.Kill())
	ask[int](follows, `(window.before = %d)`, before)
	if !follows.eventually(`document.querySelectorAll("#elections tbody tr").length > before`) {
		t.Error("another leader is not shown")
	}
	if why := ask[string](follows, `document.querySelector("#elections .reason").textContent`); !strings.Contains(why, "no longer heard") {
		t.Errorf("it says that another leads because %q", why)
	}
}

// signal sends a signal to a node's process.
func (c *running) signal(t *testing.T, id int, signal os.Signal) {
	t.Helper()
	process, err := os.FindProcess(c.Nodes[id-1].Process)
	if err == nil {
		err = process.Signal(signal)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// shows waits until a part of the page holds all the texts.
func (t *tab) shows(part string, texts ...string) {
	t.Helper()
	content := fmt.Sprintf(`(document.querySelector(%q)?.textContent ?? "")`, part)
	for _, text := range texts {
		holds := fmt.Sprintf(`%s.includes(%q)`, content, text)
		for attempt := 1; !t.eventually(holds); attempt++ {
			if attempt == 3 { // a timeout and an election may come first
				t.Fatalf("%s lacks %q: %q", part, text, ask[string](t, "%s", content))
			}
		}
	}
}

func TestAFollowersConsoleShowsADeadMemberAndThenTheLossOfTheMajority(t *testing.T) {
	c := startCluster(t)
	follower, dead := c.Leader%3+1, (c.Leader+1)%3+1
	page := open(t, c.Nodes[follower-1].Console, 1280, 900, "light")
	page.shows("#verdict", "✓ healthy", "leads a cluster of 3.")
	c.write(t)

	page.must(c.up.Signal(syscall.SIGSTOP)) // or it would start the node again
	c.signal(t, dead, os.Kill)
	silent := fmt.Sprintf("Server %d does not answer. One more failure stops all writes.", dead)
	page.shows("#verdict", silent, "degraded")
	page.shows("#findings", fmt.Sprintf("driftless cluster replace %d=HOST:PORT", dead), fmt.Sprintf("Server %d: since ", dead))
	page.shows("#findings", ". dial tcp 127.0.0.1:")
	page.shows("#findings ol li:last-child:not(:first-child)", "cluster replace") // It is the last resort.
	page.shows("svg .silent", fmt.Sprint(dead))
	page.picture("console-silent")
	if found := ask[string](page, "%s", faint); found != "" {
		t.Errorf("hard to read:\n%s", found)
	}

	c.signal(t, c.Leader, syscall.SIGSTOP) // its connections stay open
	t.Cleanup(func() { c.signal(t, c.Leader, os.Kill) })
	const noMajority = "No majority: no writes. Only 1 of 3 voters answers."
	page.shows("#verdict", noMajority, "failing")
	page.shows("#findings", "driftless cluster recover", fmt.Sprintf("Server %d: since ", c.Leader))
	page.shows("#quota", "unknown until a leader confirms")
	if advice := ask[string](page, `document.querySelector("#findings").textContent`); strings.Contains(advice, "cluster replace") {
		t.Errorf("it advises a command that needs a majority: %s", advice)
	}
	if count := ask[int](page, `document.querySelectorAll("svg .silent").length`); count != 2 {
		t.Errorf("%d servers are drawn as silent", count)
	}
	page.picture("console-no-majority")

	c.signal(t, c.Leader, syscall.SIGCONT)
	page.shows("#verdict", silent)
	fresh := open(t, c.Nodes[follower-1].Console, 400, 1100, "dark")
	fresh.shows("#history ol", noMajority)
	if width := ask[int](fresh, `document.documentElement.scrollWidth`); width > 400 {
		t.Errorf("on a telephone it is %d pixels wide", width)
	}
	if found := ask[string](fresh, "%s", faint); found != "" {
		t.Errorf("hard to read:\n%s", found)
	}
	fresh.picture("console-telephone")
}
