package peers

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/plainhttp"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/ratelog"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/history"
	"github.com/driftless-raft/driftless/wire"
)

// An Inbound is a message from a peer, and the memory that it refers to.
type Inbound struct {
	Frame  wire.Frame
	Bytes  []byte
	Sender *Handshake
}

var inboundMessages = sync.Pool{New: func() any { return new(Inbound) }}

// Release lets another message reuse the memory.
func (in *Inbound) Release() { inboundMessages.Put(in) }

// An Arrival is something that a peer has sent: exactly one of its fields is set.
type Arrival struct {
	Handshake  *Handshake
	Message    *Inbound // the receiver releases it
	Traced     *TracedEntry
	Digest     *divergence.PeerDigest
	Ended      *Handshake // of a connection, after all that has arrived on it
	DiskFailed raft.ID    // a peer that is stopping for that reason
}

// An Acceptor receives from peers, with a goroutine for each connection. The caller sets the first fields.
type Acceptor struct {
	Config   *Config
	History  *history.Keeper
	Warnings *ratelog.Logger
	Tasks    *sync.WaitGroup // of its goroutines
	Deliver  func(Arrival)   // it must not block
	// Dialled, unless it is nil, is called when a peer dials to which this server has a link. It must not block.
	Dialled func(raft.ID)

	Identity      atomic.Pointer[raft.Identity] // nil: the server belongs to no cluster
	CloneDetector CloneDetector
	Refused       Refused
}

// Accept accepts connections of peers until the listener is closed.
func (a *Acceptor) Accept(ctx context.Context, listener net.Listener) {
	for {
		connection, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // such as too many open files: it may pass
			a.Config.Problems.Set(problems.NoPeerAccepted, "", "", err)
			select {
			case <-ctx.Done():
				return
			case <-time.After(50 * time.Millisecond):
			}
			continue
		}
		a.Tasks.Go(func() {
			defer context.AfterFunc(ctx, func() { _ = connection.Close() })()
			defer connection.Close() //nolint:errcheck // nothing was written that could be lost
			if err := a.ReceiveFromPeer(connection); ctx.Err() == nil && !errors.Is(err, io.EOF) {
				host, _, _ := net.SplitHostPort(connection.RemoteAddr().String())
				a.Warnings.Warn(a.Config.Logger, "a connection was ended", host, err)
			}
		})
	}
}

// ReceiveFromPeer receives from a peer until the connection ends, and returns the reason.
func (a *Acceptor) ReceiveFromPeer(connection net.Conn) error {
	if err := connection.SetDeadline(time.Now().Add(a.Config.ioTimeout())); err != nil {
		return err
	}
	if a.Config.TLS != nil {
		connection = tls.Server(connection, a.Config.TLS)
	}
	in := bufio.NewReaderSize(connection, 64<<10)
	h, err := a.acceptHandshake(in, connection)
	if err != nil {
		plainhttp.Reject(err, "this port is for Raft traffic between servers, and requires TLS: use the client port")
		return err
	}
	defer a.History.Save() // what the peer has acknowledged meanwhile
	if err := connection.SetDeadline(time.Time{}); err != nil {
		return err
	}
	a.Deliver(Arrival{Handshake: h})
	defer a.Deliver(Arrival{Ended: h})
	for long := new(assembly); ; {
		message := inboundMessages.Get().(*Inbound) //nolint:errcheck // the pool holds nothing else
		if err := a.readWholeFrame(message, long, in, connection); err != nil {
			return err
		}
		if err := a.handleFrame(h, message); err != nil {
			return err
		}
	}
}

// readWholeFrame reads up to the end of the next frame. On the way it puts pieces together, and sends receipts.
func (a *Acceptor) readWholeFrame(frame *Inbound, long *assembly, in *bufio.Reader, out io.Writer) (err error) {
	for whole := false; !whole && err == nil; {
		switch err = frame.Read(in, a.Config.MaxFrameBytes); {
		case err != nil:
		case frame.Bytes[0] == receiptMagic:
			_, _ = out.Write(frame.Bytes[:1]) // a peer that has closed its end may still have sent frames
		case frame.Bytes[0] == pieceMagic:
			whole, err = long.add(frame, a.Config.MaxFrameBytes)
		default:
			whole = true
		}
	}
	return err
}

// acceptHandshake answers a peer's handshake, and checks its data directory against what this server remembers of it.
func (a *Acceptor) acceptHandshake(in *bufio.Reader, out io.Writer) (*Handshake, error) {
	h, err := ReadHandshake(in)
	if err != nil {
		return nil, err
	}
	version, err := a.replyToHandshake(out, h)
	if err != nil {
		return h, err
	}
	if version < InfoProtocol {
		a.History.PeerDowngraded(h.Identity.Self)
		return h, nil
	}
	var first Inbound
	if err := first.Read(in, a.Config.MaxFrameBytes); err != nil {
		return nil, err
	}
	h.Info, err = DecodeInfo(first.Bytes)
	if err != nil {
		return nil, err
	}
	do, accepted := a.History.PeerConnected(h.Identity.Self, h.reportedRecord, h.Info.Report)
	if !accepted {
		return nil, fmt.Errorf("server %d: %w", h.Identity.Self.ID, ErrRestartedSince)
	}
	if do.Save {
		a.History.Save() // before anything relies on the peer; a full disk is no reason to ignore it
	}
	return h, nil
}

