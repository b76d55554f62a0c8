package server

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/history"
	"github.com/driftless-raft/driftless/wire"
)

// A recordedConn is a connection on which a peer has said everything already.
type recordedConn struct {
	net.Conn
	said  io.Reader
	reply bytes.Buffer
}

func (c *recordedConn) Read(into []byte) (int, error) { return c.said.Read(into) }
func (c *recordedConn) Write(b []byte) (int, error)   { return c.reply.Write(b) }
func (*recordedConn) SetDeadline(time.Time) error     { return nil }

// A betweenFrames is called when the server has handled all frames before it.
type betweenFrames func()

func (do betweenFrames) Read([]byte) (int, error) {
	do()
	return 0, io.EOF
}

// serveRecorded serves a connection with frames and betweenFrames, and returns the reply and why the connection has ended.
func (s *steppedServer) serveRecorded(failing string, parts ...any) (*bytes.Buffer, error) {
	var readers []io.Reader
	for _, part := range parts {
		if frame, is := part.([]byte); is {
			part = bytes.NewReader(frame)
		}
		readers = append(readers, part.(io.Reader))
	}
	c := &recordedConn{said: io.MultiReader(readers...)}
	return &c.reply, s.acceptor.receiveFromPeer(newFaultyConn(c, failing))
}

func infoFrame(bootID, count uint64, index raft.Index) []byte {
	return (&peerInfo{version: "v2", Report: oldcopy.Report{Generation: oldcopy.Generation{BootID: bootID, Count: count}, Index: index}}).encode()
}

func heartbeatFrame(from raft.ID) []byte {
	frame := make([]byte, 100)
	return frame[:wire.Encode(&raft.Message{Kind: raft.Heartbeat, From: firstIncarnation(from), Round: 4}, &raft.Payload{}, frame)]
}

// takeEvents describes the events that wait for the main loop.
func (s *steppedServer) takeEvents() (described []string) {
	for _, e := range s.server.events.drain(nil, 0) {
		switch {
		case e.handshake != nil:
			described = append(described, fmt.Sprintf("handshake of %d %s", e.handshake.identity.Self.ID, e.handshake.info.version))
		case e.traced != nil:
			described = append(described, fmt.Sprint("traced ", e.traced.index))
		case e.digest != nil:
			described = append(described, fmt.Sprint("digest ", e.digest.Index, " of ", e.digest.From.ID))
		case e.message != nil:
			described = append(described, fmt.Sprint("round ", e.message.frame.Message.Round, " of ", e.message.sender.identity.Self.ID))
		}
	}
	return described
}

func TestTheFramesOfAPeerReachTheMainLoopInOrder(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		h, traced := peerHandshake(firstIncarnation(2)), make([]byte, tracedFrameBytes)
		(&tracedCommand{index: 3}).encode(traced)
		_, err := s.serveRecorded("", h.encode(nil), infoFrame(5, 1, 6), traced, infoFrame(5, 2, 8), heartbeatFrame(2), (&divergence.IndexDigest{Index: 5}).Encode(nil))
		s.equal("the end", err, io.EOF)
		s.equal("events", s.takeEvents(), "[handshake of 2 v2 traced 3 round 4 of 2 digest 5 of 2]")

		h.newest, s.acceptor.cloneDetector.process = oldestProtocol, 11
		s.acceptor.cloneDetector.set(2, 22)
		said, err := s.serveRecorded("", h.encode(nil), heartbeatFrame(2))
		s.equal("the end in protocol 1", err, io.EOF)
		s.equal("events in protocol 1", s.takeEvents(), "[handshake of 2  round 4 of 2]")
		reply, err := readHandshakeReply(said, 1)
		s.equal("the reply", []any{reply, err}, []any{handshakeReply{
			1, s.config.timeouts(), oldcopy.PeerRecord{Generation: oldcopy.Generation{BootID: 5, Count: 2}, Index: 8}, 11, 22,
		}, nil})
	})
}

