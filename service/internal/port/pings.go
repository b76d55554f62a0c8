package port

import (
	"context"
	"iter"
	"time"
)

// Every living client answers an HTTP/2 ping. But gRPC pings either all idle connections of a server or none of them,
// and frequent pings to thousands of clients cost more than all their other traffic. So this file sends its own pings,
// on the few connections whose silence matters. gRPC ignores the replies.
//
// A ping in the wrong place would corrupt gRPC's stream of frames. So a ping is written only while gRPC is not writing,
// and only between two frames, outside a header block.

// The layout of a frame is in RFC 9113, section 4.1.
const (
	frameHeaderBytes                           = 9
	headersFrame, pingFrame, continuationFrame = 0x1, 0x6, 0x9
	endHeadersFlag                             = 0x4
)

var ping = [frameHeaderBytes + 8]byte{2: 8, 3: pingFrame}

// frames follows the HTTP/2 frames in the bytes that a server sends, to know where a ping fits in.
type frames struct {
	header [frameHeaderBytes]byte
	// headerBytes is how much of the next frame's header has been sent.
	headerBytes int
	payloadLeft int
	// inHeaderBlock is set until the last frame of a header block, because no other frame may interrupt the block.
	inHeaderBlock bool
}

// advance moves the position past the next bytes that the server sends.
func (f *frames) advance(data []byte) {
	for len(data) > 0 {
		skipped := min(f.payloadLeft, len(data))
		copied := copy(f.header[f.headerBytes:], data[skipped:])
		f.payloadLeft -= skipped
		f.headerBytes += copied
		data = data[skipped+copied:]
		if f.headerBytes == frameHeaderBytes {
			kind, flags := f.header[3], f.header[4]
			f.headerBytes, f.payloadLeft = 0, int(f.header[0])<<16|int(f.header[1])<<8|int(f.header[2])
			f.inHeaderBlock = (kind == headersFrame || kind == continuationFrame) && flags&endHeadersFlag == 0
		}
	}
}

// hasRoomForPing reports whether a ping may be sent next.
func (f *frames) hasRoomForPing() bool {
	return f.headerBytes == 0 && f.payloadLeft == 0 && !f.inHeaderBlock
}

// KeepAlive makes the server ping the connection of a gRPC request whenever it is idle, so that it is never idle for
// more than two seconds. The pings continue after the request, until the connection closes. KeepAlive does not block,
// and does nothing for other kinds of request.
func KeepAlive(ctx context.Context) {
	if connection := connectionOf(ctx); connection != nil && !connection.isKeptAlive.Swap(true) {
		// The goroutine ends with the connection.
		go func() {
			for range connection.pingWhileSilent(connection.open) { // Only the pings matter.
			}
		}()
	}
}

// pingWhileSilent is silentSeconds for a connection that this server has accepted. It pings the client after each
// silent second, unless an earlier ping is still unanswered.
func (c *pacedConnection) pingWhileSilent(ctx context.Context) iter.Seq[int] {
	return func(yield func(int) bool) {
		for silent := range c.silentSeconds(ctx) {
			if silent > 0 && c.isPinged.CompareAndSwap(false, true) {
				go c.sendPing() // It ends with the connection, at the latest.
			}
			if !yield(silent) {
				return
			}
		}
	}
}

// acknowledge records that some bytes have arrived, and pings a client that keeps sending without getting a response. A
// long request on a slow link would otherwise look like a dead connection to its client, whose own pings wait behind
// the request.
func (c *pacedConnection) acknowledge(bytes int) {
	const longRequestBytes, pause = 8 << 10, 500 * time.Millisecond
	if c.unacknowledged.Add(int64(bytes)) >= longRequestBytes && time.Since(c.acknowledgedAt) >= pause {
		c.acknowledgedAt = time.Now()
		go c.sendPing() // It ends with the connection, at the latest.
	}
}

// sendPing writes a ping, and blocks for as long as the client reads nothing. If gRPC is in the middle of a frame,
// sendPing writes nothing, and pingWhileSilent tries again a second later.
func (c *pacedConnection) sendPing() {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	if !c.sent.hasRoomForPing() {
		c.isPinged.Store(false)
		return
	}
	_, _ = c.write(ping[:]) // gRPC notices a broken connection by itself.
}
