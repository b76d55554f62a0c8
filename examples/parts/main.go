// Parts counts the parts that several stations drop into one box, and neither loses nor doubles one. Each board's button
// is a station's sensor. Its LED is on while a part is not counted yet. The station
// whose part fills a box has it changed, which switches relay 0. Type count to see the number.
//
// Build it like the firmware (docs/embed/boards.md), with ./examples/parts as the package.
package main

import (
	"encoding/binary"
	"strings"
	"unsafe"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/examples/internal/board"
	"github.com/driftless-raft/driftless/raft"
)

const (
	partsInBox = 12

	// The commands are steps. With application.Submit, a repeated one would be taken twice.
	addPart, changeBox = 1, 2
)

var (
	counts  [5]byte // the replicated state: the parts in four bytes, and the boxes in one
	machine = application.BytesMachine{State: counts[:], Update: update}
	program = application.Program{
		Machine: &machine, Task: task, Relays: func() uint16 { return uint16(counts[4] % 2) },
		Help: "count\n", Parse: parse, PrintResponse: printCount,
	}
	caller *embedded.Caller

	down    bool
	waiting [3]int  // by command: how many are not acknowledged; a power failure forgets them
	command [1]byte // the one that is under way, or 0
	digits  [10]byte
)

func main() {
	caller = application.CallerFor(&program)
	board.Run(&program)
}

func update(command []byte) {
	switch {
	case len(command) != 1:
	case command[0] == addPart:
		binary.LittleEndian.PutUint32(counts[:], binary.LittleEndian.Uint32(counts[:])+1)
	case command[0] == changeBox:
		counts[4]++
	}
}

func task(now raft.Instant) raft.Instant {
	const millisecond = 1_000_000
	wasDown := down
	if down = board.Button(); down && !wasDown {
		waiting[addPart]++
	}
	if answer := caller.Answer(); answer != nil {
		// The response is the state just after this board's part, so exactly one board sees a box become full.
		if answer.Outcome == embedded.Done && command[0] == addPart && binary.LittleEndian.Uint32(answer.Body)%partsInBox == 0 {
			waiting[changeBox]++
		}
		waiting[command[0]]--
		command[0] = 0
	}
	for next := byte(changeBox); next >= addPart && command[0] == 0; next-- {
		if waiting[next] > 0 {
			command[0] = next
			caller.Call(command[:])
		}
	}
	board.SetLED(command[0] != 0)
	return now + 20*millisecond
}

func parse(line, _ []byte) (length int, question bool) {
	if !strings.HasSuffix(unsafe.String(unsafe.SliceData(line), len(line)), "count") { // A conversion would need a heap.
		return 0, false
	}
	return 1, true
}

func printCount(to embedded.Console, response []byte) bool {
	if len(response) != len(counts) {
		return false
	}
	at := len(digits)
	for rest := binary.LittleEndian.Uint32(response); rest > 0 || at == len(digits); rest /= 10 {
		at--
		digits[at] = '0' + byte(rest%10)
	}
	to.Write(digits[at:])
	return true
}
