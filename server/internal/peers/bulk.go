package peers

import (
	"errors"
	"net"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// Since [ReceiptProtocol] there are two more kinds of frames. Like all others they have their length in bytes 2 to 4.
//
//	'P', 1 or 2, length, bytes   the first or a further piece of a long frame. Other frames may come between pieces
//	'R', 1, length               a request for a receipt, which the receiver answers with the single byte 'R'
const (
	pieceMagic   = 'P'
	receiptMagic = 'R'

	firstPiece   = 1
	furtherPiece = 2
)

// A bulkQueue holds entries and chunks that wait for the window, or for the rate of snapshots. They keep their order,
// and all other frames overtake them.
type bulkQueue struct {
	frames []bulkFrame
	sent   int // bytes of the first

	term    raft.Term
	attempt uint64
	// overtakenBy is the latest round of heartbeats that has passed some of them.
	overtakenBy uint64
	// replyBy is until when the next chunk waits for the reply to the last one, if the peer sends no receipts.
	replyBy time.Time
}

type bulkFrame struct {
	bytes   []byte
	isChunk bool
}

// enqueue queues the frame of a message. The caller holds the mutex.
func (l *Link) enqueue(m *raft.Message, frame []byte) {
	waiting, isChunk := len(l.bulk.frames) > 0, m.Kind == raft.SnapshotChunk
	switch {
	case m.Kind == raft.Heartbeat && waiting:
		l.bulk.overtakenBy = m.Round
	case m.Kind != raft.Append && m.Kind != raft.FetchEntryReply && !isChunk:
	case waiting || isChunk || l.protocol == 0 || !l.window.isOpen() || len(frame) > l.pieceBytes():
		l.bulk.frames = append(l.bulk.frames, bulkFrame{frame, isChunk})
		return
	default:
		l.countBulk(len(frame))
	}
	l.frames = append(l.frames, frame)
}

// dropOutdated drops the bulk data of an earlier term or attempt, which would only delay its own repetition.
func (l *Link) dropOutdated(m *raft.Message) {
	if q := &l.bulk; (m.Kind == raft.Append || m.Kind == raft.SnapshotChunk) && (m.Term != q.term || m.Round != q.attempt) {
		q.term, q.attempt = m.Term, m.Round
		l.dropBulk()
	}
}

func (l *Link) dropBulk() {
	for _, f := range l.bulk.frames {
		l.release(f.bytes)
	}
	l.bulk.frames, l.bulk.sent = nil, 0
}

func (l *Link) pieceBytes() int {
	if l.protocol < ReceiptProtocol {
		return maxWindowBytes
	}
	return l.window.pieceBytes()
}

func (l *Link) countBulk(bytes int) {
	if l.protocol >= ReceiptProtocol {
		l.window.add(bytes)
	}
}

// takeBulk appends the bulk data that may be sent now, and returns for how long the next chunk has to wait.
func (l *Link) takeBulk(into net.Buffers, rate int, now time.Time) (net.Buffers, time.Duration) {
	for q := &l.bulk; len(q.frames) > 0 && l.window.isOpen(); {
		next := q.frames[0]
		if next.isChunk && q.sent == 0 {
			if pause := max(l.nextChunkAt.Sub(now), q.replyBy.Sub(now)); pause > 0 {
				return into, pause
			}
			if l.protocol < ReceiptProtocol {
				q.replyBy = now.Add(l.config.ElectionTimeout)
			}
			l.nextChunkAt = now.Add(time.Duration(len(next.bytes)) * time.Second / time.Duration(rate))
		}
		frame, length := next.bytes, min(len(next.bytes)-q.sent, l.pieceBytes())
		isPiece := length < len(next.bytes)
		if isPiece {
			frame = l.wrap(pieceMagic, byte(firstPiece+min(q.sent, 1)), next.bytes[q.sent:][:length])
		}
		l.countBulk(length)
		into = l.askIfDue(append(into, frame), now)
		q.sent += length
		if q.sent < len(next.bytes) {
			continue
		}
		q.frames, q.sent = slices.Delete(q.frames, 0, 1), 0
		if isPiece {
			l.release(next.bytes)
		}
		if len(q.frames) == 0 && l.Drained != nil && l.window.path(now).Full {
			l.Drained()
		}
	}
	return into, 0
}

// wrap returns a frame with a body, and counts it as queued.
func (l *Link) wrap(magic, kind byte, body []byte) []byte {
	length := frameHeadBytes + len(body)
	l.queuedBytes += length
	return append(append(l.newFrame(length)[:0], magic, kind, byte(length), byte(length>>8), byte(length>>16)), body...)
}

// askIfDue appends a request for a receipt: after each piece's worth of bulk data, now and then after other frames, and
// when the connection is in doubt. An idle link stays quiet.
func (l *Link) askIfDue(into net.Buffers, now time.Time) net.Buffers {
	w := &l.window
	unchecked := l.doubted || len(into) > 0 && now.Sub(w.askedAt) >= l.config.ElectionTimeout
	if l.protocol < ReceiptProtocol || w.unasked < w.pieceBytes() && (!unchecked || len(w.requests) > 0) {
		return into
	}
	w.ask(now)
	if len(w.requests) == 1 && l.silence != nil {
		l.silence.Reset(l.config.maxSilence())
	}
	l.doubted = false
	return append(into, l.wrap(receiptMagic, 1, nil))
}

// takeReceipts takes in what a peer has sent back.
func (l *Link) takeReceipts(receipts []byte) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, receipt := range receipts {
		if receipt != receiptMagic || len(l.window.requests) == 0 {
			return errNotAPeer
		}
		l.window.receive(time.Now())
	}
	l.wakeBeside()
	l.silence.Stop()
	if len(l.window.requests) > 0 {
		l.silence.Reset(l.config.maxSilence())
	}
	if len(l.bulk.frames) > 0 {
		l.Signal()
	}
	return nil
}

