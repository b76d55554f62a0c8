package server

import (
	"context"
	"fmt"
	"hash/fnv"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/raft"
	simdisk "github.com/driftless-raft/driftless/sim/disk"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
	"github.com/driftless-raft/driftless/wire"
)

// A steppedServer is server 1 of three voters, in virtual time. The test does the steps of its main loop, and plays its
// peers. Its log is in memory, and its links never get a connection, so they keep what they are sent.
type steppedServer struct {
	*timeline
	*mainLoop
	server   *Server
	settings Config
	files    *steppedDisk
	machine  *bytesMachine
	senders  map[raft.ID]*handshake // the latest of each peer
	stop     func()
}

// A steppedDisk is a simulated disk whose operations wait for the test.
type steppedDisk struct {
	*simdisk.Disk
	free      uint64 // 0: not known
	readDelay time.Duration
}

func (*steppedDisk) Done() <-chan osfile.Completion { return nil }
func (*steppedDisk) Stop()                          {}
func (*steppedDisk) Draw(uint64) uint64             { return 0 }
func (d *steppedDisk) Free() (uint64, bool)         { return d.free, d.free > 0 }

func (d *steppedDisk) ReadAt(file wal.File, into []byte, offset uint64) (int, error) {
	time.Sleep(d.readDelay)
	return d.Disk.ReadAt(file, into, offset)
}

// A bytesMachine has bytes as its state, which no command changes.
type bytesMachine struct{ state []byte }

func (*bytesMachine) Apply(raft.Index, []byte) []byte { return nil }
func (*bytesMachine) Query([]byte) []byte             { return nil }
func (b *bytesMachine) SnapshotBytes() int            { return len(b.state) }
func (b *bytesMachine) Save(into []byte) int          { return copy(into, b.state) }

func (b *bytesMachine) Load(from []byte) statemachine.Damage {
	b.state = slices.Clone(from)
	return statemachine.Intact
}

func firstIncarnation(id raft.ID) raft.Member { return raft.Member{ID: id, Incarnation: 1} }

// votersOf returns a configuration of first incarnations.
func votersOf(ids ...raft.ID) *raft.Configuration {
	c := &raft.Configuration{Voters: 1<<len(ids) - 1}
	for slot, id := range ids {
		c.Members[slot] = firstIncarnation(id)
	}
	return c
}

// withSteppedServer runs a test with a new follower. Unless the settings differ, its log has room for 256 entries and 64 KiB.
func withSteppedServer(t *testing.T, settings Config, do func(*steppedServer)) {
	t.Helper()
	withTimeline(t, func(l *timeline) {
		s := &steppedServer{timeline: l, settings: settings, files: new(steppedDisk), stop: func() {}}
		s.files.Disk = simdisk.New(simdisk.Options{}, s.files)
		s.settings.Directory, s.settings.Logger, s.settings.JournalBytes = l.t.TempDir(), l.logger(), -1
		s.settings.Advertise, s.settings.ClientAddress, s.settings.Version = "peer1", "client1", "v1"
		if settings.Storage == (wal.Options{}) {
			s.settings.Storage = wal.Options{Entries: 256, Bytes: 64 << 10, SegmentBytes: 256 << 10, BlockBytes: 512}
		}
		s.settings.environment.clock = bubbleClock{time.Now()}
		defer func() { s.stop() }()
		s.reopen()
		s.driver.Bootstrap(s.log, &raft.Identity{Cluster: clusterNumber, Self: firstIncarnation(1)}, votersOf(1, 2, 3))
		s.completeWrites()
		s.same("the start", s.start(true), nil)
		do(s)
	})
}

// reopen replaces the server by one that has opened the log.
func (s *steppedServer) reopen() {
	s.stop()
	ctx, cancel := context.WithCancel(context.Background())
	server := &Server{config: s.settings, events: newEventQueue(), cancel: cancel}
	server.config.environment.dial = func(_ context.Context, address string) (net.Conn, error) {
		s.note("dial %s", address)
		<-ctx.Done()
		return nil, ctx.Err()
	}
	s.same("the settings", server.config.setDefaultsAndCheck(), nil)
	directory, err := osfile.Open(s.settings.Directory)
	s.same("opening the directory", err, nil)
	s.stop = func() {
		cancel()
		server.tasks.Wait()
		_ = directory.Close()
	}
	s.machine, s.senders = &bytesMachine{[]byte("state")}, map[raft.ID]*handshake{}
	m := &mainLoop{
		config: &server.config, directory: directory, disk: s.files, state: newReplicatedState(s.machine), warnings: &server.warnings,
		sent: lastSentMessages{snapshots: map[raft.Member]raft.Index{}}, lastContact: map[raft.ID]time.Time{},
		background: backgroundTasks{ctx, &server.tasks, server.events},
	}
	m.proposals.counters = &m.counters
	m.initialMembers.open(directory, m.config)
	m.addresses = newAddressBook(m.config, m.state, &m.initialMembers)
	m.transport = transport{byPeer: map[raft.ID]*peerLink{}, checkPeerRecord: server.checkPeerRecord, reportProcess: m.cloneDetector.set}
	m.log, _, err = wal.Open(s.settings.Storage, s.files, s.files)
	s.same("opening the log", err, nil)
	s.server, s.mainLoop, server.loop = server, m, m
}

// restart starts the server again. It then waits for its peers.
func (s *steppedServer) restart() {
	s.reopen()
	s.same("the restart", s.start(false), nil)
}

