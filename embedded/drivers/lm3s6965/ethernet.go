//go:build tinygo && lm3s6965

package lm3s6965

import (
	"device/arm"

	"github.com/driftless-raft/driftless/embedded/internal/frame"
)

// The registers of the Ethernet controller.
const (
	emacStatus          = emacBase + 0x00 // writing 1 clears an interrupt
	emacInterruptMask   = emacBase + 0x04
	emacReceiveControl  = emacBase + 0x08
	emacTransmitControl = emacBase + 0x0c
	emacData            = emacBase + 0x10 // of both FIFOs
	emacAddress0        = emacBase + 0x14 // the first four bytes,
	emacAddress1        = emacBase + 0x18 // and the last two
	emacPackets         = emacBase + 0x34 // number of received frames
	emacTransmit        = emacBase + 0x38

	packetReceived = 1 << 0 // in emacStatus
	overrun        = 1 << 3
	receiveEnable  = 1 << 0 // in emacReceiveControl
	rejectDamaged  = 1 << 3
	emptyFifo      = 1 << 4
	transmitEnable = 1 << 0 // in emacTransmitControl
	pad            = 1 << 1
	addChecksum    = 1 << 2
	fullDuplex     = 1 << 4

	lengthBytes   = 2 // before a frame in the FIFOs
	checksumBytes = 4 // after a received frame
)

// FrameMax is the longest frame, with Ethernet's header, in bytes.
const FrameMax = 464

// Ethernet is the controller; package frame defines the framing. Received
// frames wait in its FIFO.
type Ethernet struct{}

// The frames being received and sent, in the layout of the FIFOs.
var (
	receiveBuffer, sendBuffer [lengthBytes + FrameMax + checksumBytes + 2]byte
	self                      uint32 // this board's member ID
)

// OnEthernet is called by the receive interrupt.
var OnEthernet func()

// Start starts receiving frames addressed to a member.
func (Ethernet) Start(member uint32) {
	self = member
	a := frame.Address(member)
	register(emacAddress0).Set(word(a[:]))
	register(emacAddress1).Set(uint32(a[4]) | uint32(a[5])<<8)
	register(emacReceiveControl).Set(emptyFifo | rejectDamaged)
	register(emacReceiveControl).Set(receiveEnable | rejectDamaged)
	register(emacTransmitControl).Set(transmitEnable | pad | addChecksum | fullDuplex)
	register(emacStatus).Set(packetReceived | overrun)
	register(emacInterruptMask).Set(packetReceived | overrun)
	arm.EnableIRQ(emacInterrupt)
}

// emacHandler only masks the interrupt. Receive reads the frames and unmasks
// it.
//
//export IRQ42_Handler
func emacHandler() {
	register(emacInterruptMask).Set(0)
	OnEthernet()
}

// Receive returns the next frame's payload, including padding, or nil if there
// is none. It is valid until the next call.
func (Ethernet) Receive() []byte {
	if self == 0 {
		return nil // it was not started
	}
	if register(emacStatus).Get()&overrun != 0 {
		register(emacReceiveControl).Set(receiveEnable | rejectDamaged | emptyFifo)
	}
	register(emacStatus).Set(packetReceived | overrun)
	if register(emacPackets).Get() == 0 {
		register(emacInterruptMask).Set(packetReceived | overrun)
		return nil
	}
	first := register(emacData).Get()
	length := int(first & 0xffff) // with itself and the checksum
	putWord(receiveBuffer[:], first)
	for at := 4; at < length; at += 4 {
		next := register(emacData).Get()
		if at+4 <= len(receiveBuffer) {
			putWord(receiveBuffer[at:], next)
		}
	}
	if length > len(receiveBuffer) || length < lengthBytes+checksumBytes {
		return receiveBuffer[:0]
	}
	return frame.Open(receiveBuffer[lengthBytes:length-checksumBytes], self)
}

// Send sends a payload to a member. It is dropped if it is too long or the
// previous frame is still being sent.
func (Ethernet) Send(member uint32, bytes []byte) {
	length := frame.Put(sendBuffer[lengthBytes:lengthBytes+FrameMax], member, self, bytes)
	if length == 0 || register(emacTransmit).Get()&1 != 0 {
		return
	}
	carried := length - frame.HeaderBytes
	sendBuffer[0], sendBuffer[1] = byte(carried), byte(carried>>8)
	for at := 0; at < lengthBytes+length; at += 4 {
		register(emacData).Set(word(sendBuffer[at:]))
	}
	register(emacTransmit).Set(1)
}

// word is four bytes as the FIFOs take them.
func word(b []byte) uint32 {
	return uint32(b[0]) | uint32(b[1])<<8 | uint32(b[2])<<16 | uint32(b[3])<<24
}

func putWord(into []byte, w uint32) {
	into[0], into[1], into[2], into[3] = byte(w), byte(w>>8), byte(w>>16), byte(w>>24)
}
