// Parts counts the parts that several stations drop into boxes. A part that has been counted survives a power
// failure, and no part is counted twice, even if its command has to be resent.
//
// Each board is a station, and its button acts as the station's sensor. The button must stay pressed for longer than
// a flash erase takes, because the board does not read the button during an erase. The LED stays on until the station's
// parts have been counted, and for one second after a part from this station has filled a box. Relay 0 toggles with each
// full box. Type `count` in the shell to see the count.
//
// Set $cluster to the cluster ID, as described in embedded/drivers/pico/README.md, and build the firmware:
//
//	embedded/tinygo/build -o parts.uf2 -board pico \
//		-ldflags=-X=github.com/driftless-raft/driftless/embedded/drivers/pico.cluster=$cluster ./examples/parts
//
// The same page shows how to build a copy in your own module. pico.go connects the program to the hardware, and
// host.go replaces the hardware in tests.
package main

import (
	"encoding/binary"
	"strings"
	"unsafe"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/raft"
)

const (
	partsInBox = 12

	millisecond    = 1_000_000 // A raft.Instant counts nanoseconds.
	sampleInterval = 20 * millisecond
	fullBoxSignal  = 1000 * millisecond // how long the LED stays on after this station has filled a box
)

// The board has no heap, so the program and everything that it points to are package variables.
var (
	// count is the replicated state: the number of parts from all stations, in little-endian byte order.
	count   [4]byte
	machine = application.BytesMachine{State: count[:], Update: addPart}
	program = application.Program{
		Machine:       &machine,
		Task:          task,
		Relays:        relays,
		Help:          "count\n",
		Parse:         parse,
		PrintResponse: printCount,
	}

	localStation station
)

func main() {
	localStation.caller = application.CallerFor(&program)
	run(&program)
}

// decodeCount returns the number in a state or a response.
func decodeCount(state []byte) uint32 { return binary.LittleEndian.Uint32(state) }

// addPart applies a command. It is not idempotent, so the stations send commands through an [embedded.Caller], which
// applies each command exactly once, and not with [application.Submit], which may duplicate a command.
func addPart([]byte) { binary.LittleEndian.PutUint32(count[:], decodeCount(count[:])+1) }

// relays returns the relays that the leader drives: relay 0 is on while the number of full boxes is odd.
func relays() uint16 {
	fullBoxes := decodeCount(count[:]) / partsInBox
	return uint16(fullBoxes % 2)
}

// task runs on every board, and polls that board's station.
func task(now raft.Instant) raft.Instant { return localStation.poll(now) }

// A station is the state of this board. It is not replicated, so a power failure loses the pending parts.
type station struct {
	caller     *embedded.Caller
	pending    int          // parts that this station has sensed, but that the cluster has not confirmed yet
	wasDown    bool         // whether the button was down at the previous sample
	sampleAt   raft.Instant // when to sample the button next
	lightUntil raft.Instant // when the signal for a full box ends
}

// poll reads the button, sends a command for a pending part and sets the LED. It returns the time of the next sample.
func (s *station) poll(now raft.Instant) raft.Instant {
	s.sampleButton(now)
	s.takeResponse(now)
	if s.pending > 0 {
		s.caller.Call(nil) // Call does nothing while the previous command is still in flight.
	}
	setLED(s.pending > 0 || now < s.lightUntil)
	return s.sampleAt
}

// sampleButton adds a pending part when the button goes down. It reads the button at most once per sampleInterval,
// however often it is called, because a bouncing contact would otherwise count as several parts.
func (s *station) sampleButton(now raft.Instant) {
	if now < s.sampleAt {
		return
	}
	s.sampleAt = now + sampleInterval
	down := buttonIsDown()
	if down && !s.wasDown {
		s.pending++
	}
	s.wasDown = down
}

// takeResponse handles the response to this station's command, if the response has arrived.
func (s *station) takeResponse(now raft.Instant) {
	response := s.caller.Answer()
	if response == nil {
		return
	}
	// The part is not sent again even after the outcome Unknown, which a board gets if it was removed from the cluster,
	// because the part may have been counted.
	s.pending--

	// Check the reason too: if you enlarge the state beyond 32 bytes, the outcome is still Done, but the reason is
	// ResponseTooLong, and the response has no body.
	if response.Outcome != embedded.Done || response.Reason != embedded.OK {
		return
	}
	// The body is the count right after this station's part, so exactly one station sees each box become full.
	if decodeCount(response.Body)%partsInBox == 0 {
		s.lightUntil = now + fullBoxSignal
	}
}

// parse turns the shell command "count" into a query. A BytesMachine ignores the contents of a query, but the length
// must not be 0, which would mean that the line was not recognized.
func parse(line, _ []byte) (length int, query bool) {
	text := unsafe.String(unsafe.SliceData(line), len(line)) // The conversion string(line) would need a heap.
	if !strings.HasSuffix(text, "count") {
		return 0, false
	}
	return 1, true
}

// digits is the buffer of printCount. A local array would escape to the heap when it is passed to the console.
var digits [10]byte

// printCount prints a response as a decimal number.
func printCount(to embedded.Console, response []byte) bool {
	if len(response) != len(count) {
		return false
	}
	rest := decodeCount(response)
	first := len(digits)
	for {
		first--
		digits[first] = '0' + byte(rest%10)
		rest /= 10
		if rest == 0 {
			break
		}
	}
	to.Write(digits[first:])
	return true
}
