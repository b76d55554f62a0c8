package peers

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

// A Link sends frames to one peer, in a goroutine of its own. Frames that the peer does not take are dropped: Raft
// sends again.
type Link struct {
	peer      raft.ID
	config    *Config
	handshake *Handshake

	timeouts atomic.Pointer[LeaseTimeouts] // the peer's, of the latest handshake; nil: there was none
	// CheckPeerRecord is called with the reply to a handshake, before anything else is sent. It returns the
	// Info to send next, or an error if nothing may be sent.
	CheckPeerRecord func(context.Context, raft.ID, *HandshakeReply) (Info, error)
	// ReportProcess is called with the process at the other end of a connection, and with 0 when the connection
	// has ended.
	ReportProcess func(raft.ID, uint64)
	// Drained, unless it is nil, is called when no more bulk data waits for a full path. It must not call the link.
	Drained func()

	mutex   sync.Mutex
	address string
	// FallbackAddress is tried if address fails: one is from the settings, the other from the log, and either may
	// be outdated. Empty: the peer has told its address itself.
	FallbackAddress string
	member          bool               // the peer is one: the link stays connected even if there is nothing to send
	protocol        uint16             // of the connection; 0: not connected
	disconnect      context.CancelFunc // ends the connection
	frames          [][]byte
	bulk            bulkQueue
	window          window
	windowChanged   chan struct{} // is closed when it has; nil: nobody waits for that
	failure         error         // of the last connection, until there is another
	failingSince    time.Time
	doubted         bool        // a receipt is to be requested
	silence         *time.Timer // ends the connection if a receipt is overdue
	digest          queuedDigest
	queuedBytes     int      // of frames, bulk and digest
	freeFrames      [][]byte // memory of sent frames, to be reused
	freeBytes       int      // their capacity
	smallFrames     uint64   // in a row

	wake        chan struct{}
	pauseEnded  chan struct{}
	nextChunkAt time.Time // no other chunk before
	wasLinked   bool      // that was the last state in the log
	dropped     uint64
}

// NewLink returns a link that does not run yet.
func NewLink(to raft.ID, c *Config, own *Handshake, address string) *Link {
	return &Link{
		peer: to, config: c, handshake: own, address: address, disconnect: func() {}, window: newWindow(c),
		wake: make(chan struct{}, 1), pauseEnded: make(chan struct{}, 1),
	}
}

// Signal wakes up the link's goroutine.
func (l *Link) Signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// MaxReconnectDelay is the longest time until a broken link to a member is reconnected although there is nothing to
// send.
const MaxReconnectDelay = 5 * time.Second

// SetMember says whether the peer is a member.
func (l *Link) SetMember(member bool) {
	l.mutex.Lock()
	joined := member && !l.member
	l.member = member
	if !member {
		l.config.Problems.Clear(problems.NoLink, fmt.Sprint(l.peer))
	}
	l.mutex.Unlock()
	if joined {
		l.Signal()
	}
}

// IsMember returns what setMember has said.
func (l *Link) IsMember() bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.member
}

// reconnectTimer fires when the link is reconnected although there is nothing to send. For a peer that is no member it
// never does.
func (l *Link) reconnectTimer(backoff time.Duration) <-chan time.Time {
	if !l.IsMember() {
		return nil
	}
	return time.After(min(10*backoff, MaxReconnectDelay))
}

// Run connects the link whenever there is something to send, and to a member at once, until the context ends.
func (l *Link) Run(ctx context.Context) {
	defer l.endProtocol()
	dial := environment.NewRedialer(ctx, l.config.Dial).Dial
	for backoff := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-l.wake:
		case <-l.reconnectTimer(backoff):
		}
		attempt, disconnect := context.WithCancel(ctx)
		l.mutex.Lock()
		l.disconnect = disconnect
		l.mutex.Unlock()
		connection, err := l.connect(attempt, dial)
		if err != nil && l.switchAddress() {
			connection, err = l.connect(attempt, dial)
			if err != nil {
				l.switchAddress()
			}
		}
		if err == nil {
			l.setFailure(nil)
			l.reportLinked()
			begun := time.Now()
			err = l.sendFrames(attempt, connection)
			if time.Since(begun) >= l.config.ElectionTimeout/10 {
				backoff = 0 // a shorter connection means that the peer refuses what it is sent, and would again
			}
		}
		disconnect()
		if ctx.Err() != nil {
			return
		}
		l.setFailure(err)
		l.dropQueue()
		backoff = min(max(2*backoff, 10*time.Millisecond), l.config.ElectionTimeout, maxDialPause)
		if l.wasLinked || backoff >= min(l.config.ElectionTimeout/4, maxDialPause) { // before that the peer may be about to start
			l.reportNoLink(err)
		}
		select {
		case <-ctx.Done():
			return
		case <-l.pauseEnded:
		case <-time.After(backoff):
		}
	}
}

