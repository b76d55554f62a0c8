//go:build tinygo && smartfusion2

package smartfusion2

import (
	"runtime/volatile"
	"unsafe"

	"github.com/driftless-raft/driftless/embedded/internal/frame"
)

// The registers of the Ethernet MAC.
const (
	emacConfiguration  = emacBase + 0x00
	emacMaxFrame       = emacBase + 0x10
	emacStation1       = emacBase + 0x40 // the address, its first four bytes,
	emacStation2       = emacBase + 0x44 // and the last two
	emacSendControl    = emacBase + 0x180
	emacSendFirst      = emacBase + 0x184
	emacSendStatus     = emacBase + 0x188
	emacReceiveControl = emacBase + 0x18c
	emacReceiveFirst   = emacBase + 0x190
	emacReceiveStatus  = emacBase + 0x194
	emacInterruptMask  = emacBase + 0x198

	emacSendEnable    = 1 << 0 // in emacConfiguration
	emacReceiveEnable = 1 << 2

	dmaEnable      = 1 << 0 // in the two controls
	packetSent     = 1 << 0 // in emacSendStatus
	sendUnderrun   = 1 << 1
	packetReceived = 1 << 0 // in emacReceiveStatus
	overflow       = 1 << 2

	receivedInterrupt = 1 << 4 // in the mask
	overflowInterrupt = 1 << 6

	empty     = 1 << 31 // in a descriptor's size
	sizeField = 0x7ff
)

// FrameMax is the longest frame, with Ethernet's header, in bytes.
const FrameMax = 464

const received = 4 // frames that may wait to be taken

// A descriptor tells the MAC's DMA where a frame is, or is to go.
type descriptor struct {
	address, size, next volatile.Register32
}

// Ethernet is the MAC; package frame defines the framing.
type Ethernet struct{}

var (
	sending     descriptor
	sendBuffer  [FrameMax]byte
	receiving   [received]descriptor
	receiveArea [received][FrameMax]byte
	self        uint32 // this board's member ID
	next        int    // the next descriptor to read
	held        bool   // the caller of Receive still holds that descriptor's frame
)

// OnEthernet is called by the receive interrupt.
var OnEthernet func()

// Start starts receiving frames addressed to a node.
func (Ethernet) Start(node uint32) {
	self, next, held = node, 0, false
	sending.address.Set(address(&sendBuffer[0]))
	sending.size.Set(empty)
	sending.next.Set(address(&sending))
	for i := range receiving {
		d := &receiving[i]
		d.address.Set(address(&receiveArea[i][0]))
		d.size.Set(empty)
		d.next.Set(address(&receiving[(i+1)%received]))
	}
	register(emacConfiguration).Set(emacSendEnable | emacReceiveEnable)
	register(emacMaxFrame).Set(FrameMax)
	a := frame.Address(node)
	register(emacStation1).Set(uint32(a[0])<<24 | uint32(a[1])<<16 | uint32(a[2])<<8 | uint32(a[3]))
	register(emacStation2).Set(uint32(a[4])<<24 | uint32(a[5])<<16)
	register(emacInterruptMask).Set(receivedInterrupt | overflowInterrupt)
	enable(emacInterrupt)
	listen()
}

// listen has the MAC receive from the next descriptor on.
func listen() {
	register(emacReceiveFirst).Set(address(&receiving[next]))
	register(emacReceiveControl).Set(dmaEnable)
}

// address returns a variable's address for the DMA.
func address[T any](of *T) uint32 { return uint32(uintptr(unsafe.Pointer(of))) }

// emacHandler only masks the interrupt. Receive reads the frames and unmasks
// it.
//
//export IRQ12_Handler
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
	if held {
		release()
	}
	d := &receiving[next]
	size := d.size.Get()
	if size&empty != 0 {
		if register(emacReceiveStatus).Get()&overflow != 0 {
			register(emacReceiveStatus).Set(overflow)
			listen()
		}
		register(emacInterruptMask).Set(receivedInterrupt | overflowInterrupt)
		return nil
	}
	held = true
	return frame.Open(receiveArea[next][:min(size&sizeField, FrameMax)], self)
}

// release gives the memory of the frame that was handed out back to the MAC.
func release() {
	held = false
	receiving[next].size.Set(empty)
	register(emacReceiveStatus).Set(packetReceived)
	next = (next + 1) % received
}

// Send sends a payload to a node. It is dropped if it is too long or the
// previous frame is still being sent.
func (Ethernet) Send(node uint32, bytes []byte) {
	if sending.size.Get()&empty == 0 {
		return
	}
	length := frame.Put(sendBuffer[:], node, self, bytes)
	if length == 0 {
		return
	}
	sending.size.Set(uint32(length))
	register(emacSendStatus).Set(packetSent | sendUnderrun)
	register(emacSendFirst).Set(address(&sending))
	register(emacSendControl).Set(dmaEnable)
}