// completeWrites has the disk do all that it was asked for.
func (s *steppedServer) completeWrites() {
	for s.log.Flush(); len(s.files.Waiting()) > 0; s.log.Flush() {
		s.log.Complete(s.files.Perform(s.files.Waiting()[0].Number))
		if s.running {
			s.driver.Wake()
		}
	}
}

// peerHandshake returns the handshake of a member whose addresses are peerN and clientN.
func peerHandshake(member raft.Member) *handshake {
	return &handshake{
		oldest: oldestProtocol, newest: newestProtocol, identity: raft.Identity{Cluster: clusterNumber, Self: member}, newestClusterVersion: newestClusterVersion,
		addresses: addresses{fmt.Sprint("peer", member.ID), fmt.Sprint("client", member.ID)},
	}
}

// greet has a peer connect.
func (s *steppedServer) greet(h *handshake) *handshake {
	h.directory = s.history.peer(h.identity.Self)
	s.addresses.number(h)
	s.addHandshake(h)
	s.senders[h.identity.Self.ID] = h
	return h
}

// sender returns the latest handshake of a peer, which connects if it has not.
func (s *steppedServer) sender(id raft.ID) *handshake {
	if s.senders[id] == nil {
		s.greet(peerHandshake(firstIncarnation(id)))
	}
	return s.senders[id]
}

// deliver gives the server a message, by default of its own term, but neither writes nor applies anything.
func (s *steppedServer) deliver(from *handshake, m raft.Message, payload raft.Payload) {
	m.Cluster, m.From, m.To = clusterNumber, from.identity.Self, firstIncarnation(1)
	if m.Term == 0 {
		m.Term = max(1, s.driver.Node().Term())
	}
	s.now = time.Now()
	s.receive(&inboundMessage{frame: wire.Frame{Message: m, Payload: payload}, sender: from})
}

// hear delivers a message of a peer, and writes and applies what follows.
func (s *steppedServer) hear(id raft.ID, m raft.Message, payload raft.Payload) {
	s.deliver(s.sender(id), m, payload)
	s.completeWrites()
	s.apply()
}

// appendOf returns the message that adds entries of a term to the server's log.
func (s *steppedServer) appendOf(term raft.Term, commit raft.Index, entries ...raft.Entry) (raft.Message, raft.Payload) {
	last := s.driver.Node().Last()
	m := raft.Message{Kind: raft.Append, Term: term, Index: last, Last: last + raft.Index(len(entries)), EntryTerm: term, Commit: commit}
	m.LogTerm, _, _, _ = s.log.Header(last)
	for i := range entries {
		entries[i].Index, entries[i].Term = last+1+raft.Index(i), term
		m.Bytes += uint32(len(entries[i].Data))
		m.Configured = entries[i].Configuration != nil
	}
	return m, raft.Payload{Entries: entries}
}

// replicate has server 2 lead in the present term, and send commands.
func (s *steppedServer) replicate(commit raft.Index, commands ...[]byte) {
	for batch := range slices.Chunk(commands, raft.MaxBatch) {
		entries := make([]raft.Entry, len(batch))
		for i := range batch {
			entries[i].Data = batch[i]
		}
		m, payload := s.appendOf(max(1, s.driver.Node().Term()), commit, entries...)
		s.hear(2, m, payload)
	}
}

// commandsOf returns commands of a length.
func commandsOf(count, bytes int) [][]byte {
	return slices.Repeat([][]byte{slices.Repeat([]byte{programCommand}, bytes)}, count)
}

// lead has server 2 transfer leadership to the server, whose first entry is not committed yet.
func (s *steppedServer) lead() {
	s.hear(2, raft.Message{Kind: raft.TimeoutNow}, raft.Payload{})
	s.hear(2, raft.Message{Kind: raft.VoteReply}, raft.Payload{})
	s.same("the role", s.driver.Node().Role(), raft.Leader)
}

// commitAll has server 2 acknowledge the leader's whole log.
func (s *steppedServer) commitAll() {
	s.hear(2, raft.Message{Kind: raft.AppendReply, Index: s.driver.Node().Last()}, raft.Payload{})
}

// takeFrames returns what the server has sent a peer since the last call.
func (s *steppedServer) takeFrames(id raft.ID) net.Buffers {
	frames, _ := s.transport.byPeer[id].dequeue(nil, 1<<62)
	return frames
}

// finishSnapshot does all steps of the snapshot that is being taken, as far as they need no time.
func (s *steppedServer) finishSnapshot() {
	for step := 0; s.snapshot.active && step < 20; step++ {
		synctest.Wait()
		s.advanceSnapshot()
		s.completeWrites()
	}
}

// leadersSnapshot returns a function by which server 2 sends a part of its snapshot, and the snapshot's length.
func (s *steppedServer) leadersSnapshot(index raft.Index) (send func(from, to int), length int) {
	state := snapshotOf(newReplicatedState(&bytesMachine{[]byte("the leader's")}))
	hash := fnv.New64a()
	hash.Write(state)
	whole := &raft.Snapshot{Index: index, Term: 1, Digest: hash.Sum64(), Size: uint64(len(state)), Configuration: *votersOf(1, 2, 3)}
	return func(from, to int) {
		m := raft.Message{Kind: raft.SnapshotChunk, Index: index, LogTerm: 1, Offset: uint64(from), Bytes: uint32(to - from)}
		s.hear(2, m, raft.Payload{Snapshot: whole, Chunk: state[from:to]})
	}, len(state)
}
