//go:build tinygo && pico && !w5500

package pico

import (
	"device/arm"
	"encoding/binary"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/wire"
)

// A plain Pico has a UART for each of two peers.
const (
	founders  = "3"
	idPins    = 2
	relayPins = 16
)

const (
	peerBaud = 500_000

	// Lines 0 and 1 are the UARTs, with a peer on each.
	peers       = 2
	consoleLine = 2

	uart0Interrupt, uart1Interrupt = 20, 21
)

func startNetwork() {
	reset(resetUARTs)
	startUART(uart0Base, uart0TX, uart0RX)
	startUART(uart1Base, uart1TX, uart1RX)
	for line := range uint32(peers) {
		decoders[line].Buffer = packets[line][:]
		write(line, 0) // ends what a power cut has left of a packet
	}
	arm.EnableIRQ(uart0Interrupt)
	arm.EnableIRQ(uart1Interrupt)
}

// holdNetwork and releaseNetwork surround a flash command. They have nothing to do, because
// ram.c serves the UARTs meanwhile.
func holdNetwork()    {}
func releaseNetwork() {}

const networkMetrics = 0

func networkMetric(int) (name string, value uint64) { return "", 0 }

func startUART(uart, tx, rx uintptr) {
	const (
		ibrd, fbrd, lcrh, cr, imsc = 0x24, 0x28, 0x2c, 0x30, 0x38
		eightBits, fifos           = 3 << 5, 1 << 4
		uarten, txe, rxe           = 1 << 0, 1 << 8, 1 << 9
		rxim, txim, rtim           = 1 << 4, 1 << 5, 1 << 6
		divisor                    = 4 * systemHz / peerBaud // in 64ths
	)
	set(uart+ibrd, divisor/64)
	set(uart+fbrd, divisor%64)
	set(uart+lcrh, eightBits|fifos) // also makes the divisor take effect
	connectInput(rx, functionUART)
	set(uart+cr, uarten|txe|rxe)
	set(uart+imsc, rxim|txim|rtim)
	connect(tx, functionUART)
}

//export IRQ20_Handler
func uart0Handler() { serveNow() }

//export IRQ21_Handler
func uart1Handler() { serveNow() }

// network sends packets over the UARTs. A packet is the receiver's and the sender's ID,
// of 4 bytes each and little-endian, and a frame, all encoded by [wire.EncodeSerial]. The IDs
// have no checksum: a wrong one can only lose a frame, or deliver one that the node refuses.
type network struct{}

const (
	headerBytes = 8
	packetBytes = headerBytes + application.FrameBytes
)

var (
	self     uint32
	peerOn   [peers]uint32 // the sender of each line's last packet
	nextLine uint32
	decoders [peers]wire.SerialDecoder
	packets  [peers][packetBytes]byte
	outgoing [packetBytes]byte
	encoded  [packetBytes + packetBytes/254 + 2]byte
)

// Start starts receiving frames for a member ID.
func (network) Start(id uint32) { self = id }

// Receive returns the next frame, or nil if there is none. The lines take turns.
func (network) Receive() []byte {
	for range peers {
		line := nextLine
		nextLine = (line + 1) % peers
		for b := read(line); b >= 0; b = read(line) {
			packet := decoders[line].Take(byte(b))
			if len(packet) <= headerBytes {
				continue
			}
			peerOn[line] = binary.LittleEndian.Uint32(packet[4:])
			if binary.LittleEndian.Uint32(packet) == self {
				return packet[headerBytes:]
			}
		}
	}
	return nil
}

// Send queues a frame on the line on which its receiver was last heard, or else on both.
// It drops the frame if the queue is full.
func (network) Send(to uint32, frame []byte) {
	binary.LittleEndian.PutUint32(outgoing[:], to)
	binary.LittleEndian.PutUint32(outgoing[4:], self)
	length := wire.EncodeSerial(outgoing[:headerBytes+copy(outgoing[headerBytes:], frame)], encoded[:])
	for line := range uint32(peers) {
		elsewhere := peerOn[line] != to && peerOn[1-line] == to
		if elsewhere || room(line) < uint32(length) {
			continue
		}
		for _, b := range encoded[:length] {
			write(line, b)
		}
	}
	serveNow()
}

// checkAddress has nothing to check, since a line needs none.
func checkAddress(embedded.Store) {}
