//go:build unix && driftless_board

package lockstep_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/embedded/emulator"
	"github.com/driftless-raft/driftless/embedded/emulator/emulatortest"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep"
	"github.com/driftless-raft/driftless/internal/harness/resultfile"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

var (
	board  = flag.String("board", measuredBoard, "which of embedded/tinygo/target the contract's scenarios are performed on")
	which  = flag.String("scenarios", "few", "which of the contract's scenarios are performed: few, one of each group; all, whose results are compared with contract/results, and with longer forms of the other tests; or the name of one")
	keep   = flag.String("journals", "", "a folder for the boards' journals, one a board, as 'driftless explain' takes them; with -scenarios NAME, or the last scenario's are left")
	update = flag.Bool("update", false, "with -scenarios all, write what they come to into contract/results")
)

// A runner starts clusters of boards.
type runner struct {
	board    string
	switchOn func(flash string) (lockstep.Line, error)
	flashes  string                                             // the folder of the boards' flashes; "" if their logs are in RAM
	tap      func(number int, line lockstep.Line) lockstep.Line // or nil: what is put between a board and the host
	measured func(raft.InputKind, raft.MessageKind, uint64)     // or nil
	journal  func(number int) io.Writer                         // or nil: where a board's journal goes, too
}

// Name implements [contract.Runner].
func (r runner) Name() string { return "boards, " + r.board }

// Version implements [contract.Runner].
func (runner) Version() string { return "core " + raft.Fingerprint }

// Lacks implements [contract.Runner].
func (runner) Lacks(c contract.Capability) string { return lockstep.Lacks(c) }

// Start implements [contract.Runner].
func (r runner) Start(setup contract.Setup) (contract.Cluster, error) {
	c := lockstep.New(setup.Servers, 1, func(c *lockstep.Cluster, number int, seed uint64) lockstep.Server {
		return lockstep.NewBoard(c, number, seed, r.options(number))
	})
	if err := c.Found(setup.Founders); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (r runner) options(number int) *lockstep.Options {
	o, flash := &lockstep.Options{Measured: r.measured}, ""
	if r.journal != nil {
		o.Journal = r.journal(number)
	}
	if r.flashes != "" {
		flash = filepath.Join(r.flashes, strconv.Itoa(number))
		o.Erase = func() error { return emulator.EraseFlash(flash) }
	}
	o.SwitchOn = func() (lockstep.Line, error) {
		line, err := r.switchOn(flash)
		if err == nil && r.tap != nil {
			line = r.tap(number, line)
		}
		return line, err
	}
	return o
}

func TestMain(m *testing.M) { emulatortest.Main(m) }

// program is the one that boards run.
const program = "embedded/internal/lockstep/board"

// emulated runs the program on boards of a kind, with the log in RAM.
func emulated(t *testing.T, board string) runner {
	t.Helper()
	file := emulatortest.Program(t, board, program).File
	return runner{board: board, switchOn: func(string) (lockstep.Line, error) {
		return emulator.StartSerial(&emulator.Options{Machine: board, Program: file, Instructions: true})
	}}
}

// withFlash runs it on an emcraft-sf2, with the log in flash.
func withFlash(t *testing.T) runner {
	t.Helper()
	file := emulatortest.Program(t, measuredBoard, program, "-tags", "flash").File
	return runner{board: measuredBoard, flashes: t.TempDir(), switchOn: func(flash string) (lockstep.Line, error) {
		return emulator.StartSerial(&emulator.Options{Machine: measuredBoard, Program: file, Flash: flash, Instructions: true})
	}}
}

// onHost runs the program as it is built for the host.
func onHost(t *testing.T) runner {
	t.Helper()
	file := filepath.Join(t.TempDir(), "board")
	if output, err := exec.Command("go", "build", "-tags=driftless_board", "-o", file, "./board").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return runner{board: "host", switchOn: func(string) (lockstep.Line, error) { return emulator.StartProcess(file) }}
}

// few are the scenarios that run by default: one from each group that boards
// support. Together they cover every kind of message that healthy stores send.
var few = []string{
	"elects another leader when the first crashes",
	"backs up over long logs that differ",
	"the leader crashes with every command",
	"a lagging server catches up by snapshot under loss",
	"a new server learns, and then votes",
	"a read at a follower sees what was written before it",
	"transfers lose no command",
	"exactly once across leader change",
	"unreliable churn: and messages are lost, doubled and late",
}

func TestTheContractHolds(t *testing.T) {
	r, steps := runner{}, steps{}
	if *board == measuredBoard {
		r = withFlash(t)
	} else {
		r = emulated(t, *board)
	}
	r.measured = steps.add
	if *keep != "" {
		r.journal = func(number int) io.Writer { return journalIn(t, *keep, number) }
	}
	switch *which {
	case "all":
		results := contract.Run(t, r)
		if *board != measuredBoard {
			return // the results of one kind of board are committed
		}
		file := filepath.Join("..", "..", "..", "contract", "results", "boards.txt")
		if err := resultfile.Compare(results, file, *update); err != nil {
			t.Error(err)
		}
	case "few":
		runScenarios(t, r, few...)
	default:
		runScenarios(t, r, *which)
		return // that has not every kind of step
	}
	if *board == measuredBoard {
		steps.check(t)
	}
}

// This needs neither TinyGo nor an emulator.
func TestTheProgramKeepsTheContractOnTheHost(t *testing.T) { runScenarios(t, onHost(t), few...) }

func TestWhatBoardsRecordTellsOneStory(t *testing.T) {
	folder := t.TempDir()
	r := onHost(t)
	r.journal = func(number int) io.Writer { return journalIn(t, folder, number) }
	runScenarios(t, r, "elects another leader when the first crashes")
	files, err := filepath.Glob(filepath.Join(folder, "*"))
	if err != nil {
		t.Fatal(err)
	}
	leaders := map[uint32]bool{}
	inputs, err := trace.Merge(files, func(e *trace.Event) {
		if e.State != nil && e.State.Role == raft.Leader.String() {
			leaders[e.Server] = true
		}
	})
	if err != nil || len(leaders) < 2 {
		t.Errorf("%d inputs, %d leaders, %v", inputs, len(leaders), err)
	}
}

// journalIn is a new file for a board's journal.
func journalIn(t *testing.T, folder string, number int) io.Writer {
	t.Helper()
	file, err := os.Create(filepath.Join(folder, fmt.Sprintf("board-%d.journal", number)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() }) // it has been written by then
	return file
}

// runScenarios runs scenarios by name.
func runScenarios(t *testing.T, r runner, names ...string) {
	t.Helper()
	for _, sc := range contract.Scenarios() {
		if !slices.Contains(names, sc.Name) {
			continue
		}
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == sc.Name })
		t.Run(sc.Name, func(t *testing.T) {
			if missing := sc.Missing(r); missing != "" {
				t.Skipf("n/a: %s", missing)
			}
			if err := contract.Check(r, &sc); err != nil {
				t.Error(err)
			}
		})
	}
	if len(names) > 0 {
		t.Errorf("the contract has no scenario %q", names)
	}
}