func TestAPeersGenerationIsStoredAtOnceAndItsIndexWhenItLeaves(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		stored := func(count uint64, index raft.Index) betweenFrames {
			return func() {
				s.sleep(0)
				want := oldcopy.PeerRecord{Generation: oldcopy.Generation{BootID: 5, Count: count}, Index: index}
				s.equal("stored", history.Read(s.directory).RecordOf(firstIncarnation(2)), want)
			}
		}
		_, err := s.serveRecorded("", peerHandshake(firstIncarnation(2)).encode(nil),
			infoFrame(5, 1, 6), stored(1, 6), infoFrame(5, 2, 7), stored(2, 7), infoFrame(5, 2, 8), stored(2, 7))
		s.equal("the end", err, io.EOF)
		stored(2, 8)()
	})
}

func TestAConnectionEndsAtTheFirstThingThatIsWrongWithIt(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		hello, info, beat := peerHandshake(firstIncarnation(2)).encode(nil), infoFrame(5, 1, 0), heartbeatFrame(2)
		restarted := func(bootID, count uint64) betweenFrames {
			return func() {
				s.history.PeerReported(firstIncarnation(2), oldcopy.Report{Generation: oldcopy.Generation{BootID: bootID, Count: count}})
			}
		}
		restartedSince := "server 2: " + errRestartedSince.Error()
		for i, test := range []struct {
			failing string
			parts   []any
			events  int
			want    string
		}{
			{"SetDeadline 1", []any{hello, info}, 0, "injected"},
			{"Write 1", []any{hello, info}, 0, "injected"},
			{"SetDeadline 2", []any{hello, info}, 0, "injected"},
			{"", []any{make([]byte, handshakeBytes)}, 0, errNoHandshake.Error()},
			{"", []any{hello, info[:10]}, 0, "unexpected EOF"},
			{"", []any{hello, beat}, 0, "the first frame begins with 0xd7, and peer info with 0x44"},
			{"", []any{hello, info, beat[:10]}, 1, "unexpected EOF"},
			{"", []any{hello, info, []byte("D\x01\x06\x00\x00\x09")}, 1, "peer info ends within a version of 9 bytes"},
			{"", []any{hello, info, []byte("X\x01\x05\x00\x00")}, 1, "server 2 has sent an invalid message: " + new(wire.Frame).Decode([]byte("X\x01\x05\x00\x00")).String()},
			{"", []any{hello, info, heartbeatFrame(3)}, 1, "server 2 has sent a message in the name of server 3"},
			{"", []any{hello, info, restarted(6, 2), beat}, 1, restartedSince},
			{"", []any{hello, info}, 0, restartedSince},
			{"", []any{hello, infoFrame(6, 2, 0), restarted(7, 3), infoFrame(6, 2, 1)}, 1, restartedSince},
		} {
			_, err := s.serveRecorded(test.failing, test.parts...)
			s.equal(fmt.Sprint("case ", i), []any{err, len(s.takeEvents())}, []any{test.want, test.events})
		}
	})
}

func TestARefusedPeerAndTheServerBothLearnTheReason(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		refused := func(h *handshake, reason, end string) {
			t.Helper()
			said, err := s.serveRecorded("", h.encode(nil), infoFrame(5, 1, 0))
			s.equal("the end", err, strings.Replace(end, "REASON", reason, 1))
			_, err = readHandshakeReply(said, 1)
			s.equal("the reply, and events", []any{err, s.takeEvents()}, "[refused: "+reason+" []]")
		}
		foreign, newer := peerHandshake(firstIncarnation(2)), peerHandshake(firstIncarnation(2))
		foreign.identity.Cluster, newer.oldest, newer.newest = 255, 8, 9
		refused(foreign, "this server belongs to cluster 0000000000000007, not to 00000000000000ff", "server 2 was refused: REASON")
		refused(newer, fmt.Sprintf("this server speaks the protocols 1 to %d, not 8 to 9", newestProtocol), "server 2 was refused: REASON")
		s.acceptor.identity.Store(nil)
		refused(foreign, "this server belongs to no cluster yet: found one or join one", "EOF")
		s.equal("dialled by", s.acceptor.refusedPeers.recent(time.Now()), "[client-2]")
	})
}

func TestAFrameIsReadOnlyIfItsLengthIsWithinTheLimits(t *testing.T) {
	const longest = 5000
	var in inboundMessage
	for _, length := range []int{4, 5, longest, 6, longest + 1} {
		frame := append([]byte{'X', 1, byte(length), byte(length >> 8), 0}, bytes.Repeat([]byte{7}, longest)...)
		err := in.read(bufio.NewReader(bytes.NewReader(frame)), longest)
		if length < 5 || length > longest {
			if fmt.Sprint(err) != fmt.Sprintf("a frame of %d bytes, where the longest has 5000", length) {
				t.Errorf("%d bytes: %v", length, err)
			}
		} else if err != nil || !bytes.Equal(in.bytes, frame[:length]) {
			t.Errorf("%d bytes: got %d, or others (%v)", length, len(in.bytes), err)
		}
	}
}

