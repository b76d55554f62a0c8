package wire

// A SerialDecoder reassembles frames from the bytes of a serial line. Set Buffer, and then pass each received byte to
// [SerialDecoder.Take]. A SerialDecoder is not safe for concurrent use.
//
// The sender encodes each frame with [EncodeSerial], which uses consistent overhead byte stuffing (COBS, Cheshire and
// Baker 1999). An encoded frame ends with a zero byte and contains no other zero. A receiver that has lost bytes, or
// was switched on in the middle of a frame, therefore resynchronizes at the next frame.
type SerialDecoder struct {
	// Buffer holds the frame being received. Longer frames are dropped.
	Buffer []byte

	length int
	block  int  // bytes left in this block
	zero   bool // a zero follows this block, unless the frame ends there
	broken bool // the frame is dropped
}

// Take consumes one received byte. If the byte completes a frame, Take returns the frame, and otherwise nil. The frame
// is in Buffer, and is valid until the next call. Take does not verify the checksum, so pass the frame to
// [Frame.Decode].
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

// SerialBytes returns the size of the buffer that [EncodeSerial] needs for a frame of the given length, which is the
// maximum length of the encoded frame.
func SerialBytes(frame int) int { return frame + frame/254 + 2 }

// EncodeSerial encodes a frame for a serial line, including the delimiter that [SerialDecoder] expects. It writes the
// result to into and returns its length. It returns 0 if into is shorter than [SerialBytes] of the frame's length.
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
