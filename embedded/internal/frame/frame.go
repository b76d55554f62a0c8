// Package frame defines the Ethernet framing that all kinds of boards share.
// It uses the EtherType for local experiments, 0x88b5. A member's MAC address
// is the locally administered prefix 02:44:4c:00 followed by its ID.
package frame

const (
	// HeaderBytes is the length of the Ethernet header.
	HeaderBytes = 14

	bytesMin     = 60 // without the checksum; shorter ones are padded
	addressBytes = 6
	etherType    = 0x88b5
)

// Address returns a member's MAC address in wire order. The ID must be below
// 2¹⁶.
func Address(member uint32) [addressBytes]byte {
	return [addressBytes]byte{0x02, 0x44, 0x4c, 0, byte(member >> 8), byte(member)}
}

// Put writes the frame that carries some bytes from one member to another, and returns its
// length, or 0 if it does not fit.
func Put(into []byte, to, from uint32, bytes []byte) int {
	length := max(HeaderBytes+len(bytes), bytesMin)
	if length > len(into) {
		return 0
	}
	receiver, sender := Address(to), Address(from)
	copy(into, receiver[:])
	copy(into[addressBytes:], sender[:])
	into[12], into[13] = etherType>>8, etherType&0xff
	clear(into[HeaderBytes+copy(into[HeaderBytes:], bytes) : length])
	return length
}

// Open returns a frame's payload, including padding. It is empty if the frame
// has another EtherType or destination.
func Open(frame []byte, self uint32) []byte {
	if len(frame) < HeaderBytes || frame[12] != etherType>>8 || frame[13] != etherType&0xff ||
		[addressBytes]byte(frame) != Address(self) {
		return frame[:0]
	}
	return frame[HeaderBytes:]
}
