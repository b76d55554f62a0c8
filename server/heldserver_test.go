package server

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// heldTimeout is the election timeout of a heldServer.
const heldTimeout = time.Second

// runInVirtualTime runs a test in a bubble.
func runInVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	virtualTime(t)
	synctest.Test(t, test)
}

// An unreadLog collects what is logged from the level Info on.
type unreadLog struct {
	t    *testing.T
	text bytes.Buffer
}

func (l *unreadLog) logger() *slog.Logger { return slog.New(slog.NewTextHandler(&l.text, nil)) }

// expectLogged expects that one line was logged for each text since the last call, and no other.
func (l *unreadLog) expectLogged(when string, texts ...string) {
	l.t.Helper()
	if lines := slices.Collect(strings.Lines(l.text.String())); !slices.EqualFunc(lines, texts, strings.Contains) {
		l.t.Errorf("%s: logged %q, want %q", when, lines, texts)
	}
	l.text.Reset()
}

// A heldServer is a server in virtual time whose main loop stands still, so that a test can take the loop's steps one by
// one, and act as its peers. It has no links, unless the test gives it addresses.
type heldServer struct {
	*mainLoop
	unreadLog
	server  *Server
	device  instantDisk
	release func() // lets the main loop continue
}

// holdServer starts a server on a directory. Functions may change its settings and its disk before.
func holdServer(b *storeBuilder, changes ...func(*Config, *instantDisk)) *heldServer {
	b.t.Helper()
	b.close()
	s := &heldServer{unreadLog: unreadLog{t: b.t}}
	config := &Config{
		Directory: b.path, Listener: &pipeListener{closed: make(chan struct{})}, ElectionTimeout: heldTimeout, JournalBytes: -1,
		Storage: wal.Options{SegmentBytes: builtSegmentBytes}, Logger: s.logger(),
		environment: environment{
			clock: bubbleClock{time.Now()}, disk: s.device.attach,
			dial: func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed },
		},
	}
	for _, change := range changes {
		change(config, &s.device)
	}
	var err error
	s.server, err = New(config, new(letterMachine))
	mustSucceed(b.t, err)
	s.mainLoop = s.server.loop
	synctest.Wait()
	resume := make(chan struct{})
	go s.server.inLoop(context.Background(), func(*mainLoop) { <-resume })
	synctest.Wait()
	s.release = sync.OnceFunc(func() { close(resume) })
	b.t.Cleanup(s.stop)
	s.text.Reset()
	return s
}

func (s *heldServer) stop() {
	s.server.cancel()
	s.release()
	<-s.server.ended
}

// sleep lets time pass. The core notices that with its next input.
func (s *heldServer) sleep(duration time.Duration) {
	time.Sleep(duration)
	s.now = time.Now()
}

// persist makes the log durable, and has the core notice that.
func (s *heldServer) persist() {
	for again := true; again; again = len(s.device.done) > 0 {
		s.device.drain(s.log)
		s.driver.Wake()
		s.log.Flush()
	}
}

// deliver gives the core a message of a peer, by default in the present term.
func (s *heldServer) deliver(from raft.ID, m raft.Message, entries ...raft.Entry) {
	s.t.Helper()
	m.Cluster, m.From, m.To, m.Term = clusterNumber, firstIncarnation(from), firstIncarnation(1), cmp.Or(m.Term, s.driver.Node().Term())
	if refusal := s.driver.Receive(&m, &raft.Payload{Entries: entries}); refusal.Code != raft.OK {
		s.t.Fatalf("%+v is refused: %v", m, refusal.Code)
	}
}

// commitUpTo has server 2, as the leader, commit entries, and applies them.
func (s *heldServer) commitUpTo(index raft.Index) {
	s.t.Helper()
	s.deliver(2, raft.Message{Kind: raft.Heartbeat, Commit: index})
	s.apply()
}

// appendLetter has server 2, as the leader of term 1, add an entry. It is not durable yet.
func (s *heldServer) appendLetter() {
	s.t.Helper()
	last := s.driver.Node().Last()
	s.deliver(2, raft.Message{Kind: raft.Append, Index: last, LogTerm: 1, Last: last + 1, EntryTerm: 1, Bytes: 2},
		raft.Entry{Index: last + 1, Term: 1, Data: letterCommand("+")})
}

// elect makes the server the leader of the next term, with the vote of server 2.
func (s *heldServer) elect() {
	s.t.Helper()
	s.sleep(2 * heldTimeout)
	s.persist()
	s.deliver(2, raft.Message{Kind: raft.PreVoteReply, Term: s.driver.Node().Term() + 1})
	s.persist()
	s.deliver(2, raft.Message{Kind: raft.VoteReply})
	s.persist()
	if role := s.driver.Node().Role(); role != raft.Leader {
		s.t.Fatalf("after its election the server is a %v", role)
	}
}

// cutLog takes a snapshot of the applied entries, and removes them from the log.
func (s *heldServer) cutLog() {
	s.t.Helper()
	var taken raft.Snapshot
	s.log.TakeSnapshot(s.state.applied, snapshotOf(s.state), &taken)
	if refusal := s.driver.Compact(&taken, taken.Index); refusal.Code != raft.OK {
		s.t.Fatalf("the snapshot is refused: %v", refusal.Code)
	}
	s.persist()
}

// idleLinkTo adds a connected link whose frames stay queued.
func (s *heldServer) idleLinkTo(id raft.ID) *peerLink {
	link := newLink(id, s.config, s.transport.handshake, "")
	link.startProtocol(newestProtocol)
	s.transport.byPeer[id] = link
	return link
}

// takeQueuedFrames returns what a link would send now.
func takeQueuedFrames(link *peerLink) net.Buffers {
	frames, _ := link.dequeue(nil, defaultSnapshotRate)
	return frames
}
