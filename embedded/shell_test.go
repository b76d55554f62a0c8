package embedded_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/session"
	"github.com/driftless-raft/driftless/wire"
)

// A terminal is a shell of the only board of a cluster, and what it has said.
type terminal struct {
	*board
	now   raft.Instant
	shell embedded.Shell
	said  strings.Builder
}

// Write implements [embedded.Console].
func (t *terminal) Write(text []byte) { t.said.Write(text) }

// newTerminal connects a shell to a board without an identity.
func newTerminal() *terminal {
	t := new(terminal)
	c := lockstep.New(1, 1, func(c *lockstep.Cluster, number int, seed uint64) lockstep.Server {
		t.board = newBoard(c, number, seed)
		t.client, t.empty = &t.shell, true
		return t.board
	})
	if err := c.Found(0); err != nil {
		panic(err)
	}
	t.shell.Init(&t.node, t)
	return t
}

// until lets the board do what was typed, and time go by.
func (t *terminal) until(end raft.Instant) {
	if err := errors.Join(t.Wake(), t.cluster.Until(end)); err != nil {
		panic(err)
	}
	t.now = end
}

// enter types a line, advances time by a second and returns the output.
func (t *terminal) enter(line string) string {
	t.said.Reset()
	for _, b := range []byte(line + "\n") {
		t.shell.HandleByte(b)
	}
	t.until(t.now + 1000*millisecond)
	return t.said.String()
}

func TestAShellDoesWhatIsTyped(t *testing.T) {
	var open, read [64]byte
	opened := fmt.Sprintf("%x", open[:session.PutOpen(open[:])])
	question := fmt.Sprintf("%x", read[:register.PutRead(read[:], 3)])
	status := "self=1/b role=leader term=1 leader=1 first=1 last=2 commit=2 applied=2 voters=1/b outgoing= learners= settled core=" + raft.Fingerprint
	term := newTerminal()
	if term.shell.Greet(); term.said.String() != "driftless core="+raft.Fingerprint+"\n" {
		t.Errorf("the shell greets with %q", term.said.String())
	}
	for _, test := range []struct{ line, want string }{
		{"#1 status", "#1 done self=0/0 role=stopped term=0 leader=0 first=0 last=0 commit=0 applied=0 voters= outgoing= learners= core=" + raft.Fingerprint + " the store is empty: bootstrap it or join a cluster"},
		{"#2 propose " + opened, "#2 refused the store is empty: bootstrap it or join a cluster"},
		{"#3 bootstrap 7 1/b 1/b", "#3 done"},
		{"#4 bootstrap 7 1/b 1/b", "#4 refused the store is not empty"},
		{"#5 join 7 1/c", "#5 refused the store is not empty"},
		{"#6 propose " + opened, "#6 done 010200000000000000"},
		{"#7 status", "#7 done " + status},
		{"status", "done " + status},
		{"  #4294967295   read   linearizable   " + question, "#4294967295 done 010000000000000000"},
		{"#8 read lease " + question, "#8 done 010000000000000000"},
		{"#9 read stale " + question, "#9 done 010000000000000000"},
		{"#10 transfer 2/1", "#10 refused not a voter, 1 leads"},
		{"#11 applied 0", "#11 applied 1 -\n#11 applied 2 " + opened + " 010200000000000000\n#11 done"},
		{"#11 log", "#11 log 1 a new leader\n#11 log 2 " + opened + "\n#11 done"},
		{"#11 log 1", "#11 log 2 " + opened + "\n#11 done"},
		{"#11 log one", "#11 ? #11 log one"},
		{"#12 compact", "#12 done"},
		{"#13 change 1/b +2/15", "#13 done"},
		{"#14 read often 00", "#14 ? #14 read often 00"},
		{"#15 propose 0", "#15 ? #15 propose 0"},
		{"#16 propose 0g", "#16 ? #16 propose 0g"},
		{"#17 change", "#17 ? #17 change"},
		{"#18 transfer 1", "#18 ? #18 transfer 1"},
		{"# status", "? a tag is # and a number"},
		{"#99999999999999999999 status", "? a tag is # and a number"},
		{"#4294967296 status", "? a tag is # and a number"},
		{"", ""},
		{"   ", ""},
		{strings.Repeat("x", embedded.LineBytes+1), "? the line is too long"},
		{"frobnicate", "? frobnicate"},
	} {
		if got := strings.TrimSuffix(term.enter(test.line), "\n"); got != test.want {
			t.Errorf("%s\nis answered by\n%s\nnot\n%s", test.line, got, test.want)
		}
	}
}

