package lockstep

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/driftless-raft/driftless/embedded/internal/lockstep/packet"
	"github.com/driftless-raft/driftless/raft"
)

// A Line is the host's end of the serial line of a board that has power. Close takes the
// power away.
type Line interface {
	io.ReadWriteCloser
	SetReadDeadline(time.Time) error
}

const (
	// replyTimeout bounds the wait for a reply, which normally takes a
	// millisecond.
	replyTimeout = time.Minute
	// maxReplyBytes fits the longest reply: the contents of the store.
	maxReplyBytes = 1 << 16
)

// An outbox gathers what is to be written to a line.
type outbox struct{ bytes []byte }

// Write implements [packet.Line].
func (o *outbox) Write(bytes []byte) { o.bytes = append(o.bytes, bytes...) }

// Wake implements [Server]. After a failed exchange it always returns that
// error.
func (b *Board) Wake() error {
	if b.failure == nil {
		b.failure = b.exchange()
	}
	return b.failure
}

// exchange sends the queued events and handles their effects.
func (b *Board) exchange() error {
	if !b.queued {
		b.event(packet.Wake)
	}
	b.writer.End(&b.outgoing)
	_, err := b.line.Write(b.outgoing.bytes)
	b.outgoing.bytes, b.queued = b.outgoing.bytes[:0], false
	if err != nil {
		return fmt.Errorf("writing to the board: %w", err)
	}
	effects, err := b.listen()
	if err != nil {
		return err
	}
	b.gotDeadline, b.refused = false, raft.OK
	for effects.More() && !effects.Bad() {
		b.handleEffect(packet.Effect(effects.Number()), &effects)
	}
	switch {
	case effects.Bad() || !b.gotDeadline:
		return errCorrupt
	case b.refused != raft.OK:
		return fmt.Errorf("the board does not start: %v", b.refused)
	}
	return nil
}

var errCorrupt = errors.New("the serial line has lost or changed something: the board does not understand, or is not understood")

// listen reads one complete reply.
func (b *Board) listen() (packet.Reader, error) {
	if err := b.line.SetReadDeadline(time.Now().Add(replyTimeout)); err != nil {
		return packet.Reader{}, err
	}
	var piece [4096]byte
	for {
		n, err := b.line.Read(piece[:])
		if err != nil {
			return packet.Reader{}, fmt.Errorf("reading from the board: %w", err)
		}
		for i, one := range piece[:n] {
			switch heard := b.listener.Take(one); {
			case heard == packet.Pending:
			case heard == packet.Whole && i == n-1:
				return b.listener.Contents(), nil
			default:
				return packet.Reader{}, errCorrupt
			}
		}
	}
}
