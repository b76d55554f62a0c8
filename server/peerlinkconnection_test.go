package server

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
)

var errInjected = errors.New("injected")

// A faultyConn counts calls, and lets one fail.
type faultyConn struct {
	net.Conn
	failing string // such as "Write 2", for the second one

	mutex sync.Mutex
	calls map[string]int
}

func newFaultyConn(c net.Conn, failing string) *faultyConn {
	return &faultyConn{Conn: c, failing: failing, calls: map[string]int{}}
}

// call counts a call. After a thousand all fail, so that a loop without end ends.
func (c *faultyConn) call(name string, do func() error) error {
	c.mutex.Lock()
	c.calls[name]++
	number := c.calls[name]
	c.mutex.Unlock()
	if c.failing == fmt.Sprint(name, " ", number) || number > 1000 {
		return errInjected
	}
	return do()
}

func (c *faultyConn) count(name string) int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.calls[name]
}

func (c *faultyConn) Close() error { return c.call("Close", c.Conn.Close) }

func (c *faultyConn) Write(b []byte) (n int, err error) {
	err = c.call("Write", func() error {
		n, err = c.Conn.Write(b)
		return err
	})
	return n, err
}

func (c *faultyConn) SetDeadline(at time.Time) error {
	return c.call("SetDeadline", func() error { return c.Conn.SetDeadline(at) })
}

func (c *faultyConn) SetReadDeadline(at time.Time) error {
	return c.call("SetReadDeadline", func() error { return c.Conn.SetReadDeadline(at) })
}

func (c *faultyConn) SetWriteDeadline(at time.Time) error {
	return c.call("SetWriteDeadline", func() error { return c.Conn.SetWriteDeadline(at) })
}

// A countingContext counts the contexts that depend on it.
type countingContext struct {
	context.Context
	dependents atomic.Int32
}

func (*countingContext) Value(any) any { return nil } // so that package context calls AfterFunc

func (c *countingContext) AfterFunc(do func()) func() bool {
	c.dependents.Add(1)
	stop := context.AfterFunc(c.Context, do)
	return func() bool {
		c.dependents.Add(-1)
		return stop()
	}
}

// A scriptedLink is a running link to server 2 at address a, whose other end the test plays. Its election timeout is 640 ms.
type scriptedLink struct {
	*timeline
	*peerLink
	peers   map[string]func(net.Conn) // by address; others refuse connections
	failing string                    // for near
	near    *faultyConn               // the link's end of the last connection
	far     net.Conn
	dialled context.Context // of the last dial
	process atomic.Uint64   // that was reported last
	context *countingContext
	cancel  context.CancelFunc
}

func withScriptedLink(t *testing.T, do func(*scriptedLink)) {
	t.Helper()
	withTimeline(t, func(l *timeline) {
		ctx, cancel := context.WithCancel(context.Background())
		p := &scriptedLink{timeline: l, peers: map[string]func(net.Conn){}, context: &countingContext{Context: ctx}, cancel: cancel}
		config := &Config{ElectionTimeout: 640 * time.Millisecond, SnapshotRate: 1 << 20, Logger: l.logger()}
		config.host.dial = func(attempt context.Context, address string) (net.Conn, error) {
			l.note("dial %s", address)
			play := p.peers[address]
			if p.dialled = attempt; play == nil {
				return nil, errRefused
			}
			near, far := net.Pipe()
			p.near, p.far = newFaultyConn(near, p.failing), far
			l.t.Cleanup(func() { _ = far.Close() })
			go play(far)
			return p.near, nil
		}
		p.peerLink = newLink(2, config, peerHandshake(firstIncarnation(1)), "a")
		p.checkPeerRecord = func(context.Context, raft.ID, *handshakeReply) (peerInfo, error) {
			return peerInfo{Report: oldcopy.Report{Index: 7}}, nil
		}
		p.reportProcess = func(_ raft.ID, process uint64) { p.process.Store(process) }
		defer cancel()
		go p.run(p.context)
		l.sleep(0)
		do(p)
	})
}

// answerHandshake answers as process 9 of server 2.
func answerHandshake(far net.Conn, protocol uint16) {
	if _, err := readHandshake(far); err == nil {
		_ = writeHandshakeReply(far, 2, protocol, leaseTimeouts{3, 1}.encode()+strings.Repeat("\x00", peerRecordBytes)+encodeProcesses(9, 0))
	}
}

