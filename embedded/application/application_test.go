package application_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/embedded/bank"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/session"
	"github.com/driftless-raft/driftless/wire"
)

const millisecond = 1_000_000

// A fakeBoard is a board in virtual time, with a scripted serial console.
type fakeBoard struct {
	t           *testing.T
	now         raft.Instant
	until       raft.Instant // when it wants to be woken
	sleeps      int
	refreshed   raft.Instant
	waited      raft.Instant // the watchdog, at most
	typed       []byte
	output      strings.Builder
	self        uint32
	spoke       raft.Instant // first
	frames      [][]byte
	on          uint16
	onUntil     raft.Instant
	drops       int          // how often the relays were released before they were driven again
	margin      raft.Instant // the least time that they had left
	longestTurn raft.Instant
	log         embedded.Store
	slow        raft.Instant // what it takes to say a byte, or to take a frame
}

func (d *fakeBoard) Now() raft.Instant { return d.now }
func (*fakeBoard) Mask()               {}
func (*fakeBoard) Unmask()             {}

func (d *fakeBoard) Refresh() {
	d.waited = max(d.waited, d.now-d.refreshed)
	d.refreshed = d.now
}

func (d *fakeBoard) Wait(until raft.Instant) {
	d.sleeps++
	d.until = until
}

func (d *fakeBoard) Read() (byte, bool) {
	if len(d.typed) == 0 {
		return 0, false
	}
	b := d.typed[0]
	d.typed = d.typed[1:]
	return b, true
}

func (d *fakeBoard) Write(text []byte) {
	d.output.Write(text)
	d.now += d.slow * raft.Instant(len(text))
}

// network is the fake board's network.
type network struct{ *fakeBoard }

func (n network) Start(self uint32)   { n.self = self }
func (n network) Send(uint32, []byte) { n.spoke = min(n.spoke, n.now) }

func (n network) Receive() []byte {
	if len(n.frames) == 0 {
		return nil
	}
	frame := n.frames[0]
	n.frames = n.frames[1:]
	n.now += n.slow
	return frame
}

func (d *fakeBoard) Drive(on uint16, until raft.Instant) {
	switch {
	case d.on == 0:
		d.margin = embedded.Never
	case d.now >= d.onUntil:
		d.drops++
	default:
		d.margin = min(d.margin, d.onUntil-d.now)
	}
	d.on, d.onUntil = on, until
	if d.now >= until {
		d.t.Errorf("at %d ms relays are driven until %d ms", d.now/millisecond, until/millisecond)
	}
}

func (d *fakeBoard) Driven() uint16 {
	if d.now >= d.onUntil {
		return 0
	}
	return d.on
}

// power starts the application from the board's log.
func (d *fakeBoard) power() {
	application.StartBank(&application.Board{Processor: d, Serial: d, Network: network{d}, Relays: d, Log: d.log})
}

func newFakeBoard(t *testing.T) *fakeBoard {
	t.Helper()
	d := &fakeBoard{t: t, log: application.RAMLog()}
	d.power()
	return d
}

// pass lets time pass.
func (d *fakeBoard) pass(length raft.Instant) {
	for end := d.now + length; ; d.now = min(d.until, end) {
		turnsMax := 1000 + len(d.typed) // Each typed line takes a turn.
		for turn, before := 0, d.sleeps; d.sleeps == before; turn++ {
			if turn == turnsMax {
				d.t.Fatal("the board does not come to rest")
			}
			began := d.now
			application.Turn()
			d.longestTurn = max(d.longestTurn, d.now-began)
		}
		if d.now >= end {
			return
		}
	}
}

// enter types a line, advances time by 1.5 s and returns the output.
func (d *fakeBoard) enter(line string) string {
	d.output.Reset()
	d.typed = []byte(line + "\n")
	application.WakeShell()
	d.pass(1500 * millisecond)
	return strings.TrimSuffix(d.output.String(), "\n")
}

func (d *fakeBoard) expect(line, want string) {
	d.t.Helper()
	if got := d.enter(line); got != want {
		d.t.Errorf("%s\nis answered by\n%s\nnot\n%s", line, got, want)
	}
}

