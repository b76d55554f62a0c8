//go:build tinygo && pico && w5500

package pico

// #cgo CFLAGS: -DW5500
import "C"

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/raft"
)

const (
	idPins      = 3
	relayPins   = spiRX - firstRelay // the W5500 has the pins of the other relays
	consoleLine = 0
)

// founders is how many boards create the cluster, from 2 to 7. The builder sets it with -ldflags -X.
var founders string

// network sends each frame to one MAC address, which consists of 02, the four bytes of the cluster ID, and the member
// ID. Without the cluster ID, two clusters on one switch would have the same addresses, and lose frames to each other.
type network struct{}

const (
	addressBytes                  = 6
	idAt                          = 5 // within an address
	sourceAt, typeAt, headerBytes = 6, 12, 14
	shortestFrame                 = 60

	// These are the two EtherTypes for local experiments.
	messageType, keepAliveType = 0x88b5, 0x88b6
)

var (
	address            = [addressBytes]byte{0x02}
	incoming, outgoing [headerBytes + application.FrameBytes]byte
	received, foreign  uint32 // counts of frames
)

func startNetwork() {
	binary.BigEndian.PutUint32(address[1:], parseHex(cluster))
	startSPI()
	health.resetAt = silenceMax
	health.resetChip()
}

var stored raft.Stored // A local variable would need a heap.

// checkAddress prints a warning if the cluster ID in the board's MAC address is missing or differs from that in its
// log, because its peers could not reach the board then.
func checkAddress(log embedded.Store) {
	log.Stored(&stored)
	if built, own := uint64(parseHex(cluster)), stored.Identity.Cluster; built == 0 || own != 0 && own != built {
		printLine("ethernet: built without the number of this cluster\n")
	}
}

// Start starts receiving frames for a member ID.
func (network) Start(id uint32) {
	address[idAt] = byte(id)
	if health.open && !openSocket(address[:]) {
		health.repair(noAnswer)
	}
}

// Receive returns the next frame, or nil. It takes one frame from the chip at most, so that
// foreign ones cannot starve the other tasks.
func (network) Receive() []byte {
	health.report()
	health.check()
	if !health.open {
		return nil
	}
	waiting, valid := waitingBytes()
	if waiting == 0 || !valid {
		health.awaitFrame(valid)
		return nil
	}
	health.vainWakeups = 0
	application.WakeFrames()
	frame, ok := receiveFrame(incoming[:], waiting)
	switch {
	case !ok:
		health.repair(receiveFailed)
	case !fromMember(frame):
		foreign++
	default:
		received++
		health.resetAt = microseconds() + silenceMax
		if etherType(frame) == messageType {
			return frame[headerBytes:]
		}
	}
	return nil
}

func etherType(frame []byte) uint16 { return binary.BigEndian.Uint16(frame[typeAt:]) }

// fromMember reports whether a board of this cluster has sent a frame to this one.
func fromMember(frame []byte) bool {
	return len(frame) > headerBytes && (etherType(frame) == messageType || etherType(frame) == keepAliveType) &&
		[addressBytes]byte(frame) == address && [idAt]byte(frame[sourceAt:]) == [idAt]byte(address[:])
}

// Send sends a frame, or drops it while there is no link.
func (network) Send(to uint32, frame []byte) {
	health.check()
	sendTo(byte(to), messageType, frame)
}

// sendKeepAlives sends a frame to all other boards, so that they can tell that their chips still receive. Initial
// members that are waiting for the last board get no other frames. They would reset their chips, and could miss the
// bootstrap.
func sendKeepAlives() {
	for to, self := byte(1), address[idAt]; self != 0 && to < 1<<idPins; to++ {
		if to != self {
			sendTo(to, keepAliveType, nil)
		}
	}
}

func sendTo(to byte, kind uint16, frame []byte) {
	if !health.linked {
		return
	}
	clear(outgoing[headerBytes:shortestFrame])
	copy(outgoing[:], address[:])
	outgoing[idAt] = to
	copy(outgoing[sourceAt:], address[:])
	binary.BigEndian.PutUint16(outgoing[typeAt:], kind)
	length := max(headerBytes+copy(outgoing[headerBytes:], frame), shortestFrame)
	holdNetwork() // The interrupt for a sent frame need not wake the frame task.
	result := sendFrame(outgoing[:length])
	releaseNetwork()
	switch result {
	case notSent:
		health.repair(sendFailed)
	case signalled, onlyFlagged:
		health.pinIsDead = result == onlyFlagged
	case onlyRead:
	}
}

const networkMetrics = 5

func networkMetric(number int) (name string, value uint64) {
	switch number {
	case 0:
		if health.linked {
			value = 1
		}
		return "ethlink", value
	case 1:
		return "ethreceived", uint64(received)
	case 2:
		return "ethforeign", uint64(foreign)
	case 3:
		return "ethfaults", uint64(health.faults)
	}
	return "ethresets", uint64(health.resets)
}
