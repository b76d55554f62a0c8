package wire

// Foreign is the name of [WrongMagic] in release 0.6.0.
//
// Deprecated: use WrongMagic.
const Foreign = WrongMagic

// Line is the name of [SerialDecoder] in release 0.6.0.
//
// Deprecated: use SerialDecoder.
type Line = SerialDecoder

// PutLine is the name of [EncodeSerial] in release 0.6.0.
//
// Deprecated: use EncodeSerial.
func PutLine(frame, into []byte) int { return EncodeSerial(frame, into) }

// LineBytes is the name of [SerialBytes] in release 0.6.0.
//
// Deprecated: use SerialBytes.
func LineBytes(frame int) int { return SerialBytes(frame) }
