package client

import (
	"encoding/binary"
	"net"
	"sync"
)

// These are parts of HTTP/2 (RFC 9113, sections 3.4, 4.1 and 6) and of gRPC's messages within its DATA frames.
const (
	prefaceBytes, frameHeaderBytes, messageHeaderBytes = 24, 9, 5
	dataFrame, headersFrame, resetFrame                = 0, 1, 3
	endStreamFlag, paddedFlag                          = 0x1, 0x8
)

// An arrivals is a client's HTTP/2 connection that reports the length of each gRPC message once its last byte has been read.
// It only counts: it neither keeps nor changes any data, and leaves it to gRPC to reject what is invalid.
type arrivals struct {
	net.Conn
	report func(length int64)

	mutex          sync.Mutex
	sent, received cursor             // in the frames
	padding        int64              // of the frame that is being received, in bytes
	streams        map[uint32]*cursor // in the messages of each open stream
}

func followArrivals(connection net.Conn, report func(length int64)) *arrivals {
	return &arrivals{Conn: connection, report: report, sent: cursor{left: prefaceBytes}, streams: map[uint32]*cursor{}}
}

// Write implements [net.Conn].
func (a *arrivals) Write(data []byte) (int, error) {
	a.mutex.Lock()
	a.sent.advance(data, frameHeaderBytes, func([]byte) {
		switch kind, _, id := a.sent.frame(); kind {
		case headersFrame:
			a.streams[id] = new(cursor)
		case resetFrame:
			delete(a.streams, id)
		}
	})
	a.mutex.Unlock()
	return a.Conn.Write(data)
}

// Read implements [net.Conn].
func (a *arrivals) Read(into []byte) (int, error) {
	count, err := a.Conn.Read(into)
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.received.advance(into[:count], frameHeaderBytes, a.receive)
	return count, err
}

// receive takes in the next part of a frame's body.
func (a *arrivals) receive(part []byte) {
	frame := &a.received
	kind, flags, id := frame.frame()
	if message := a.streams[id]; message != nil && kind == dataFrame {
		if flags&paddedFlag != 0 && len(part) > 0 { // The first byte says how many bytes at the end are padding.
			if frame.left+int64(len(part)) == frame.length {
				a.padding, part = int64(part[0]), part[1:]
			}
			part = part[:max(0, int64(len(part))-max(0, a.padding-frame.left))]
		}
		message.advance(part, messageHeaderBytes, func([]byte) {
			if message.left == 0 {
				a.report(message.length)
			}
		})
	}
	if frame.left == 0 && (kind == resetFrame || kind <= headersFrame && flags&endStreamFlag != 0) {
		delete(a.streams, id)
	}
}

// A cursor is a position in a sequence of frames or messages, each of which has a header with the length of its body.
type cursor struct {
	header       [frameHeaderBytes]byte
	filled       int   // bytes of the header
	length, left int64 // bytes of the body: all of them, and those that are still to come
}

// advance moves past some bytes. It visits each part of a body, which may be empty, with the cursor behind that part.
func (c *cursor) advance(data []byte, headerBytes int, visit func(part []byte)) {
	for len(data) > 0 {
		if c.left == 0 {
			copied := copy(c.header[c.filled:headerBytes], data)
			c.filled, data = (c.filled+copied)%headerBytes, data[copied:]
			if c.filled != 0 {
				return
			}
			c.length = int64(binary.BigEndian.Uint32(c.header[:]) >> 8)
			if headerBytes == messageHeaderBytes {
				c.length = int64(binary.BigEndian.Uint32(c.header[1:]))
			}
			c.left = c.length
		}
		taken := min(int64(len(data)), c.left)
		c.left -= taken
		visit(data[:taken])
		data = data[taken:]
	}
}

func (c *cursor) frame() (kind, flags byte, stream uint32) {
	return c.header[3], c.header[4], binary.BigEndian.Uint32(c.header[5:]) &^ (1 << 31)
}