// Doubt has the link find out whether its connection still leads anywhere.
func (l *Link) Doubt() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.protocol >= ReceiptProtocol {
		l.doubted = true
		l.Signal()
	}
}

// Observe takes in a message from the link's peer. It marks the reply to a heartbeat that may have overtaken entries or
// chunks, or the core would take those for lost.
func (l *Link) Observe(m *raft.Message) {
	if m.Kind != raft.HeartbeatReply && m.Kind != raft.SnapshotReply {
		return
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if m.Kind == raft.HeartbeatReply {
		m.Probe = l.bulk.overtakenBy != 0 && m.Round <= l.bulk.overtakenBy
	} else if !l.bulk.replyBy.IsZero() {
		l.bulk.replyBy = time.Time{}
		l.Signal()
	}
}

// Path returns what the link has measured.
func (l *Link) Path(now time.Time) Path {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.protocol < ReceiptProtocol {
		return Path{}
	}
	p := l.window.path(now)
	p.Waiting = len(l.bulk.frames) > 0
	return p
}

var errBadPiece = errors.New("a piece does not fit the frame that it continues")

// An assembly is the part of a long frame that has arrived.
type assembly []byte

// add takes in a piece. With the last one it replaces the piece by the whole frame, and returns true.
func (a *assembly) add(piece *Inbound, maxBytes uint32) (whole bool, err error) {
	if piece.Bytes[1] == firstPiece { // the sender may have dropped the rest of an earlier frame
		*a = (*a)[:0]
	} else if piece.Bytes[1] != furtherPiece || len(*a) == 0 {
		return false, errBadPiece
	}
	*a = append(*a, piece.Bytes[frameHeadBytes:]...)
	if len(*a) < frameHeadBytes || lengthOf(*a) > maxBytes || int(lengthOf(*a)) < len(*a) {
		return false, errBadPiece
	}
	if missing := int(lengthOf(*a)) - len(*a); missing > 0 {
		*a = slices.Grow(*a, missing)
		return false, nil
	}
	piece.Bytes, *a = *a, piece.Bytes[:0]
	return true, nil
}