// receiver returns a peer that notes the frames that it gets.
func (p *scriptedLink) receiver(protocol uint16) func(net.Conn) {
	return func(far net.Conn) {
		answerHandshake(far, protocol)
		var frame inboundMessage
		for in := bufio.NewReader(far); frame.read(in, 1<<20) == nil; {
			p.note("got %s", describeFrame(frame.bytes))
		}
	}
}

func linkedAt(at, address string) string {
	return at + " INFO msg=linked peer=2 address=" + address + ` reason=""`
}

func noLinkAt(at, address, reason string) string {
	return at + ` WARN msg="no link" peer=2 address=` + address + " reason=" + reason
}

func TestAMemberThatIsDownIsDialledLessOftenAndReportedOnce(t *testing.T) {
	withScriptedLink(t, func(p *scriptedLink) {
		p.setMember(false)
		p.expect("")
		p.setMember(true)
		p.sleep(time.Second)
		p.setMember(true)
		p.sleep(19 * time.Second)
		p.expect("", "0s dial a", "110ms dial a", "330ms dial a", "770ms dial a", "1.65s dial a", noLinkAt("1.65s", "a", `"connection refused"`),
			"3.41s dial a", "6.93s dial a", "12.57s dial a", "18.21s dial a")
		p.equal("contexts that are left", p.context.dependents.Load(), 0)
		p.setMember(false)
		p.sleep(time.Minute)
		p.expect("", "23.85s dial a") // its timer was running
	})
}

func TestALeaderDialsWhileAnEmptyServerWaitsForItAndBeforeItIsForgotten(t *testing.T) {
	for name, c := range map[string]struct {
		timeout time.Duration
		silent  bool // the host is gone, and dials time out
	}{"silent": {500 * time.Millisecond, true}, "silent and short": {50 * time.Millisecond, true}, "refused": {12 * time.Second, false}} {
		runInVirtualTime(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			l, last, longest := idleLink(), time.Now(), time.Duration(0)
			l.config.Logger, l.config.ElectionTimeout = slog.New(slog.DiscardHandler), c.timeout
			l.config.host.dial = func(ctx context.Context, _ string) (net.Conn, error) {
				if longest, last = max(longest, time.Since(last)), time.Now(); c.silent {
					<-ctx.Done()
				}
				l.signal() // a heartbeat
				return nil, errRefused
			}
			l.signal()
			if l.run(ctx); longest == 0 || longest >= min(l.config.longestDialGap(), protocol.DialledByWindow) {
				t.Errorf("%s: dials are up to %v apart", name, longest)
			}
		})
	}
}

func TestALinkIsDialledAgainSoonOnlyIfItsConnectionHasLasted(t *testing.T) {
	withScriptedLink(t, func(p *scriptedLink) {
		p.peers["a"] = p.receiver(oldestProtocol)
		p.setMember(true)
		for _, step := range []struct{ lastedMs, waitMs int }{{0, 110}, {639, 220}, {640, 110}} {
			p.sleep(time.Duration(step.lastedMs) * time.Millisecond)
			p.equal("the process", p.process.Load(), 9)
			_ = p.far.Close()
			p.sleep(0)
			p.equal("the process, and calls of Close", []any{p.process.Load(), p.near.count("Close") > 0}, "[0 true]")
			p.sleep(time.Duration(step.waitMs) * time.Millisecond)
		}
		p.cancel()
		p.expect("", "0s dial a", linkedAt("0s", "a"), noLinkAt("0s", "a", "EOF"), "110ms dial a", linkedAt("110ms", "a"), noLinkAt("749ms", "a", "EOF"),
			"969ms dial a", linkedAt("969ms", "a"), noLinkAt("1.609s", "a", "EOF"), "1.719s dial a", linkedAt("1.719s", "a"))
		p.equal("closed at the end", p.near.count("Close") > 0, true)
	})
}

func TestALinkTriesItsOtherAddressUntilThePeerNamesOne(t *testing.T) {
	withScriptedLink(t, func(p *scriptedLink) {
		dials := func(fallback string, want ...string) {
			t.Helper()
			p.fallbackAddress, p.timeline.begun = fallback, time.Now()
			p.signal()
			p.sleep(time.Second)
			p.expect("dial", want...)
		}
		dials("", "0s dial a")
		dials("a", "0s dial a")
		dials("b", "0s dial a", "0s dial b")
		p.peers["b"] = p.receiver(oldestProtocol)
		dials(p.fallbackAddress, "0s dial a", "0s dial b")
		_ = p.far.Close()
		p.sleep(time.Second)
		dials(p.fallbackAddress, "0s dial b")
		p.setAddress("b")
		p.sleep(time.Second)
		p.equal("calls of Close", p.near.count("Close"), 0)
		p.setAddress("c")
		p.sleep(0)
		dials(p.fallbackAddress, "0s dial c")
	})
}

