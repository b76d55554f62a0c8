//go:build driftless_board

package application_test

import (
	"encoding/binary"
	"reflect"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/storage/nor"
)

func TestABoardResumesWithTheFlashOfAnEarlierRelease(t *testing.T) {
	released.ForEach(t, func(t *testing.T, release string) {
		var before struct {
			Said []string
			Log  released.Log
		}
		released.Expect(t, release+"/board", &before)
		device := flash.New(flash.Options{Sectors: 16, SectorBytes: 4096, BlockBytes: 4}, noFaults{})
		device.Fill(0, released.Read(t, release+"/board.img"))
		log, refusal := application.FlashLog(device)
		if refusal.Reason != nor.Opened {
			t.Fatal(refusal.Reason)
		}
		if got := released.ReadLog(log); !reflect.DeepEqual(got, before.Log) {
			t.Errorf("the flash was opened as\n%+v, and held\n%+v", got, before.Log)
		}
		d := &fakeBoard{t: t}
		for _, limit := range []string{"100", "101"} {
			if reason := d.powerWith(device); reason != nor.Opened {
				t.Fatal(reason)
			}
			for i := 0; i < len(before.Said); i += 2 {
				d.expect(before.Said[i], before.Said[i+1])
				if before.Said[i] == "get limit" {
					d.expect("set limit "+limit, `done "`+limit+`"`)
					before.Said[i+1] = `done "` + limit + `"`
				}
			}
		}
	})
}

// A releasedBoot is a start of a board, as 0.7.0 stores it in the user data of its flash.
type releasedBoot struct{ Number, From uint64 }

// bootsIn returns the starts that a flash remembers, the oldest first.
func bootsIn(t *testing.T, device nor.Device) []releasedBoot {
	t.Helper()
	var log nor.Log
	refusal := log.Open(device, &nor.Memory{
		Sectors: make([]nor.Sector, 16), Entries: make([]nor.Address, 256), Bytes: 16384, Configurations: 4,
		SnapshotBytes: application.StateBytes, Pieces: [2][]nor.Address{make([]nor.Address, 7), make([]nor.Address, 7)},
		Buffer: make([]byte, 256), UserDataBytes: embedded.HistoryBytes,
	})
	data := make([]byte, embedded.HistoryBytes)
	if refusal.Reason != nor.Opened || !log.ReadUserData(data) {
		t.Fatalf("the flash has no user data: %v", refusal.Reason)
	}
	var history struct {
		Outdated uint64
		Boots    [8]releasedBoot
	}
	if _, err := binary.Decode(data, binary.LittleEndian, &history); err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(history.Boots[:], func(b releasedBoot) bool { return b.Number == 0 })
}

// A board that forgot them would be taken for an old copy by its peers.
func TestABoardRemembersItsStartsWithAnEarlierRelease(t *testing.T) {
	device := flash.New(flash.Options{Sectors: 16, SectorBytes: 4096, BlockBytes: 4}, noFaults{})
	device.Fill(0, released.Read(t, "0.7.0/board.img"))
	before := bootsIn(t, device)
	(&fakeBoard{t: t}).powerWith(device)
	if got := bootsIn(t, device); len(got) != 3 || !slices.Equal(got[:2], before) {
		t.Errorf("got the starts %v, want the two of the release, %v, and one more", got, before)
	}
}