func TestPeopleAndProgramsUseTheSameMachine(t *testing.T) {
	d := newFakeBoard(t)
	d.expect("#1 set limit 72", "#1 refused the store is empty: bootstrap it or join a cluster")
	if got := d.enter("#2 bootstrap 7 1/b 1/b"); got != "#2 done" || d.self != 1 {
		t.Fatalf("the board says %q, and the network takes it for %d", got, d.self)
	}
	d.pass(1000 * millisecond)
	d.expect("#3 set limit 72", `#3 done "72"`)
	d.expect("#4 get limit", `#4 done "72"`)
	d.expect("#5 switch 3 on", "#5 done relays 3")
	if d.Driven() != 1<<3 {
		t.Errorf("relays %016b are driven", d.Driven())
	}
	var into [64]byte
	d.expect(fmt.Sprintf("#6 propose %x", into[:session.PutOpen(into[:])]), "#6 done 010400000000000000")
	add := into[:session.PutCommand(into[:], 4, 1, register.PutAdd(into[session.HeaderBytes:], 2, 5))]
	for range 2 { // the second time it is a retry
		d.expect(fmt.Sprintf("#7 propose %x", add), "#7 done 02010500000000000000")
	}
	d.expect("#8 log 2", `#8 log 3 switch 3 on
#8 log 4 open a session
#8 log 5 session 4 command 1: register 2 += 5
#8 log 6 session 4 command 1: register 2 += 5
#8 done`)
	if got := d.enter("#9 stats"); !strings.Contains(got, " applied=6 ") || !strings.Contains(got, " relays=8") {
		t.Errorf("the board says %s", got)
	}
	d.expect("#10 compact", "#10 done")
	d.power()
	d.pass(3000 * millisecond)
	d.expect("#11 get limit", `#11 done "72"`)
}

// erasing is a log in a flash, where an erase takes longer than relays are driven.
type erasing struct {
	embedded.Store
	fakeBoard *fakeBoard
	due       raft.Instant // when the next is
}

func (e *erasing) Maintain() bool {
	if e.fakeBoard.now >= e.due {
		e.fakeBoard.now += 300 * millisecond
		e.due = embedded.Never
	}
	return false
}

// A timer that is to end it may take a time that is over for one that comes in an hour.
func TestRelaysAreNeverDrivenUntilATimeThatIsOver(t *testing.T) {
	d := newFakeBoard(t)
	log := &erasing{d.log, d, embedded.Never}
	d.log = log
	d.power()
	d.enter("bootstrap 7 1/b 1/b")
	d.pass(1000 * millisecond)
	d.expect("switch 3 on", "done relays 3")
	log.due = d.refreshed + 1000*millisecond // when all tasks are polled
	d.pass(1500 * millisecond)
	if log.due != embedded.Never || d.Driven() != 1<<3 {
		t.Errorf("after an erase relays %016b are driven", d.Driven())
	}
}

// Else they would stand for election at the same time again and again, and none would win.
func TestBoardsThatGetPowerTogetherDoNotWaitAlike(t *testing.T) {
	waited := map[raft.Instant]string{}
	for _, self := range []string{"1/1", "2/1", "3/1"} {
		d := newFakeBoard(t)
		d.enter("bootstrap 7 " + self + " 1/1 2/1 3/1")
		d.now, d.spoke = 0, embedded.Never
		d.power()
		d.pass(2000 * millisecond)
		if other := waited[d.spoke]; other != "" || d.spoke == embedded.Never {
			t.Errorf("%s stands for election after %d ns, as %s does", self, d.spoke, other)
		}
		waited[d.spoke] = self
	}
}

// Frames and lines may come faster than the board can do something about them.
func TestAFloodOfFramesAndLinesKeepsNoTaskFromItsTurn(t *testing.T) {
	d := newFakeBoard(t)
	d.slow = millisecond / 10
	d.frames = slices.Repeat([][]byte{{}}, 50_000)
	d.typed = bytes.Repeat([]byte("stats\n"), 200)
	application.WakeFrames()
	application.WakeShell()
	for len(d.frames) > 0 || len(d.typed) > 0 {
		application.Turn()
	}
	if d.waited > 1100*millisecond {
		t.Errorf("the watchdog has waited for %d ms", d.waited/millisecond)
	}
}