// Read as 3/1, each would give a wiped board its old identity.
func TestAShellDoesNotTakeAPartOfAMember(t *testing.T) {
	for _, line := range []string{"join 7 3/1A", "join 7 3/1g", "join 7 3/1.2", "join 7 3/1 2"} {
		if got := newTerminal().enter(line); got != "? "+line+"\n" {
			t.Errorf("%q is answered by %q", line, got)
		}
	}
}

func TestAShellRefusesALineThatHasLostBytes(t *testing.T) {
	term := newTerminal()
	term.shell.Extend(nil, anyText{})
	term.enter("bootstrap 7 1/b 1/b")
	term.until(term.now + 2000*millisecond)
	if got := term.enter("set limit 7\x000"); got != "? input was lost\n" {
		t.Errorf("the shell says %q", got)
	}
	if got := term.enter("set limit 7200"); !strings.HasPrefix(got, "done") {
		t.Errorf("to the next line the shell says %q", got)
	}
}

// With local echo, the first would look like "set limit 72", and be done under another name.
func TestAShellRefusesALineThatWasEdited(t *testing.T) {
	term := newTerminal()
	term.shell.Extend(nil, anyText{})
	term.enter("bootstrap 7 1/b 1/b")
	term.until(term.now + 2000*millisecond)
	for _, key := range []string{"\b", "\x7f", "\x1b[D", "\x03", "\x15", "\x17"} {
		if got := term.enter("set limiy" + key + "t 72"); got != "? lines can't be edited\n" {
			t.Errorf("to a line with %q the shell says %q", key, got)
		}
	}
	if got := term.enter("set limit 7\t\x01ä"); !strings.HasPrefix(got, "done") {
		t.Errorf("to other bytes the shell says %q", got)
	}
}

// anyText takes every line for a command.
type anyText struct{ embedded.ShellExtension }

func (anyText) Parse(line, into []byte) (int, bool)         { return copy(into, line), false }
func (anyText) PrintResponse(embedded.Console, []byte) bool { return false }

func TestAShellSaysWhenTheBoardComesToLeadAndCeasesTo(t *testing.T) {
	term := newTerminal()
	said := func() string {
		term.said.Reset()
		term.shell.Announce()
		return term.said.String()
	}
	if got := said(); got != "" {
		t.Errorf("a board without an identity says %q", got)
	}
	term.enter("bootstrap 7 1/b 1/b")
	term.until(term.now + 2000*millisecond)
	now := term.Now() / 1000
	if got, want := said(), fmt.Sprintf("leads term=1 us=%d\n", now); got != want {
		t.Errorf("the board says %q, not %q", got, want)
	}
	if got := said(); got != "" {
		t.Errorf("the board says again %q", got)
	}
	heartbeat := raft.Message{Kind: raft.Heartbeat, Cluster: 7, From: raft.Member{ID: 2, Incarnation: 1}, To: raft.Member{ID: 1, Incarnation: 0xb}, Term: 9}
	frame := make([]byte, 1000)
	term.node.Receive(frame[:wire.Encode(&heartbeat, &raft.Payload{}, frame)])
	if got, want := said(), fmt.Sprintf("follows term=9 us=%d\n", now); got != want {
		t.Errorf("the board says %q, not %q", got, want)
	}
}