// A failingListener fails a number of times before it accepts pipes.
type failingListener struct {
	*pipeListener
	failures int
}

func (f *failingListener) Accept() (net.Conn, error) {
	if f.failures > 0 {
		f.failures--
		return nil, errInjected
	}
	return f.pipeListener.Accept()
}

// acceptPipes has the server accept connections, and returns a function that opens one.
func (s *steppedServer) acceptPipes(failures int) func() (net.Conn, *faultyConn) {
	pipes := &pipeListener{ends: make(chan net.Conn, 1), closed: make(chan struct{})}
	s.server.listener = &failingListener{pipes, failures}
	s.t.Cleanup(func() { _ = pipes.Close() })
	go func() {
		s.acceptor.accept(s.background.context, s.server.listener)
		s.note("the end of accept")
	}()
	return func() (net.Conn, *faultyConn) {
		near, far := net.Pipe()
		s.t.Cleanup(func() { _ = near.Close() })
		accepted := newFaultyConn(far, "")
		pipes.ends <- accepted
		s.sleep(0)
		return near, accepted
	}
}

func TestAListenerIsTriedAgainUntilItIsClosed(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.take("")
		_, accepted := s.acceptPipes(2)()
		s.sleep(100 * time.Millisecond)
		s.equal("served", accepted.count("SetDeadline"), 1)
		_ = s.server.listener.Close()
		s.expect("", `0s WARN msg="no connection can be taken" from="" error=injected`, "100ms the end of accept")
	})
}

func TestConnectionsAreClosedAndOnlyTheirFaultsAreLogged(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.take("")
		dial := s.acceptPipes(0)
		_, silent := dial()
		leaving, left := dial()
		idle, kept := dial()
		_ = leaving.Close()
		go io.Copy(io.Discard, idle)
		_, _ = idle.Write(append(peerHandshake(firstIncarnation(2)).encode(nil), infoFrame(5, 1, 0)...))
		s.sleep(time.Minute)
		s.expect("", `4s WARN msg="a connection was ended" from="" error="read pipe: i/o timeout"`)
		s.equal("calls of Close", []int{silent.count("Close"), left.count("Close"), kept.count("Close")}, "[1 1 0]")
		s.server.cancel()
		s.expect("")
		closed := kept.count("Close") > 0
		_ = idle.Close()
		s.equal("closed with the server", closed, true)
	})
}

func TestAServerWithTLSAnswersAPeerWithACertificate(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.config.TLS = selfSignedTLS(s.t)
		s.config.TLS.ServerName = "peer"
		near, _ := s.acceptPipes(0)()
		defer near.Close()
		secured := tls.Client(near, s.config.TLS)
		s.equal("TLS", secured.HandshakeContext(context.Background()), nil)
		_, _ = secured.Write(peerHandshake(firstIncarnation(2)).encode(nil))
		_, err := readHandshakeReply(secured, 1)
		s.equal("the reply", err, nil)
	})
}

func TestAServerWithoutAClusterListsTheLatestRefusedPeersForAWhile(t *testing.T) {
	withTimeline(t, func(l *timeline) {
		var d refusedPeers
		for i := range raft.MaxMembers + 1 {
			d.add(fmt.Sprint(i))
		}
		l.sleep(1)
		d.add("3")
		l.equal("dialers", d.recent(time.Now()), "[1 2 4 5 6 7 8 9 10 11 12 13 14 15 16 3]")
		l.sleep(protocol.DialledByWindow - 1)
		l.equal("later", d.recent(time.Now()), "[3]")
	})
}

func TestRefusedPeersAreAddedAndListedConcurrently(t *testing.T) {
	var d refusedPeers
	var all sync.WaitGroup
	all.Go(func() { d.add("a") })
	all.Go(func() { d.add("b") })
	all.Go(func() { d.recent(time.Now()) })
	if all.Wait(); len(d.latest) != 2 {
		t.Errorf("the dialers are %v", d.latest)
	}
}
