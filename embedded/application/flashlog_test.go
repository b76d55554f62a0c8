package application_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
	"github.com/driftless-raft/driftless/wire"
)

// noFaults makes a simulated flash reliable.
type noFaults struct{}

func (noFaults) Draw(uint64) uint64 { return 0 }

// powerWith starts the application with its log in a flash, and advances time.
func (d *fakeBoard) powerWith(device nor.Device) nor.Reason {
	log, refusal := application.FlashLog(device)
	d.log = log
	d.power()
	d.pass(3000 * millisecond)
	return refusal.Reason
}

func TestABoardWithFlashComesBackAsWhoItWas(t *testing.T) {
	for name, geometry := range map[string]flash.Options{
		"nRF52840":    {Sectors: 16, SectorBytes: 4096, BlockBytes: 4},
		"emcraft-sf2": {Sectors: 256, SectorBytes: 65536, BlockBytes: 1},
	} {
		t.Run(name, func(t *testing.T) {
			device := flash.New(geometry, noFaults{})
			d := &fakeBoard{t: t}
			power := func() {
				if reason := d.powerWith(device); reason != nor.Opened {
					t.Fatal(reason)
				}
			}
			power()
			d.expect("bootstrap 7 1/b 1/b", "done")
			d.pass(2000 * millisecond)
			for range 300 { // more than the log holds: once it is full, it is compacted
				if d.enter("set limit 71") == "refused the log is full, 1 leads" {
					d.expect("set limit 71", `done "71"`)
				}
			}
			d.expect("set limit 72", `done "72"`)
			power()
			d.expect("get limit", `done "72"`)
			d.expect("bootstrap 7 1/b 1/b", "refused the store is not empty")
			if application.Erases() == 0 {
				t.Error("no sector was erased")
			}
		})
	}
}

// tap keeps the last frame that a board has sent.
type tap struct {
	network
	sent *[]byte
}

func (n tap) Send(_ uint32, frame []byte) { *n.sent = slices.Clone(frame) }

// An answer to a read from before the restart would be taken for one to the new read, which would miss later writes.
func TestStartsWithOneSeedDoNotNumberTheirReadsAndBootsAlike(t *testing.T) {
	device := flash.New(w25q16jv.shape, noFaults{})
	d := &fakeBoard{t: t}
	d.powerWith(device)
	d.expect("join 7 1/b", "done")
	reads, boots := map[uint64]bool{}, map[uint32]bool{}
	for range 4 {
		var sent []byte
		log, _ := application.FlashLog(device)
		d.now = 0
		application.StartBank(&application.Board{Processor: d, Serial: d, Network: tap{network{d}, &sent}, Relays: d, Log: log})
		heartbeat := raft.Message{Kind: raft.Heartbeat, Cluster: 7, From: founders[1], To: raft.Member{ID: 1, Incarnation: 0xb}, Term: 1}
		frame := make([]byte, 256)
		d.frames = append(d.frames, frame[:wire.Encode(&heartbeat, &raft.Payload{}, frame)])
		d.pass(millisecond)
		d.enter("get limit")
		var asked wire.Frame
		if asked.Decode(sent) != wire.Intact || asked.Message.Kind != raft.ReadIndex {
			t.Fatalf("the board does not ask the leader: %+v", asked.Message)
		}
		reads[asked.Message.Round], boots[wire.BootID(sent)] = true, true
	}
	if len(reads) != 4 || len(boots) != 4 {
		t.Errorf("four starts have the reads %v and the boots %v", reads, boots)
	}
}

// All boards refuse it alike, so wiping them would lose the state.
func TestABoardDoesNotAdviseWipingTheSnapshotOfAnotherProgram(t *testing.T) {
	device := flash.New(w25q16jv.shape, noFaults{})
	d := &fakeBoard{t: t}
	power := func(stateBytes int) {
		state := make([]byte, stateBytes)
		log, _ := application.FlashLog(device)
		d.found(log, &application.Program{Machine: &application.BytesMachine{State: state, Update: func(command []byte) { copy(state, command) }}})
	}
	power(1)
	d.expect("propose 2a", "done 2a")
	d.expect("compact", "done")
	power(2)
	d.expect("read stale", "refused the snapshot cannot be read by this program")
	power(1)
	d.expect("read linearizable", "done 2a")
}

// A flash that is corrupt beyond repair no longer shows what the board has
// acknowledged.
func TestABoardWhoseFlashIsDamagedFoundsNothingAndJoinsNothing(t *testing.T) {
	device := flash.New(flash.Options{Sectors: 16, SectorBytes: 4096, BlockBytes: 4}, noFaults{})
	d := &fakeBoard{t: t}
	d.powerWith(device)
	d.expect("bootstrap 7 1/b 1/b", "done")
	d.pass(2000 * millisecond)
	d.expect("set limit 72", `done "72"`)
	for sector := range int64(16) {
		device.Fill(4096*sector, make([]byte, 1024)) // nothing there reads as it was written
	}
	for range 2 {
		if d.powerWith(device) == nor.Opened {
			t.Fatal("the damage is not found")
		}
		for _, line := range []string{"bootstrap 7 1/b 1/b", "join 7 1/c", "set limit 73"} {
			if output := d.enter(line); !strings.HasPrefix(output, "refused ") {
				t.Errorf("%s\nis answered by\n%s", line, output)
			}
		}
		if output := d.enter("status"); !strings.Contains(output, " role=stopped ") {
			t.Errorf("the board takes part: %s", output)
		}
	}
}

// A peer remembers a later state of the board's flash.
func TestABoardWithAnOldCopyOfItsFlashSaysSoAndTakesNoPart(t *testing.T) {
	device := flash.New(flash.Options{Sectors: 16, SectorBytes: 8192, BlockBytes: 4}, noFaults{})
	d := &fakeBoard{t: t}
	d.powerWith(device)
	d.expect("bootstrap 7 1/b 1/b 2/c", "done")
	d.output.Reset()
	later := raft.Message{Kind: wire.OldCopyCheckReply, Cluster: 7, From: raft.Member{ID: 2, Incarnation: 0xc}, To: raft.Member{ID: 1, Incarnation: 0xb}, Commit: 9}
	frame := make([]byte, 256)
	d.frames = append(d.frames, frame[:wire.Encode(&later, &raft.Payload{}, frame)])
	application.WakeFrames()
	d.pass(100 * millisecond)
	const words = "the store is an older copy: wipe it and join as a new member"
	if got := d.output.String(); got != "refused "+words+"\n" {
		t.Errorf("the board says %q", got)
	}
	for range 2 {
		if output := d.enter("status"); !strings.Contains(output, " role=stopped ") || !strings.HasSuffix(output, words) {
			t.Errorf("the board takes part: %s", output)
		}
		d.powerWith(device)
	}
}