func (l *Link) setFailure(err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.failure == nil {
		l.failingSince = time.Now()
	}
	l.failure = err
}

// Trouble returns since when the link has waited for a connection or a receipt, or zero; and the last error, if any.
func (l *Link) Trouble() (since time.Time, _ error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.failure != nil {
		since = l.failingSince
	} else if len(l.window.requests) > 0 {
		since = l.window.requests[0].at
	}
	return since, l.failure
}

// CurrentAddress returns the address that the link dials.
func (l *Link) CurrentAddress() string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.address
}

// switchAddress has the link use the fallback address, if there is one.
func (l *Link) switchAddress() bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.FallbackAddress == "" || l.FallbackAddress == l.address {
		return false
	}
	l.address, l.FallbackAddress = l.FallbackAddress, l.address
	return true
}

// SetAddress has the link connect to another address at once, even if the old one still answers.
func (l *Link) SetAddress(address string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.FallbackAddress = ""
	if l.address != address {
		l.address = address
		l.disconnect()
		l.endPause()
	}
}

// PeerIsBack has the link connect at once if it has found the peer's port closed. An election would wait for it.
func (l *Link) PeerIsBack() {
	if _, err := l.Trouble(); isRefused(err) {
		l.endPause()
		l.Signal()
	}
}

func (l *Link) endPause() {
	select {
	case l.pauseEnded <- struct{}{}:
	default:
	}
}

// connect opens a connection. The handshake has a timeout of its own, since a process that is stopped accepts
// connections and never answers.
func (l *Link) connect(parent context.Context, dial environment.Dialer) (net.Conn, error) {
	dialling, end := context.WithTimeout(parent, l.config.ioTimeout())
	plain, err := dial(dialling, l.CurrentAddress())
	end()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(parent, l.config.ioTimeout())
	defer cancel()
	defer context.AfterFunc(parent, func() { _ = plain.Close() })()
	connection := plain
	if l.config.TLS != nil {
		settings := l.config.TLS.Clone()
		if settings.ServerName == "" {
			settings.ServerName, _, _ = net.SplitHostPort(l.CurrentAddress())
		}
		secured := tls.Client(connection, settings)
		if err := secured.HandshakeContext(ctx); err != nil {
			_ = connection.Close()
			return nil, err
		}
		connection = secured
	}
	if err := l.performHandshake(ctx, connection); err != nil {
		_ = connection.Close()
		return nil, err
	}
	return connection, nil
}

// StartProtocol notes which protocol a new connection uses. From now on a changed Info is sent on it.
func (l *Link) StartProtocol(protocol uint16) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.protocol, l.digest.queued = protocol, l.digest.Index > 0
}

// endProtocol forgets what was under way on the connection, so that no other one waits for its receipts.
func (l *Link) endProtocol() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.protocol, l.window = 0, newWindow(l.config)
	l.wakeBeside()
}

func (l *Link) performHandshake(ctx context.Context, connection net.Conn) error {
	if err := connection.SetDeadline(time.Now().Add(l.config.ioTimeout())); err != nil {
		return err
	}
	if _, err := connection.Write(l.handshake.Encode(nil)); err != nil {
		return err
	}
	answered, err := ReadHandshakeReply(connection, l.peer)
	if err != nil {
		return err
	}
	l.timeouts.Store(&answered.Timeouts)
	l.StartProtocol(answered.Protocol)
	info, err := l.CheckPeerRecord(ctx, l.peer, &answered)
	if err != nil {
		return err
	}
	l.ReportProcess(l.peer, answered.Process)
	if answered.Protocol >= InfoProtocol {
		_, err = connection.Write(info.Encode())
	}
	return err
}