func TestAConnectionBeginsWithWhatThePeersProtocolHas(t *testing.T) {
	for protocol, want := range map[uint16][]string{
		oldestProtocol:   {"0s got heartbeat 1"},
		peerInfoProtocol: {"0s got info 7", "0s got heartbeat 1", "1m0s got info 8", "1m0s got digest 5", "1m1s got info 7", "1m1s got digest 5"},
	} {
		withScriptedLink(t, func(p *scriptedLink) {
			p.peers["a"] = p.receiver(protocol)
			queueHeartbeat(p.peerLink, 1)
			p.sleep(time.Minute)
			p.equal("the peer's timeouts", p.timeouts.Load(), &leaseTimeouts{3, 1})
			p.equal("the context of the dial", p.dialled.Err(), context.Canceled)
			p.sendPeerInfo(&peerInfo{Report: oldcopy.Report{Index: 8}})
			p.sleep(0)
			p.equal("frames that wait", len(p.frames), 0)
			p.sendDigest(divergence.IndexDigest{Index: 5})
			p.sleep(0)
			_ = p.far.Close()
			p.sleep(time.Second)
			p.signal()
			p.expect("got", want...)
			p.equal("bytes that wait, and lost messages", fmt.Sprint(p.queueMetrics()), "0 0")
		})
	}
}

func TestChunksKeepToTheirRateAndDelayNoOtherFrame(t *testing.T) {
	withScriptedLink(t, func(p *scriptedLink) {
		measured := idleLink()
		queueChunk(measured, 1, 1000)
		p.config.SnapshotRate, _ = measured.queueMetrics() // a chunk a second
		p.peers["a"] = p.receiver(oldestProtocol)
		queueChunk(p.peerLink, 1, 1000)
		p.sleep(100 * time.Millisecond)
		queueChunk(p.peerLink, 2, 1000)
		queueHeartbeat(p.peerLink, 3)
		p.sleep(time.Minute)
		p.expect("got", "0s got chunk 1", "100ms got heartbeat 3", "1s got chunk 2")
		_, pause := measured.dequeue(nil, 2*p.config.SnapshotRate)
		p.equal("the pause at twice the rate", pause, "500ms")
	})
}

func TestWhatIsQueuedDuringAWriteFollowsIt(t *testing.T) {
	withScriptedLink(t, func(p *scriptedLink) {
		p.peers["a"] = func(far net.Conn) { answerHandshake(far, oldestProtocol) }
		queueHeartbeat(p.peerLink, 1)
		p.sleep(0)
		p.sendTraced(&tracedCommand{index: 2})
		go io.Copy(io.Discard, p.far)
		p.sleep(0)
		p.equal("bytes that wait, and lost messages", fmt.Sprint(p.queueMetrics()), "0 0")
	})
}

func TestALinkEndsWithTheReasonWhenItsConnectionFails(t *testing.T) {
	stopped := func(far net.Conn) { answerHandshake(far, oldestProtocol) }
	talking := func(far net.Conn) {
		stopped(far)
		_, _ = far.Write([]byte{1})
	}
	for _, test := range []struct {
		peer                func(net.Conn)
		send                bool
		failing, at, reason string
	}{
		{stopped, true, "", "2.56s", "write pipe: i/o timeout"},
		{stopped, true, "SetWriteDeadline 1", "0s", "injected"},
		{stopped, false, "SetReadDeadline 1", "0s", "injected"},
		{talking, false, "", "0s", errNotAPeer.Error()},
	} {
		withScriptedLink(t, func(p *scriptedLink) {
			if p.peers["a"], p.failing = test.peer, test.failing; test.send {
				queueHeartbeat(p.peerLink, 1)
			} else {
				p.signal()
			}
			p.sleep(time.Minute)
			if got := p.take("no link"); len(got) != 1 || !strings.HasPrefix(got[0], test.at) || !strings.Contains(got[0], test.reason) {
				p.t.Errorf("got %q, want %s after %s", got, test.reason, test.at)
			}
			p.equal("closed", p.near.count("Close") > 0, true)
		})
	}
}

