package client

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
)

// A cannedConnection discards what is written, and reads from a buffer.
type cannedConnection struct {
	net.Conn
	incoming bytes.Buffer
}

func (c *cannedConnection) Read(into []byte) (int, error)  { return c.incoming.Read(into) }
func (c *cannedConnection) Write(data []byte) (int, error) { return len(data), nil }

func frameOf(kind, flags byte, stream uint32, body ...[]byte) []byte {
	joined := slices.Concat(body...)
	header := append(binary.BigEndian.AppendUint32(nil, uint32(len(joined)))[1:], kind, flags)
	return append(binary.BigEndian.AppendUint32(header, stream), joined...)
}

func messageOf(length int) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(length)), bytes.Repeat([]byte{0xff}, length)...)
}

// A followedConnection has the streams 1, 3 and 5 open, and moves its bytes in pieces of one size.
type followedConnection struct {
	*arrivals
	canned     cannedConnection
	pieceBytes int
	lengths    []int64
}

func newFollowedConnection(pieceBytes int) *followedConnection {
	f := &followedConnection{pieceBytes: pieceBytes}
	f.arrivals = followArrivals(&f.canned, func(length int64) { f.lengths = append(f.lengths, length) })
	f.send([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
	for _, stream := range []uint32{1, 3, 5} {
		f.send(frameOf(headersFrame, 0, stream, []byte("headers")), frameOf(dataFrame, endStreamFlag, stream, messageOf(9)))
	}
	return f
}

func (f *followedConnection) send(frames ...[]byte) {
	for piece := range slices.Chunk(slices.Concat(frames...), f.pieceBytes) {
		_, _ = f.Write(piece)
	}
}

func (f *followedConnection) arrive(frames ...[]byte) {
	f.canned.incoming.Write(slices.Concat(frames...))
	for piece, err := make([]byte, f.pieceBytes), error(nil); err != io.EOF; { //nolint:errorlint // A buffer does not wrap it.
		_, err = f.Read(piece)
	}
}

func TestAMessageIsReportedWithItsLastByteHoweverTheBytesAreSplit(t *testing.T) {
	const pingFrame = 6
	long, padded := messageOf(300), messageOf(20)
	for pieceBytes := 1; pieceBytes < 500; pieceBytes++ {
		f := newFollowedConnection(pieceBytes)
		f.arrive(
			frameOf(headersFrame, 0, 1, messageOf(1)),
			frameOf(dataFrame, 0, 1, long[:3]),
			frameOf(dataFrame, 0, 3, messageOf(7), messageOf(0)),
			frameOf(pingFrame, 1, 0, make([]byte, 8)),
			frameOf(dataFrame, 0, 1),
			frameOf(dataFrame, paddedFlag, 5, []byte{6}, padded[:10], make([]byte, 6)),
			frameOf(dataFrame, 0, 1, long[3:len(long)-1]),
			frameOf(dataFrame, paddedFlag, 5, []byte{12}, padded[10:], make([]byte, 12)),
		)
		before := slices.Clone(f.lengths)
		f.arrive(frameOf(dataFrame, endStreamFlag, 1, long[len(long)-1:]))
		if want := []int64{7, 0, 20, 300}; !slices.Equal(before, want[:3]) || !slices.Equal(f.lengths, want) {
			t.Fatalf("pieces of %d bytes: got %v and then %v, want %v and then %v", pieceBytes, before, f.lengths, want[:3], want)
		}
	}
}

func TestAStreamIsForgottenHoweverItEnds(t *testing.T) {
	f, code := newFollowedConnection(4), make([]byte, 4)
	f.arrive(frameOf(dataFrame, 0, 1, messageOf(50)[:20]))
	f.send(frameOf(resetFrame, 0, 1, code))
	f.arrive(
		frameOf(dataFrame, 0, 1, messageOf(1)), // It was under way when the client ended the stream.
		frameOf(resetFrame, 0, 3, code),
		frameOf(headersFrame, endStreamFlag, 5, []byte("trailers")),
	)
	if len(f.streams) != 0 || len(f.lengths) != 0 {
		t.Errorf("got %d streams and the messages %v, want neither", len(f.streams), f.lengths)
	}
}

func TestInvalidFramesAreNotReportedAsMessages(t *testing.T) {
	for name, frame := range map[string][]byte{
		"more padding than body": frameOf(dataFrame, paddedFlag, 1, []byte{200}, messageOf(1)),
		"no length of padding":   frameOf(dataFrame, paddedFlag, 1),
		"an unknown stream":      frameOf(dataFrame, 0, 7, messageOf(1)),
		"an endless message":     frameOf(dataFrame, 0, 1, bytes.Repeat([]byte{0xff}, 50)),
		"another protocol":       []byte("HTTP/1.1 400 Bad Request\r\n\r\n"),
	} {
		f := newFollowedConnection(3)
		if f.arrive(frame); len(f.lengths) != 0 || len(f.streams) != 3 {
			t.Errorf("%s: got the messages %v and %d streams, want none and 3", name, f.lengths, len(f.streams))
		}
	}
}

func FuzzTheSameMessagesAreReportedHoweverTheBytesAreSplit(f *testing.F) {
	f.Add(slices.Concat(frameOf(dataFrame, 0, 3, messageOf(7)), frameOf(dataFrame, paddedFlag, 5, []byte{2}, messageOf(4), []byte{0, 0})), byte(2))
	f.Fuzz(func(t *testing.T, incoming []byte, pieceBytes byte) {
		whole, split := newFollowedConnection(len(incoming)+1), newFollowedConnection(int(pieceBytes)+1)
		whole.arrive(incoming)
		split.arrive(incoming)
		if !slices.Equal(split.lengths, whole.lengths) {
			t.Errorf("got the messages %v in pieces, want %v as in one read", split.lengths, whole.lengths)
		}
	})
}
