package port

import (
	"bytes"
	"net"
	"testing"
)

// FuzzAPingFitsOnlyBetweenFrames takes three bytes for each frame: its type, its flags and its length.
func FuzzAPingFitsOnlyBetweenFrames(f *testing.F) {
	f.Add([]byte{0, 0, 5, 1, 4, 0, 1, 0, 9, 9, 0, 200, 9, 4, 1, 0, 1, 0, 6, 0, 8, 0, 0, 255}, uint8(0))
	f.Add([]byte{1, 1, 30, 9, 4, 30, 0, 4, 251, 4, 0, 0}, uint8(6))
	f.Fuzz(func(t *testing.T, described []byte, step uint8) {
		var stream []byte
		room := map[int]bool{}
		for described = described[:min(len(described), 60)]; len(described) >= 3; described = described[3:] {
			kind, flags, length := described[0], described[1], int(described[2])
			if length > 250 { // These need all three bytes of the length.
				length *= 300
			}
			stream = append(stream, byte(length>>16), byte(length>>8), byte(length), kind, flags, 0, 0, 0, 1)
			stream = append(stream, make([]byte, length)...)
			room[len(stream)] = kind != 1 && kind != 9 || flags&4 != 0
		}
		var sent frames
		for at := 0; at < len(stream); {
			end := min(at+1+int(step), len(stream))
			sent.advance(stream[at:end])
			if at = end; sent.hasRoomForPing() != room[at] {
				t.Fatalf("after %d bytes: got %t, want %t", at, !room[at], room[at])
			}
		}
	})
}

func TestAPingWaitsForTheEndOfAFrame(t *testing.T) {
	var wire recordedConnection
	c := newPacedConnection(&wire, nil)
	frame := []byte{0, 0, 2, 0, 0, 0, 0, 0, 1, 'a', 'b'}
	c.Write(frame[:10])
	c.isPinged.Store(true)
	c.sendPing()
	mayTryAgain := !c.isPinged.Load()
	c.Write(frame[10:])
	c.sendPing()
	if got, want := wire.written, append(frame, 0, 0, 8, 6, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0); !bytes.Equal(got, want) || !mayTryAgain {
		t.Errorf("got %v and %t, want %v and another try", got, mayTryAgain, want)
	}
}

type recordedConnection struct {
	net.Conn
	written []byte
}

func (c *recordedConnection) Write(data []byte) (int, error) {
	c.written = append(c.written, data...)
	return len(data), nil
}
