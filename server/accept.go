package server

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/ratelog"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/history"
	"github.com/driftless-raft/driftless/wire"
)

// An inboundMessage is a message from a peer, and the memory that it refers to.
type inboundMessage struct {
	frame  wire.Frame
	bytes  []byte
	sender *handshake
}

var inboundMessages = sync.Pool{New: func() any { return new(inboundMessage) }}

// An acceptor receives from peers, with a goroutine for each connection, and passes what they send to the main loop.
type acceptor struct {
	config     *Config
	background *backgroundTasks
	history    *history.Keeper
	warnings   *ratelog.Logger

	identity      atomic.Pointer[raft.Identity] // nil: the server belongs to no cluster
	cloneDetector cloneDetector
	refusedPeers  refusedPeers
}

// accept accepts connections of peers until the listener is closed.
func (a *acceptor) accept(ctx context.Context, listener net.Listener) {
	for {
		connection, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // such as too many open files: it may pass
			a.warnings.Warn(a.config.Logger, "no connection can be taken", "", err)
			select {
			case <-ctx.Done():
				return
			case <-time.After(50 * time.Millisecond):
			}
			continue
		}
		a.background.tasks.Go(func() {
			defer context.AfterFunc(ctx, func() { _ = connection.Close() })()
			defer connection.Close() //nolint:errcheck // nothing was written that could be lost
			if err := a.receiveFromPeer(connection); ctx.Err() == nil && !errors.Is(err, io.EOF) {
				host, _, _ := net.SplitHostPort(connection.RemoteAddr().String())
				a.warnings.Warn(a.config.Logger, "a connection was ended", host, err)
			}
		})
	}
}

// receiveFromPeer receives from a peer until the connection ends, and returns the reason.
func (a *acceptor) receiveFromPeer(connection net.Conn) error {
	if err := connection.SetDeadline(time.Now().Add(a.config.ioTimeout())); err != nil {
		return err
	}
	if a.config.TLS != nil {
		connection = tls.Server(connection, a.config.TLS)
	}
	in := bufio.NewReaderSize(connection, 64<<10)
	h, err := a.acceptHandshake(in, connection)
	if err != nil {
		return err
	}
	defer a.history.Save() // what the peer has acknowledged meanwhile
	if err := connection.SetDeadline(time.Time{}); err != nil {
		return err
	}
	_ = a.background.events.push(event{handshake: h}) // it fails only when the server ends
	maxBytes := a.config.frameBytes()
	for {
		message := inboundMessages.Get().(*inboundMessage) //nolint:errcheck // the pool holds nothing else
		if err := message.read(in, maxBytes); err != nil {
			return err
		}
		if err := a.handleFrame(h, message); err != nil {
			return err
		}
	}
}

// acceptHandshake answers a peer's handshake, and checks its data directory against what this server remembers of it.
func (a *acceptor) acceptHandshake(in *bufio.Reader, out io.Writer) (*handshake, error) {
	h, err := readHandshake(in)
	if err != nil {
		return nil, err
	}
	version, err := a.replyToHandshake(out, h)
	if err != nil {
		return h, err
	}
	if version < peerInfoProtocol {
		a.history.PeerDowngraded(h.identity.Self)
		return h, nil
	}
	var first inboundMessage
	if err := first.read(in, a.config.frameBytes()); err != nil {
		return nil, err
	}
	if h.info, err = decodePeerInfo(first.bytes); err != nil {
		return nil, err
	}
	do, accepted := a.history.PeerConnected(h.identity.Self, h.reportedRecord, h.info.Report)
	if !accepted {
		return nil, fmt.Errorf("server %d: %w", h.identity.Self.ID, errRestartedSince)
	}
	if do.Save {
		a.history.Save() // before anything relies on the peer; a full disk is no reason to ignore it
	}
	return h, nil
}

// handleFrame passes on what a frame holds, and returns an error if the connection must end.
func (a *acceptor) handleFrame(from *handshake, in *inboundMessage) error {
	id := from.identity.Self.ID
	if command := decodeTracedCommand(in.bytes); command != nil {
		_ = a.background.events.push(event{traced: command}) // it may be lost
		inboundMessages.Put(in)
		return nil
	}
	if d := divergence.DecodeFrame(in.bytes); d != nil {
		_ = a.background.events.push(event{digest: &divergence.PeerDigest{From: from.identity.Self, IndexDigest: *d}}) // it fails only when the server ends
		inboundMessages.Put(in)
		return nil
	}
	if in.bytes[0] == peerInfoMagic {
		err := a.updatePeerInfo(from, in.bytes)
		inboundMessages.Put(in)
		return err
	}
	if a.history.Superseded(from.identity.Self, from.info.Generation) {
		return fmt.Errorf("server %d: %w", id, errRestartedSince)
	}
	if damage := in.frame.Decode(in.bytes); damage != wire.Intact {
		return fmt.Errorf("server %d has sent an invalid message: %v", id, damage)
	}
	if in.frame.Message.From != from.identity.Self {
		return fmt.Errorf("server %d has sent a message in the name of server %d", id, in.frame.Message.From.ID)
	}
	in.sender = from
	_ = a.background.events.push(event{message: in}) // if it is lost, Raft sends it again
	return nil
}