// handleFrame passes on what a frame holds, and returns an error if the connection must end.
func (a *Acceptor) handleFrame(from *Handshake, in *Inbound) error {
	id := from.Identity.Self.ID
	if command := DecodeTracedEntry(in.Bytes); command != nil {
		a.Deliver(Arrival{Traced: command})
		in.Release()
		return nil
	}
	if d := divergence.DecodeFrame(in.Bytes); d != nil {
		a.Deliver(Arrival{Digest: &divergence.PeerDigest{From: from.Identity.Self, IndexDigest: *d}})
		in.Release()
		return nil
	}
	if in.Bytes[0] == peerInfoMagic {
		err := a.updatePeerInfo(from, in.Bytes)
		in.Release()
		return err
	}
	if a.History.Superseded(from.Identity.Self, from.Info.Generation) {
		return fmt.Errorf("server %d: %w", id, ErrRestartedSince)
	}
	if damage := in.Frame.Decode(in.Bytes); damage != wire.Intact {
		return fmt.Errorf("server %d has sent an invalid message: %v", id, damage)
	}
	if in.Frame.Message.From != from.Identity.Self {
		return fmt.Errorf("server %d has sent a message in the name of server %d", id, in.Frame.Message.From.ID)
	}
	in.Sender = from
	a.Deliver(Arrival{Message: in})
	return nil
}

// updatePeerInfo takes in what a peer reports about its data directory after the handshake. A later generation is
// stored in the background: an earlier one is on disk, and a disk that hangs must not keep this server from receiving.
func (a *Acceptor) updatePeerInfo(from *Handshake, frame []byte) error {
	now, err := DecodeInfo(frame)
	if err != nil {
		return err
	}
	if now.DiskFailed {
		a.Deliver(Arrival{DiskFailed: from.Identity.Self.ID})
	}
	do, accepted := a.History.PeerReported(from.Identity.Self, now.Report)
	if !accepted {
		return fmt.Errorf("server %d: %w", from.Identity.Self.ID, ErrRestartedSince)
	}
	if do.Save {
		a.Tasks.Go(a.History.Save)
	}
	return nil
}

// frameHeadBytes is the length of the part of each frame that holds the frame's length.
const frameHeadBytes = 5

func lengthOf(head []byte) uint32 {
	return uint32(head[2]) | uint32(binary.LittleEndian.Uint16(head[3:]))<<8
}

// Read reads the next frame.
func (in *Inbound) Read(from *bufio.Reader, maxBytes uint32) error {
	head, err := from.Peek(frameHeadBytes)
	if err != nil {
		return err
	}
	length := lengthOf(head)
	if length < frameHeadBytes || length > maxBytes {
		return fmt.Errorf("a frame of %d bytes, where the longest has %d", length, maxBytes)
	}
	if uint32(cap(in.Bytes)) < length {
		in.Bytes = make([]byte, max(length, 4096))
	}
	in.Bytes = in.Bytes[:length]
	_, err = io.ReadFull(from, in.Bytes)
	return err
}

// replyToHandshake answers a handshake, and returns the protocol to speak. A member of another cluster gets the reason,
// rather than being ignored.
func (a *Acceptor) replyToHandshake(to io.Writer, h *Handshake) (uint16, error) {
	version := h.CommonProtocol()
	var rest string
	own := a.Identity.Load()
	switch {
	case own == nil:
		own = new(raft.Identity)
		a.Refused.Add(h.Addresses.Client)
		version, rest = 0, "this server belongs to no cluster yet: found one or join one"
	case h.Identity.Cluster != own.Cluster:
		version, rest = 0, fmt.Sprintf("this server belongs to cluster %016x, not to %016x", own.Cluster, h.Identity.Cluster)
	case version == 0:
		rest = fmt.Sprintf("this server speaks the protocols %d to %d, not %d to %d",
			OldestProtocol, NewestProtocol, h.Oldest, h.Newest)
	default:
		if a.Dialled != nil && a.CloneDetector.isLinked(h.Identity.Self.ID) {
			a.Dialled(h.Identity.Self.ID)
		}
		h.reportedRecord = a.History.RecordOf(h.Identity.Self)
		rest = a.Config.Timeouts().Encode() + EncodePeerRecord(&h.reportedRecord) +
			a.CloneDetector.encodeFor(h.Identity.Self.ID)
	}
	if err := WriteHandshakeReply(to, own.Self.ID, version, rest); err != nil {
		return 0, err
	}
	switch {
	case own.Cluster == 0:
		return 0, io.EOF // no fault: this server may be about to join
	case version == 0:
		return 0, fmt.Errorf("server %d was refused: %s", h.Identity.Self.ID, rest)
	}
	return version, nil
}

// ErrRestartedSince ends a connection: only the latest boot of a server counts, be it a restart or a copy.
var ErrRestartedSince = errors.New("this server has been started again since, from the same data directory or a copy of it")
