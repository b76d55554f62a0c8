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
	board   application.Board
	members [1<<idPins - 1]raft.Member
)

// cluster is the cluster ID in hexadecimal, as the shell prints it. The build sets it with -ldflags -X. Boards with the
// same cluster ID treat each other as members, so a used board from another installation could make healthy boards stop
// as old copies.
var cluster string

// Board initializes the chip, opens the log in flash, and returns the drivers for [application.RunProgram]. Call it
// once, at the start of main. If the log can't be opened, Board prints the reason on the console.
//
// The pins GP26 and GP27, and with Ethernet also GP28, are the bits of the board's member ID. A pin that is connected
// to ground is a 1. A board with an ID bootstraps a cluster automatically, with the cluster ID that was set at build
// time: see embedded/drivers/pico/README.md. The initial members are 1/1, 2/1 and 3/1, or with Ethernet as many as the build
// specifies. A board with a higher ID waits for the shell's replace command. A board without a member ID or a cluster
// ID waits for bootstrap or join.
func Board() *application.Board {
	startChip()
	return assemble(application.FlashLog(flash{}))
}

// BoardWithLogSizes is like [Board], but takes the log's buffers and limits from m: see
// [application.FlashLogWithSizes]. The log can use at most sixteen sectors of 4 KiB. If the sizes do not fit, the error
// is printed on the console.
//
//	const size = 4096 // also the length of Program.Snapshot
//
//	var sizes = nor.Memory{
//		Sectors: make([]nor.Sector, 16), Entries: make([]nor.Address, 128), Bytes: 8192, Configurations: 4,
//		SnapshotBytes: size, Pieces: [2][]nor.Address{make([]nor.Address, size/256), make([]nor.Address, size/256)},
//	}
//
// A larger snapshot takes longer to write, so BoardWithLogSizes increases the timeouts accordingly. All boards of a
// cluster must use the same sizes.
func BoardWithLogSizes(m *nor.Memory) *application.Board {
	const snapshotBytesInSector = 11 * 256 // what fits beside the pieces' headers and the log's own records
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
	reset(resetIOBank | resetPads | resetPIO)
	connectInput(buttonPin, functionSIO)
	for bit := range uintptr(idPins) {
		connectInput(firstIDPin+bit, functionSIO)
	}
	startPIO()
	startNetwork()
	startConsole()
}

func assemble(log embedded.Store, refusal nor.Refusal) *application.Board {
	if refusal.Reason != nor.Opened {
		printLine(refusal.Reason.String())
		printLine("\n")
	}
	board.Processor, board.Serial, board.Network, board.Relays = processor{}, console{}, network{}, relays{}
	board.Log, board.Seed, board.Metric = log, seed(), metric
	setTiming(eraseMax, programMax)
	checkAddress(log)
	if id := ^get(gpioIn) >> firstIDPin & (1<<idPins - 1); id != 0 {
		setIdentity(id)
	}
	return &board
}

// setIdentity combines the ID of the jumpers with the numbers of the build.
func setIdentity(id uint32) {
	number, count := parseHex(cluster), parseHex(founders)
	if number == 0 {
		printLine("built without a valid cluster number\n")
		return
	}
	for i := range members {
		members[i] = raft.Member{ID: raft.ID(i + 1), Incarnation: 1}
	}
	board.Identity.Cluster, board.Identity.Self = uint64(number), members[id-1]
	switch {
	case count < 2 || count > uint32(len(members)): // A sole founder would create the cluster again once it is erased.
		printLine("built without a number of founders from 2 to 7\n")
	case id <= count:
		board.Founders = members[:count]
	}
}

func setTiming(erase, program raft.Duration) {
	board.Timing = application.TimingFor(erase, program)
	board.Timing.LateRelease = 0 // The PIO releases the relays on time, without an interrupt.
}

// parseHex returns 0 unless text is one to eight digits of 0-9 and a-f.
func parseHex(text string) (number uint32) {
	for i := range len(text) {
		switch c := text[i]; {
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
	if number-2 < networkMetrics {
		return networkMetric(number - 2)
	}
	return target.StackMetric(number - 2 - networkMetrics)
}