// updatePeerInfo takes in what a peer reports about its data directory after the handshake. A later generation is stored in the
// background: an earlier one is on disk, and a disk that hangs must not keep this server from receiving.
func (a *acceptor) updatePeerInfo(from *handshake, frame []byte) error {
	now, err := decodePeerInfo(frame)
	if err != nil {
		return err
	}
	do, accepted := a.history.PeerReported(from.identity.Self, now.Report)
	if !accepted {
		return fmt.Errorf("server %d: %w", from.identity.Self.ID, errRestartedSince)
	}
	if do.Save {
		a.background.tasks.Go(a.history.Save)
	}
	return nil
}

// frameHeadBytes is the length of the part of each frame that holds the frame's length.
const frameHeadBytes = 5

// read reads the next frame.
func (in *inboundMessage) read(from *bufio.Reader, maxBytes uint32) error {
	head, err := from.Peek(frameHeadBytes)
	if err != nil {
		return err
	}
	length := uint32(head[2]) | uint32(binary.LittleEndian.Uint16(head[3:]))<<8
	if length < frameHeadBytes || length > maxBytes {
		return fmt.Errorf("a frame of %d bytes, where the longest has %d", length, maxBytes)
	}
	if uint32(cap(in.bytes)) < length {
		in.bytes = make([]byte, max(length, 4096))
	}
	in.bytes = in.bytes[:length]
	_, err = io.ReadFull(from, in.bytes)
	return err
}

// replyToHandshake answers a handshake, and returns the protocol to speak. A member of another cluster gets the reason, rather
// than being ignored.
func (a *acceptor) replyToHandshake(to io.Writer, h *handshake) (uint16, error) {
	version := h.commonProtocol()
	var rest string
	own := a.identity.Load()
	switch {
	case own == nil:
		own = new(raft.Identity)
		a.refusedPeers.add(h.addresses.client)
		version, rest = 0, "this server belongs to no cluster yet: found one or join one"
	case h.identity.Cluster != own.Cluster:
		version, rest = 0, fmt.Sprintf("this server belongs to cluster %016x, not to %016x", own.Cluster, h.identity.Cluster)
	case version == 0:
		rest = fmt.Sprintf("this server speaks the protocols %d to %d, not %d to %d", oldestProtocol, newestProtocol, h.oldest, h.newest)
	default:
		h.reportedRecord = a.history.RecordOf(h.identity.Self)
		rest = a.config.timeouts().encode() + encodePeerRecord(&h.reportedRecord) + a.cloneDetector.encodeFor(h.identity.Self.ID)
	}
	if err := writeHandshakeReply(to, own.Self.ID, version, rest); err != nil {
		return 0, err
	}
	switch {
	case own.Cluster == 0:
		return 0, io.EOF // no fault: this server may be about to join
	case version == 0:
		return 0, fmt.Errorf("server %d was refused: %s", h.identity.Self.ID, rest)
	}
	return version, nil
}

// refusedPeers are the servers whose handshakes this one has refused because it belongs to no cluster. They
// probably take it for a member whose disk is lost.
type refusedPeers struct {
	listeningSince time.Time
	awakeAt        time.Time // of the main loop, which owns both; zero: not yet

	mutex  sync.Mutex
	latest []refusedPeer // oldest first
}

type refusedPeer struct {
	clientAddress string
	at            time.Time
}

func (r *refusedPeers) add(clientAddress string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.latest = slices.DeleteFunc(r.latest, func(one refusedPeer) bool { return one.clientAddress == clientAddress })
	r.latest = append(r.latest[max(0, len(r.latest)+1-raft.MaxMembers):], refusedPeer{clientAddress, time.Now()})
}

// skipStall is called at least once in each interval. Any further time does not count as listening: a process that
// was stopped would otherwise wake up believing that no cluster dials it, and could create a second one.
func (r *refusedPeers) skipStall(interval time.Duration) {
	now, before := time.Now(), cmp.Or(r.awakeAt, r.listeningSince)
	stall := max(0, now.Sub(before)-interval)
	r.awakeAt, r.listeningSince = now, r.listeningSince.Add(stall)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for i := range r.latest {
		if one := &r.latest[i]; now.Sub(one.at) > stall { // the others have dialled since
			one.at = one.at.Add(stall)
		}
	}
}

// recent returns the client addresses of those that may still be dialling.
func (r *refusedPeers) recent(now time.Time) (addresses []string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, one := range r.latest {
		if now.Sub(one.at) < protocol.DialledByWindow {
			addresses = append(addresses, one.clientAddress)
		}
	}
	return addresses
}

// errRestartedSince: only the latest boot of a server counts, be it a restart or a copy.
var errRestartedSince = errors.New("this server has been started again since, from the same data directory or a copy of it")