func TestAFailedHandshakeClosesItsConnection(t *testing.T) {
	silent := func(far net.Conn) { _, _ = io.Copy(io.Discard, far) }
	answering := func(far net.Conn) { answerHandshake(far, newestProtocol); silent(far) }
	noTLS := func(far net.Conn) {
		_, _ = far.Read(make([]byte, 1<<16))
		_, _ = far.Write([]byte("no TLS"))
		silent(far)
	}
	for want, prepare := range map[string]func(*scriptedLink){
		"0s SetDeadline 1 injected": func(p *scriptedLink) { p.failing = "SetDeadline 1" },
		"0s Write 1 injected":       func(p *scriptedLink) { p.failing = "Write 1" },
		"0s Write 2 injected":       func(p *scriptedLink) { p.failing = "Write 2" },
		"0s  " + errAlreadyRunning.Error(): func(p *scriptedLink) {
			p.checkPeerRecord = func(context.Context, raft.ID, *handshakeReply) (peerInfo, error) {
				return peerInfo{}, errAlreadyRunning
			}
		},
		"2.56s  the peer has not answered the handshake: read pipe: i/o timeout": func(p *scriptedLink) { p.peers["a"] = silent },
		"1s  the peer has not answered the handshake: io: read/write on closed pipe": func(p *scriptedLink) {
			p.peers["a"] = silent
			time.AfterFunc(time.Second, p.cancel)
		},
		"1s  context deadline exceeded": func(p *scriptedLink) {
			p.peers["a"], p.config.TLS, p.config.ElectionTimeout = silent, &tls.Config{ServerName: "a"}, time.Millisecond
		},
		"0s  tls: first record does not look like a TLS handshake": func(p *scriptedLink) {
			p.peers["a"], p.config.TLS = noTLS, &tls.Config{ServerName: "a"}
		},
	} {
		withScriptedLink(t, func(p *scriptedLink) {
			p.peers["a"] = answering
			prepare(p)
			_, err := p.connect(p.context)
			p.equal("the result", fmt.Sprint(time.Since(p.begun), " ", p.failing, " ", err), want)
			p.equal("closed", p.near.count("Close") > 0, true)
		})
	}
}

// selfSignedTLS returns the settings of servers that share a certificate for the name "peer".
func selfSignedTLS(t *testing.T) *tls.Config {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"peer"}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
	raw, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := x509.ParseCertificate(raw)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(certificate)
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{raw}, PrivateKey: key}}, RootCAs: roots, ClientCAs: roots,
		ClientAuth: tls.RequireAndVerifyClientCert, SessionTicketsDisabled: true, // a pipe has no buffer for them
	}
}

func TestASecuredLinkVerifiesTheHostAndJoinsFramesInOneRecord(t *testing.T) {
	for address, serverName := range map[string]string{"peer:7300": "", "other:7300": "peer"} {
		withScriptedLink(t, func(p *scriptedLink) {
			settings := selfSignedTLS(p.t)
			p.config.TLS, settings.ServerName, p.address = settings, serverName, address
			p.peers[address] = func(far net.Conn) { p.receiver(oldestProtocol)(tls.Server(far, settings)) }
			p.signal()
			p.sleep(0)
			p.expect("link", linkedAt("0s", address))
			before := p.near.count("Write")
			p.sendTraced(&tracedCommand{index: 1})
			queueHeartbeat(p.peerLink, 2)
			p.expect("", "0s got traced 1", "0s got heartbeat 2")
			p.equal("writes", p.near.count("Write")-before, 1)
		})
	}
}

// The race detector judges this.
func TestAnAddressMayChangeWhileALinkDials(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	l, dials := idleLink(), 0
	l.config.Logger = slog.New(slog.DiscardHandler) // without an election timeout it does not pause
	l.config.host.dial = func(context.Context, string) (net.Conn, error) {
		if dials++; dials == 50 {
			cancel()
		}
		return nil, errRefused
	}
	var both sync.WaitGroup
	both.Go(func() { l.run(ctx) })
	for i := 0; ctx.Err() == nil && i < 100_000; i++ {
		l.signal()
		l.setAddress(fmt.Sprint(i))
		runtime.Gosched()
	}
	cancel()
	l.setAddress("last")
	if both.Wait(); l.currentAddress() != "last" {
		t.Errorf("the address is %q", l.currentAddress())
	}
}