func TestANetworkLearnsWhoTheBoardIsInTheEnd(t *testing.T) {
	d := newFakeBoard(t)
	d.typed = []byte("#1 bootstrap 7 1/b 1/b\n")
	application.WakeShell()
	d.pass(100 * millisecond)
	if d.self != 1 {
		t.Errorf("while it waits to found a cluster, the network takes the board for %d", d.self)
	}
	served := raft.Message{Kind: raft.Heartbeat, Cluster: 7, From: raft.Member{ID: 2, Incarnation: 1}, To: raft.Member{ID: 1, Incarnation: 0xb}, Term: 1, Commit: 9}
	frame := make([]byte, 256)
	d.frames = append(d.frames, frame[:wire.Encode(&served, &raft.Payload{}, frame)])
	application.WakeFrames()
	d.pass(100 * millisecond)
	if got, want := d.output.String(), "#1 refused the cluster already exists: join it as a new member\n"; !strings.HasSuffix(got, want) {
		t.Errorf("the board says %q, not %q", got, want)
	}
	d.expect("#2 join 7 5/c", "#2 done")
	if d.self != 5 {
		t.Errorf("the network takes the board for %d, not 5", d.self)
	}
}

func TestTheLongestStateFitsIntoASnapshot(t *testing.T) {
	d := newFakeBoard(t)
	d.enter("bootstrap 7 1/b 1/b")
	d.pass(1000 * millisecond)
	value := strings.Repeat("v", bank.ValueBytes)
	var into [64]byte
	for i := range 20 { // there are 16 sessions and 16 values
		opened := d.enter(fmt.Sprintf("propose %x", into[:session.PutOpen(into[:])]))
		var id uint64
		if _, err := fmt.Sscanf(opened, "done 01%02x", &id); err != nil {
			t.Fatalf("no session is opened: %s", opened)
		}
		name := fmt.Sprintf("name%8d", i%bank.Values)
		n := bank.PutSet(into[session.HeaderBytes:], []byte(name), []byte(value))
		d.expect(fmt.Sprintf("propose %x", into[:session.PutCommand(into[:], id, 1, n)]), fmt.Sprintf("done 0210%x", value))
	}
	if got := d.enter("compact"); got != "done" && !strings.Contains(got, "there is a snapshot") {
		t.Errorf("the longest state is not saved: %s", got)
	}
}

// FuzzTyping has people and programs type anything; the board must go on answering.
func FuzzTyping(f *testing.F) {
	f.Add("bootstrap 7 1/b 1/b\n", "#2 set limit 72\n#3 get limit\n#4 switch 3 on\n#5 relays\nlog\nstats\nhelp\n")
	f.Add("join 7 1/b\n", "remove limit\nswitch 16 on\nlog x\n#1 propose 10016161\n#2 read stale 14\n")
	f.Add("", strings.Repeat("\n", 2000))
	f.Fuzz(func(t *testing.T, first, then string) {
		d := newFakeBoard(t)
		d.enter(first)
		d.pass(1000 * millisecond)
		d.enter(then)
		if output := d.enter("\n#7 status"); !strings.Contains(output, "#7 done self=") {
			t.Fatalf("after %q and %q, the board says %q", first, then, output)
		}
	})
}

func TestAnIdleFollowerWakesForHeartbeatsAndItsWatchdogOnly(t *testing.T) {
	d := newFakeBoard(t)
	d.enter("join 7 1/b")
	const heartbeats = 600 // a minute
	heartbeat := raft.Message{Kind: raft.Heartbeat, Cluster: 7, From: raft.Member{ID: 2, Incarnation: 1}, To: raft.Member{ID: 1, Incarnation: 0xb}, Term: 1}
	d.pass(50 * millisecond) // so that the watchdog has wake-ups of its own
	before := d.sleeps
	for range heartbeats {
		heartbeat.Round++
		frame := make([]byte, 256)
		d.frames = append(d.frames, frame[:wire.Encode(&heartbeat, &raft.Payload{}, frame)])
		application.WakeFrames()
		d.pass(100 * millisecond)
		if d.now-d.refreshed > 1000*millisecond {
			t.Fatalf("at %d ms the watchdog was last refreshed at %d ms", d.now/millisecond, d.refreshed/millisecond)
		}
	}
	// Once at the end of each pass, which is when the next heartbeat comes.
	text, err := os.ReadFile("../firmware/budget.json")
	if err != nil {
		t.Fatal(err)
	}
	var budget struct {
		Wakeups int `json:"idle_wakeups_a_minute"`
	}
	if err := json.Unmarshal(text, &budget); err != nil {
		t.Fatal(err)
	}
	if woken := d.sleeps - before - heartbeats; woken > budget.Wakeups || woken < heartbeats {
		t.Errorf("the board woke %d times in a minute, for %d heartbeats; embedded/firmware/budget.json allows %d", woken, heartbeats, budget.Wakeups)
	}
	if got := d.enter("status"); !strings.Contains(got, "term=1 leader=2") {
		t.Errorf("the board does not follow: %s", got)
	}
}