func TestAShellSaysOnceWhyTheBoardHasStopped(t *testing.T) {
	term := newTerminal()
	term.enter("bootstrap 7 1/b 1/b")
	term.until(term.now + 2000*millisecond)
	term.store.failed = true
	term.enter("")
	for range 3 {
		term.shell.Announce()
	}
	want := fmt.Sprintf("stopped: the storage failed term=1 us=%d\n", term.Now()/1000)
	if got := term.said.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A console is a shell on one board of a cluster.
type console struct {
	strings.Builder
	shell embedded.Shell
	board *testServer
}

// Write implements [embedded.Console].
func (c *console) Write(text []byte) { c.Builder.Write(text) }

// restartWithConsole restarts a board with a shell, and has it stand by for its ID.
func (b *testServer) restartWithConsole() *console {
	c := &console{board: b}
	c.shell.Init(&b.node, c)
	b.powerCut()
	b.client = &c.shell
	b.powerUp()
	b.StandBy(7, b.member.ID)
	return c
}

// enter types a line, and returns what the shell has said after ten election timeouts, apart from changes of its role.
func (c *console) enter(line string) string {
	c.Reset()
	for _, b := range []byte(line + "\n") {
		c.shell.HandleByte(b)
	}
	c.board.testCluster.must(c.board.Wake())
	c.board.testCluster.run(10 * timeout)
	c.shell.Announce()
	return regexp.MustCompile(`(leads|follows) term=.*\n`).ReplaceAllString(c.String(), "")
}

// erase empties a board's store, and returns the console of its next start.
func (b *testServer) erase() *console {
	b.testCluster.leader().write("a", "1")
	b.empty = true
	b.powerCut()
	b.testCluster.must(b.Wipe())
	b.powerUp()
	return b.restartWithConsole()
}

func TestAnErasedBoardShowsItsIDAndTheCommandThatTakesItBack(t *testing.T) {
	erased, _ := newTestCluster(t, 3, 3).followers()
	c, id := erased.erase(), erased.number
	for _, test := range []struct{ line, want string }{
		{"status", fmt.Sprintf(`^done self=%d/0 .* the store is empty: if the cluster exists, type replace %[1]d\n$`, id)},
		{fmt.Sprintf("bootstrap 7 %d/1 1/1 2/1 3/1", id), fmt.Sprintf(`cluster already exists: type replace %d\n$`, id)},
	} {
		if got := c.enter(test.line); !regexp.MustCompile(test.want).MatchString(got) {
			t.Errorf("%s: got %q, want %q", test.line, got, test.want)
		}
	}
}

func TestOnlyAnOldCopyItselfAdvisesToReplaceItsOwnID(t *testing.T) {
	p := newFlashCluster(t, 1, 3)
	old, other := p.followers()
	image := old.copiedFlash(false)
	own, others := old.restartWithConsole(), other.restartWithConsole()
	old.powerCut()
	old.flash = image
	old.powerUp()
	old.StandBy(7, old.member.ID)
	line := fmt.Sprint("replace ", old.number)
	p.run(timeout)
	got := [2]string{own.String(), others.enter(line)}
	want := [2]string{
		"refused the store is an older copy: erase it, and type " + line + "\n",
		"refused " + embedded.StoreOutdated.String() + "\n",
	}
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReplaceSaysWhenItHasChangedNothing(t *testing.T) {
	erased, _ := newTestCluster(t, 3, 3).followers()
	c, line := erased.erase(), fmt.Sprint("replace ", erased.number)
	got := [2]string{c.enter(line), c.enter(line)}
	want := [2]string{"done\n", fmt.Sprintf("done\nnothing to replace: board %d is a running voter\n", erased.number)}
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzShell(f *testing.F) {
	f.Add("bootstrap 7 1/b 1/b\n#2 propose 00\n#3 read stale 00\nstatus\n")
	f.Add("join 7 1/b\nchange 1/b +2/c\ntransfer 1/b\ncompact\napplied 0\nlog\nlog 3\nstats\nhelp\n")
	f.Fuzz(func(t *testing.T, typed string) {
		term := newTerminal()
		for _, b := range []byte(typed) {
			term.shell.HandleByte(b)
		}
		term.until(1000 * millisecond)
		term.said.Reset()
		if said := term.enter("\n#7 status"); !strings.Contains(said, "#7 done self=") {
			t.Fatalf("after %q, the shell says %q", typed, said)
		}
	})
}
