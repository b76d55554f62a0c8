// Parts counts the parts that several stations drop into boxes. No failure causes a counted part to be lost, or a
// part to be counted twice.
//
// Each board is a station, and its button acts as the station's sensor. The button must stay pressed for longer than
// a flash erase takes. The LED stays on until the station's parts have been counted, and for one more second if one
// of those parts filled a box. Relay 0 toggles with each full box. Type `count` in the shell to see the count.
//
// Build the example as described for the firmware in docs/embed/boards.md, with ./examples/parts as the package.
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
	partsInBox  = 12
	millisecond = 1_000_000
)

var (
	count   [4]byte // the replicated state
	machine = application.BytesMachine{State: count[:], Update: addPart}
	program = application.Program{
		Machine: &machine, Task: task, Relays: func() uint16 { return uint16(numberIn(count[:]) / partsInBox % 2) },
		Help: "count\n", Parse: parse, PrintResponse: printCount,
	}
	caller *embedded.Caller

	down                 bool
	waiting              int // parts that are not counted yet; a power failure forgets them
	sampleAt, lightUntil raft.Instant
	digits               [10]byte
)

func main() {
	caller = application.CallerFor(&program)
	board.Run(&program)
}

func numberIn(state []byte) uint32 { return binary.LittleEndian.Uint32(state) }

// addPart is a step. With application.Submit, a repeated one would be taken twice.
func addPart([]byte) { binary.LittleEndian.PutUint32(count[:], numberIn(count[:])+1) }

func task(now raft.Instant) raft.Instant {
	if wasDown := down; now >= sampleAt { // The task also runs in between, while the contact may bounce.
		down, sampleAt = board.Button(), now+20*millisecond
		if down && !wasDown {
			waiting++
		}
	}
	if answer := caller.Answer(); answer != nil {
		waiting-- // Only a removed board gets the outcome Unknown. To repeat the part could count it twice.
		// The response is the state just after this board's part, so only one board sees a box become full.
		// A state of more than 32 bytes is too long for a response: it is then Done, with a Reason and no body.
		if answer.Outcome == embedded.Done && answer.Reason == embedded.OK && numberIn(answer.Body)%partsInBox == 0 {
			lightUntil = now + 1000*millisecond
		}
	}
	if waiting > 0 {
		caller.Call(nil) // It does nothing while the last part is under way.
	}
	board.SetLED(waiting > 0 || now < lightUntil)
	return sampleAt
}

func parse(line, _ []byte) (length int, question bool) {
	if !strings.HasSuffix(unsafe.String(unsafe.SliceData(line), len(line)), "count") { // A conversion would need a heap.
		return 0, false
	}
	return 1, true
}

func printCount(to embedded.Console, response []byte) bool {
	if len(response) != len(count) {
		return false
	}
	at := len(digits)
	for rest := numberIn(response); rest > 0 || at == len(digits); rest /= 10 {
		at--
		digits[at] = '0' + byte(rest%10)
	}
	to.Write(digits[at:])
	return true
}
