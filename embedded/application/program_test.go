package application_test

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/nor"
)

func TestAProgramWithSizesOfItsOwnComesBackFromItsSnapshot(t *testing.T) {
	const size = 2 * application.StateBytes
	device := flash.New(flash.Options{Sectors: 32, SectorBytes: 4096, BlockBytes: 4}, noFaults{})
	d := &fakeBoard{t: t}
	power := func() (state []byte) {
		state = make([]byte, size-statemachine.FrameBytes)
		log, refusal := application.FlashLogWithSizes(device, &nor.Memory{
			Sectors: make([]nor.Sector, 32), Entries: make([]nor.Address, 64), Bytes: 4096, Configurations: 2,
			SnapshotBytes: size, Pieces: [2][]nor.Address{make([]nor.Address, size/256+1), make([]nor.Address, size/256+1)},
		})
		if refusal.Reason != nor.Opened {
			t.Fatal(refusal.Reason)
		}
		d.found(log, &application.Program{
			Machine:  &application.BytesMachine{State: state, Update: func(command []byte) { copy(state[len(state)-1:], command) }},
			Snapshot: make([]byte, size),
		})
		return state
	}
	power()
	d.enter("propose 2a")
	d.expect("log 1", "log 2 2a\ndone")
	d.expect("set limit 72", "? set limit 72")
	d.expect("compact", "done")
	if state := power(); state[len(state)-1] != 0x2a || !strings.Contains(d.enter("stats"), " loads=1 ") {
		t.Errorf("the state ends in %x: %s", state[len(state)-1], &d.output)
	}
}

func TestABoardRefusesAMachineWhoseSnapshotCannotFit(t *testing.T) {
	const largest = application.StateBytes - statemachine.FrameBytes
	inFlash := func() embedded.Store {
		log, _ := application.FlashLog(flash.New(w25q16jv.shape, noFaults{}))
		return log
	}
	for _, open := range []func() embedded.Store{application.RAMLog, inFlash} {
		for _, c := range []struct {
			state   int
			room    []byte
			refused bool
		}{{largest, nil, false}, {largest + 1, nil, true}, {largest + 1, make([]byte, 4096), true}, {100, make([]byte, 100), true}} {
			d := &fakeBoard{t: t}
			d.found(open(), &application.Program{Machine: &application.BytesMachine{State: make([]byte, c.state)}, Snapshot: c.room})
			for _, said := range []string{d.output.String(), d.enter("compact")} {
				if strings.Contains(said, "refused the snapshot does not fit") != c.refused {
					t.Errorf("with a state of %d bytes and room for %d the board says %q", c.state, len(c.room), said)
				}
			}
			if status := d.enter("status"); strings.Contains(status, "role=leader") == c.refused {
				t.Errorf("with a state of %d bytes and room for %d: %s", c.state, len(c.room), status)
			}
		}
	}
}

func TestABoardSaysOnceThatItsMachineHasOutgrownItsSnapshot(t *testing.T) {
	const words = "the snapshot does not fit"
	d, machine := &fakeBoard{t: t}, &application.BytesMachine{}
	machine.Update = func(command []byte) { machine.State = make([]byte, 256*int(command[0])) }
	d.found(application.RAMLog(), &application.Program{Machine: machine})
	for range 100 {
		application.Submit([]byte{8})
		d.pass(100 * millisecond)
	}
	if strings.Count(d.output.String(), words) != 1 {
		t.Errorf("the board says %q", &d.output)
	}
	if status := d.enter("status"); !strings.HasSuffix(status, words) {
		t.Errorf("the status is %q", status)
	}
	machine.State = nil // the log is too full for a command that does this
	if d.pass(1000 * millisecond); strings.Contains(d.enter("status"), words) {
		t.Errorf("with a snapshot that fits the board says %q", &d.output)
	}
}

// found runs a program in a cluster of one, until it leads.
func (d *fakeBoard) found(log embedded.Store, p *application.Program) {
	application.StartProgram(&application.Board{
		Processor: d, Serial: d, Network: network{d}, Relays: d, Log: log,
		Identity: raft.Identity{Cluster: 7, Self: founders[0]}, Founders: founders[:1],
	}, p)
	d.pass(3000 * millisecond)
}

func TestBytesRefusesTheSnapshotOfAnotherState(t *testing.T) {
	short, long := application.BytesMachine{State: []byte{1}}, application.BytesMachine{State: []byte{2, 3}}
	saved := make([]byte, long.SnapshotBytes())
	if long.Save(saved[1:]) != 0 || long.Save(saved) != len(saved) {
		t.Fatal("Save does not take SnapshotBytes")
	}
	if short.Load(saved) != statemachine.WrongShape || short.Load(saved[1:]) == statemachine.Intact || short.Query(nil)[0] != 1 {
		t.Errorf("the state is %v", short.State)
	}
}

func TestABoardSaysThatItsFoundersAreWrong(t *testing.T) {
	many := make([]raft.Member, raft.MaxMembers+1)
	for i := range many {
		many[i] = raft.Member{ID: raft.ID(i + 1), Incarnation: 1}
	}
	for _, wrong := range [][]raft.Member{founders[1:], many, {founders[0], founders[0]}} {
		d := &fakeBoard{t: t}
		application.StartBank(&application.Board{
			Processor: d, Serial: d, Network: network{d}, Relays: d, Log: application.RAMLog(),
			Identity: raft.Identity{Cluster: 7, Self: founders[0]}, Founders: wrong,
		})
		if d.pass(3000 * millisecond); !strings.Contains(d.output.String(), "refused "+raft.BadConfiguration.String()) {
			t.Errorf("with %v the board says %q", wrong, &d.output)
		}
	}
}
