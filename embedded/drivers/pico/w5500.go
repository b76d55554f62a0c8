//go:build tinygo && pico && w5500

package pico

// This file moves Ethernet frames through socket 0 of the W5500, in the mode MACRAW. It limits
// every wait and trusts no length, because a chip that hangs or is missing answers anything.

// A location has an offset in its low 16 bits, and above them the block of the chip's memory.
type location uint32

const (
	commonBlock location = iota << 16
	socketBlock
	txBlock
	rxBlock
	nextSocket // the distance between the blocks of two sockets
)

const (
	shar     = commonBlock + 0x09
	simr     = commonBlock + 0x18
	phycfgr  = commonBlock + 0x2e
	versionr = commonBlock + 0x39

	snMR        = socketBlock + 0x00
	snCR        = socketBlock + 0x01
	snIR        = socketBlock + 0x02
	snSR        = socketBlock + 0x03
	snRXBufSize = socketBlock + 0x1e
	snTXBufSize = socketBlock + 0x1f
	snTXRD      = socketBlock + 0x22
	snTXWR      = socketBlock + 0x24
	snRXRSR     = socketBlock + 0x26
	snRXRD      = socketBlock + 0x28
	snIMR       = socketBlock + 0x2c
)

const (
	commandOpen, commandClose, commandSend, commandRecv = 0x01, 0x10, 0x20, 0x40
	eventRecv, eventSendOK                              = 0x04, 0x10
	statusClosed, statusMACRAW                          = 0x00, 0x42

	bufferKiB = 16 // all that the chip has, in each direction

	// waitMicroseconds is 25 times what the longest frame of ours takes at 10 Mbit/s.
	waitMicroseconds = 10_000
)

const reading, writing = 0, 1 << 2

func beginTransfer(at location, direction byte) {
	set(gpioOutClear, 1<<selectPin)
	exchange(byte(at >> 8))
	exchange(byte(at))
	exchange(byte(at>>16)<<3 | direction)
}

func endTransfer() { set(gpioOutSet, 1<<selectPin) }

func (at location) read(into []byte) {
	beginTransfer(at, reading)
	for i := range into {
		into[i] = exchange(0)
	}
	endTransfer()
}

func (at location) write(bytes []byte) {
	beginTransfer(at, writing)
	for _, b := range bytes {
		exchange(b)
	}
	endTransfer()
}

func (at location) read8() byte {
	var b [1]byte
	at.read(b[:])
	return b[0]
}

func (at location) read16() uint16 {
	var b [2]byte
	at.read(b[:])
	return uint16(b[0])<<8 | uint16(b[1])
}

func (at location) write8(value byte)    { at.write([]byte{value}) }
func (at location) write16(value uint16) { at.write([]byte{byte(value >> 8), byte(value)}) }

// reaches waits for some bits of a register to have a value, and reports whether they did in time.
func (at location) reaches(mask, value byte) bool {
	for from := get(timerRawLow); at.read8()&mask != value; {
		if get(timerRawLow)-from > waitMicroseconds {
			return false
		}
	}
	return true
}

func socketCommand(command byte) (accepted bool) {
	snCR.write8(command)
	return snCR.reaches(0xff, 0)
}

func chipAnswers() bool  { return versionr.read8() == 4 }
func chipHasLink() bool  { return phycfgr.read8()&1 != 0 }
func socketIsOpen() bool { return snSR.read8() == statusMACRAW }

// openSocket makes all settings and empties the buffers. The link stays up.
func openSocket(address []byte) (ok bool) {
	const macraw, ownAddressOnly, noBroadcast, noMulticast, noIPv6 = 0x04, 0x80, 0x40, 0x20, 0x10
	if !chipAnswers() || !snCR.reaches(0xff, 0) || !socketCommand(commandClose) || !snSR.reaches(0xff, statusClosed) {
		return false
	}
	for other := nextSocket; other < 8*nextSocket; other += nextSocket {
		(snRXBufSize + other).write8(0)
		(snTXBufSize + other).write8(0)
	}
	snRXBufSize.write8(bufferKiB)
	snTXBufSize.write8(bufferKiB)
	shar.write(address)
	snMR.write8(macraw | ownAddressOnly | noBroadcast | noMulticast | noIPv6)
	snIMR.write8(eventRecv | eventSendOK)
	snIR.write8(eventRecv | eventSendOK)
	simr.write8(1)
	return socketCommand(commandOpen) && snSR.reaches(0xff, statusMACRAW)
}

// A sendResult says whether a frame has left, and how the chip has shown that.
type sendResult uint8

const (
	notSent     sendResult = iota
	signalled              // by SEND_OK and the interrupt pin
	onlyFlagged            // by SEND_OK, so the pin does not work
	onlyRead               // by the read pointer, which says nothing about the pin
)

// sendFrame returns once the frame has left, so the next one always finds an empty buffer. Users of the chip report
// that it sometimes omits SEND_OK, so a send has failed only if the chip has not read the frame either.
func sendFrame(frame []byte) (result sendResult) {
	at := snTXWR.read16()
	end := at + uint16(len(frame))
	(txBlock + location(at)).write(frame)
	snTXWR.write16(end)
	switch {
	case !socketCommand(commandSend):
	case snIR.reaches(eventSendOK, eventSendOK):
		result = onlyFlagged
		if interruptAsserted() {
			result = signalled
		}
	case snTXRD.read16() == end:
		result = onlyRead
	}
	snIR.write8(eventSendOK)
	return result
}

// waitingBytes returns how much the chip has received. The count may change between its two
// bytes, so it is valid only if two readings agree.
func waitingBytes() (count uint16, valid bool) {
	snIR.write8(eventRecv) // Clear the flag first, so that a frame that the count misses interrupts again.
	count = snRXRSR.read16()
	return count, count == snRXRSR.read16()
}

// receiveFrame takes the next frame out of the waiting bytes. It skips a frame that is longer than
// the buffer, and returns it empty. After a failure the start of the next frame is unknown.
func receiveFrame(buffer []byte, waiting uint16) (frame []byte, ok bool) {
	const prefixBytes = 2 // the length, which counts itself
	at := snRXRD.read16()
	length := (rxBlock + location(at)).read16()
	if length <= prefixBytes || length > waiting || waiting > bufferKiB<<10 {
		return nil, false
	}
	if int(length-prefixBytes) <= len(buffer) {
		frame = buffer[:length-prefixBytes]
		(rxBlock + location(at+prefixBytes)).read(frame)
	}
	snRXRD.write16(at + length)
	return frame, socketCommand(commandRecv)
}