// A badLine loses a byte, or changes it.
type badLine struct {
	lockstep.Line
	lose    bool
	written int // bytes until the one that does not arrive at the board; or
	read    int // at the host
	spoilt  *int
}

// corrupt drops or changes the chosen byte, if it is among these.
func (l *badLine) corrupt(bytes []byte, left *int) []byte {
	at := *left
	*left -= len(bytes)
	if at < 0 || at >= len(bytes) {
		return bytes
	}
	*l.spoilt++
	if l.lose {
		return slices.Delete(bytes, at, at+1)
	}
	bytes[at] ^= 0x10
	return bytes
}

// Write implements [io.Writer].
func (l *badLine) Write(bytes []byte) (int, error) {
	_, err := l.Line.Write(l.corrupt(slices.Clone(bytes), &l.written))
	return len(bytes), err
}

// Read implements [io.Reader].
func (l *badLine) Read(into []byte) (int, error) {
	n, err := l.Line.Read(into)
	return len(l.corrupt(into[:n], &l.read)), err
}

// SetReadDeadline has the host wait no longer than a moment. Should that be too short for
// a busy machine, there is an error as well.
func (l *badLine) SetReadDeadline(time.Time) error {
	return l.Line.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
}

func TestAByteThatIsLostOrChangedIsAnError(t *testing.T) {
	const never = 1 << 30
	r, spoilt := onHost(t), 0
	stride := 5
	if *which == "all" {
		stride = 1
	}
	for at := 0; at < 100; at += stride {
		for _, line := range []badLine{
			{written: at, read: never},
			{written: at, read: never, lose: true},
			{written: never, read: 5 * at},
			{written: never, read: 5 * at, lose: true},
		} {
			before := spoilt
			r.tap = func(_ int, on lockstep.Line) lockstep.Line {
				line.Line, line.spoilt = on, &spoilt
				return &line
			}
			c, err := r.Start(contract.Setup{Servers: 1, Founders: 1})
			if err == nil {
				err = errors.Join(c.Pass(2*contract.ElectionTimeout), c.Close())
			}
			if err == nil && spoilt > before {
				t.Errorf("a corrupted byte was not detected: %+v, %d bytes on", line, at)
			}
		}
	}
	if spoilt < 100/stride {
		t.Errorf("only %d bytes were spoilt", spoilt)
	}
	t.Logf("%d bytes were spoilt", spoilt)
}

// A tap records the traffic on a serial line.
type tap struct {
	lockstep.Line
	said *bytes.Buffer
}

// Read implements [io.Reader].
func (t tap) Read(into []byte) (int, error) {
	n, err := t.Line.Read(into)
	t.said.Write(into[:n])
	return n, err
}

// Write implements [io.Writer].
func (t tap) Write(from []byte) (int, error) {
	t.said.Write(from)
	return t.Line.Write(from)
}

// transcripts are what is said on all boards' lines in a scenario with crashes, snapshots
// and many clients.
func transcripts(t *testing.T, r runner) []*bytes.Buffer {
	t.Helper()
	said := make([]*bytes.Buffer, 8)
	for i := range said {
		said[i] = new(bytes.Buffer)
	}
	r.tap = func(number int, line lockstep.Line) lockstep.Line { return tap{line, said[number]} }
	runScenarios(t, r, "servers compact, crash and lag under load")
	return said
}

func TestEveryBoardSaysTheSameByteForByte(t *testing.T) {
	host := onHost(t)
	wanted := transcripts(t, host)
	total := 0
	for _, w := range wanted {
		total += w.Len()
	}
	if total < 50_000 {
		t.Fatalf("only %d bytes were said", total)
	}
	boards := []string{"virt"}
	if *which == "all" {
		boards = []string{"virt", "emcraft-sf2", "emcraft-sf2", "lm3s6965evb"}
	}
	for _, board := range boards {
		t.Run(board, func(t *testing.T) {
			r := emulated(t, board)
			for number, said := range transcripts(t, r) {
				if at := differ(said.Bytes(), wanted[number].Bytes()); at >= 0 {
					t.Errorf("what board %d says differs from the host's after %d bytes of %d", number, at, wanted[number].Len())
				}
			}
		})
	}
	t.Logf("%d bytes, each time", total)
}

// differ is where two texts differ first, or -1.
func differ(a, b []byte) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	if len(a) != len(b) {
		return min(len(a), len(b))
	}
	return -1
}