// sendFrames sends what is queued until the connection fails.
func (l *Link) sendFrames(ctx context.Context, connection net.Conn) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	stop := context.AfterFunc(ctx, func() { _ = connection.Close() })
	defer stop()
	defer connection.Close() //nolint:errcheck // what was lost is sent again
	l.silence = time.AfterFunc(l.config.maxSilence(), func() { end(errSilent) })
	l.silence.Stop()
	defer l.silence.Stop()
	gone := make(chan error, 1)
	go func() {
		err := l.receiveReceipts(connection)
		if errors.Is(context.Cause(ctx), errSilent) {
			err = errSilent
		}
		gone <- err
	}()
	var frames net.Buffers
	for {
		var pause time.Duration
		frames, pause = l.Dequeue(frames[:0], l.config.SnapshotRate)
		if len(frames) > 0 {
			err := l.write(connection, frames)
			l.recycle(frames)
			l.noteWritten()
			clear(frames)
			if err != nil {
				_ = connection.Close()
				return errors.Join(err, <-gone)
			}
			continue
		}
		var paced <-chan time.Time
		if pause > 0 {
			paced = time.After(pause)
		}
		select {
		case err := <-gone:
			return err
		case <-l.wake:
		case <-paced:
		}
	}
}

// errSilent: a proxy may keep a connection open although the server behind it is gone.
var errSilent = errors.New("the connection is open, but the peer does not answer on it")

// receiveReceipts returns when the connection has ended. A peer sends nothing else after its reply.
func (l *Link) receiveReceipts(connection net.Conn) error {
	if err := connection.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	for receipts := make([]byte, 64); ; {
		count, err := connection.Read(receipts)
		if err == nil {
			err = l.takeReceipts(receipts[:count])
		}
		if err != nil {
			return err
		}
	}
}

// write sends frames in as few writes as possible.
func (l *Link) write(connection net.Conn, frames net.Buffers) error {
	if err := connection.SetWriteDeadline(time.Now().Add(l.config.ioTimeout())); err != nil {
		return err
	}
	if _, secured := connection.(*tls.Conn); secured && len(frames) > 1 {
		_, err := connection.Write(concatenate(frames))
		return err
	}
	rest := append(net.Buffers(nil), frames...) // WriteTo consumes it
	_, err := rest.WriteTo(connection)
	return err
}

// concatenate joins frames, so that they share TLS records.
func concatenate(frames net.Buffers) []byte {
	size := 0
	for _, f := range frames {
		size += len(f)
	}
	whole := make([]byte, 0, size)
	for _, f := range frames {
		whole = append(whole, f...)
	}
	return whole
}

// AskRecord connects only to learn what the peer remembers of this server's directory, on a link that does not run. The
// peer does not count that as a handshake, so it does not dial back in turn.
func (l *Link) AskRecord(ctx context.Context) (remembered oldcopy.PeerRecord, answered bool) {
	l.CheckPeerRecord = func(_ context.Context, _ raft.ID, reply *HandshakeReply) (Info, error) {
		remembered, answered = reply.Remembered, true
		return Info{}, io.EOF
	}
	_, _ = l.connect(ctx, l.config.Dial)
	return remembered, answered
}

// PeerTimeouts returns those of the latest handshake, or nil if there was none.
func (l *Link) PeerTimeouts() *LeaseTimeouts { return l.timeouts.Load() }

func (l *Link) reportLinked() {
	l.config.Problems.Clear(problems.NoLink, fmt.Sprint(l.peer))
	l.config.Problems.Clear(problems.NoLinkToFormerMember, fmt.Sprint(l.peer))
	l.wasLinked = true
	l.config.Logger.Info("linked", "peer", l.peer, "address", l.CurrentAddress(), "reason", "")
}

func (l *Link) reportNoLink(why error) {
	kind, address := problems.NoLinkToFormerMember, l.CurrentAddress()
	l.mutex.Lock() // SetMember must not clear the problem in between.
	defer l.mutex.Unlock()
	l.wasLinked = false
	if l.member {
		kind = problems.NoLink
	}
	l.config.Problems.Set(kind, fmt.Sprint(l.peer), l.peer, address, why)
}
