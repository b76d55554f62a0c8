//go:build tinygo && pico

package pico

import (
	"unsafe"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/embedded/tinygo/target"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

const millisecond = 1_000_000

var (
	board    application.Board
	founders = [...]raft.Member{{ID: 1, Incarnation: 1}, {ID: 2, Incarnation: 1}, {ID: 3, Incarnation: 1}}
)

// cluster is the cluster's number in hexadecimal, as the shell writes it. The builder sets
// it with -ldflags -X. Boards with equal numbers take each other for members, so a used
// board from another installation could stop healthy ones as older copies.
var cluster string

// Board starts the chip, opens the log and returns the parts. Call it once, first in main.
//
// GP26 and GP27 are the bits of a member ID, and ground means 1. With an ID the board
// founds a cluster with the members 1/1, 2/1 and 3/1, and with the number that the build
// gave it (docs/embed/boards.md). Without an ID or a number it waits for the shell's bootstrap or join.
func Board() *application.Board {
	startChip()
	return assemble(application.FlashLog(flash{}))
}

// BoardWithLogSizes is [Board] with a log of other sizes: see [application.FlashLogWithSizes]. The log has
// sixteen sectors of 4 KiB at most. Sizes that do not fit are refused on the console.
//
//	const size = 4096 // of Program.Snapshot, too
//
//	var sizes = nor.Memory{
//		Sectors: make([]nor.Sector, 16), Entries: make([]nor.Address, 128), Bytes: 8192, Configurations: 4,
//		SnapshotBytes: size, Pieces: [2][]nor.Address{make([]nor.Address, size/256), make([]nor.Address, size/256)},
//	}
//
// A larger snapshot takes longer to write, so the timeouts grow with it. All boards of a
// cluster need the same sizes.
func BoardWithLogSizes(m *nor.Memory) *application.Board {
	const snapshotBytesInSector = 11 * 256 // pieces with their headers, beside the log's own records
	startChip()
	b := assemble(application.FlashLogWithSizes(flash{}, m))
	rest := raft.Duration(max(m.SnapshotBytes, 1) - 1)
	setTiming(eraseMax*(1+rest/snapshotBytesInSector), programMax*(1+rest/application.StateBytes))
	return b
}

func startChip() {
	target.PaintStack()
	startClocks()
	startWatchdog()
	loadRAMCode()
	reset(resetIOBank | resetPads | resetPIO | resetUARTs)
	connectInput(buttonPin, functionSIO)
	connectInput(firstIDPin, functionSIO)
	connectInput(firstIDPin+1, functionSIO)
	startPIO()
	startLines()
}

func assemble(log embedded.Store, refusal nor.Refusal) *application.Board {
	if refusal.Reason != nor.Opened {
		printLine(refusal.Reason.String())
		printLine("\n")
	}
	board.Processor, board.Serial, board.Network, board.Relays = processor{}, console{}, network{}, relays{}
	board.Log, board.Seed, board.Figure = log, seed(), metric
	setTiming(eraseMax, programMax)
	if id := ^get(gpioIn) >> firstIDPin & 3; id != 0 {
		if number := clusterNumber(); number != 0 {
			board.Identity.Cluster, board.Identity.Self, board.Founders = uint64(number), founders[id-1], founders[:]
		} else {
			printLine("built without a valid cluster number\n")
		}
	}
	return &board
}

func setTiming(erase, program raft.Duration) {
	board.Timing = application.TimingFor(erase, program)
	board.Timing.LateRelease = 0 // the state machine does not depend on interrupts
}

// clusterNumber returns 0 unless cluster is one to eight digits of 0-9 and a-f.
func clusterNumber() (number uint32) {
	for i := range len(cluster) {
		switch c := cluster[i]; {
		case i == 8:
			return 0
		case '0' <= c && c <= '9':
			number = number<<4 | uint32(c-'0')
		case 'a' <= c && c <= 'f':
			number = number<<4 | uint32(c-'a'+10)
		default:
			return 0
		}
	}
	return number
}

func printLine(text string) { console{}.Write(unsafe.Slice(unsafe.StringData(text), len(text))) }

// metric returns the board's metrics for the shell's stats command.
func metric(number int) (name string, value uint64) {
	switch number {
	case 0:
		return "erases", uint64(application.Erases())
	case 1:
		return "timeoutms", uint64(board.Timing.ElectionTimeout / millisecond)
	}
	return target.StackFigure(number - 2)
}
