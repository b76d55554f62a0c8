package wire

// A SerialDecoder reassembles frames from the bytes of a serial line. [EncodeSerial] encodes a frame by consistent overhead byte
// stuffing (Cheshire and Baker 1999): it contains no zero, and a zero ends it. So a receiver that has lost bytes, or
// was switched on in the middle, resynchronizes at the next frame.
type SerialDecoder struct {
	// Buffer holds the frame being received. Longer frames are dropped.
	Buffer []byte

	length int
	block  int  // bytes left in this block
	zero   bool // a zero follows this block, unless the frame ends there
	broken bool // the frame is dropped
}

// Take consumes a byte, and returns the frame that it completes, or nil. The frame is valid until the next call.
func (l *SerialDecoder) Take(b byte) []byte {
	if b == 0 {
		frame, whole := l.Buffer[:l.length], l.block == 0 && !l.broken && l.length > 0
		l.length, l.block, l.zero, l.broken = 0, 0, false, false
		if whole {
			return frame
		}
		return nil
	}
	if l.block > 0 {
		l.block--
		l.put(b)
		return nil
	}
	if l.zero {
		l.put(0)
	}
	l.block, l.zero = int(b)-1, b != 0xff
	return nil
}

func (l *SerialDecoder) put(b byte) {
	if l.length == len(l.Buffer) {
		l.broken = true
		return
	}
	l.Buffer[l.length] = b
	l.length++
}

// SerialBytes returns the maximum length of a frame after [EncodeSerial].
func SerialBytes(frame int) int { return frame + frame/254 + 2 }

// EncodeSerial writes a frame for a serial line and returns its length, or 0 if it doesn't
// fit.
func EncodeSerial(frame, into []byte) int {
	if len(into) < SerialBytes(len(frame)) {
		return 0
	}
	head, at := 0, 1
	for i, b := range frame {
		if b != 0 {
			into[at] = b
			at++
		}
		if b == 0 || at-head == 0xff && i+1 < len(frame) {
			into[head] = byte(at - head)
			head, at = at, at+1
		}
	}
	into[head], into[at] = byte(at-head), 0
	return at + 1
}
