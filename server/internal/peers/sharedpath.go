package peers

import (
	"context"
	"io"
	"time"
)

// WriteBeside writes to another connection that leads to the link's peer, within the link's window. Both connections
// share the queues of the path. So a receipt on the link shows that the other one's earlier bytes have passed, too.
func (l *Link) WriteBeside(ctx context.Context, other io.Writer, data []byte) (written int, err error) {
	for written < len(data) && err == nil {
		room, changed := l.roomBeside()
		if room == 0 {
			select {
			case <-changed:
				continue
			case <-time.After(l.config.ElectionTimeout):
				continue
			case <-ctx.Done():
				return written, context.Cause(ctx)
			}
		}
		var count int
		count, err = other.Write(data[written:min(written+room, len(data))])
		written += count
		l.countBeside(count)
	}
	return written, err
}

// roomBeside returns how many bytes another connection may send now. If none, the channel says when to ask again.
func (l *Link) roomBeside() (int, <-chan struct{}) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	// Behind an overdue receipt there are no heartbeats left to protect, and the other connection may still work.
	w := &l.window
	if w.isOpenBeside() || len(w.requests) > 0 && time.Since(w.requests[0].at) >= 2*l.config.ElectionTimeout {
		return l.pieceBytes(), nil
	}
	if l.windowChanged == nil {
		l.windowChanged = make(chan struct{})
	}
	l.doubted = l.doubted || len(w.requests) == 0 // Only a receipt opens the window again.
	l.Signal()
	return 0, l.windowChanged
}

func (l *Link) countBeside(bytes int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.protocol < ReceiptProtocol {
		return
	}
	l.window.addBeside(bytes)
	if l.window.unasked >= l.window.pieceBytes() {
		l.Signal()
	}
}

// noteWritten notes that the dequeued frames are on their way.
func (l *Link) noteWritten() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.window.asking = false
	l.wakeBeside()
}

// wakeBeside has the writers of other connections look at the window again. The caller holds the mutex.
func (l *Link) wakeBeside() {
	if l.windowChanged != nil {
		close(l.windowChanged)
		l.windowChanged = nil
	}
}
