package server

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"net"
	"slices"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// soloPeers are the peers of a soloServer. Peer N listens at "peer-N".
type soloPeers struct {
	// What they answer when they are dialled.
	down       map[raft.ID]bool
	timeouts   map[raft.ID]leaseTimeouts // by default the server's own
	remembered oldcopy.PeerRecord

	// What they have got.
	dialled  []string
	messages []raft.Message
	digests  []indexDigest
	reported raft.Index // as durable

	connections map[raft.ID]net.Conn
	members     map[raft.ID]raft.Member // that have dialled last
	term        raft.Term               // of their messages
	last        raft.Entry              // that they have sent
}

func newSoloPeers() soloPeers {
	return soloPeers{
		down: map[raft.ID]bool{}, timeouts: map[raft.ID]leaseTimeouts{},
		connections: map[raft.ID]net.Conn{}, members: map[raft.ID]raft.Member{}, term: 1,
	}
}

func soloMember(id raft.ID) raft.Member { return raft.Member{ID: id, Incarnation: 1} }

var soloIdentity = raft.Identity{Cluster: clusterNumber, Self: soloMember(1)}

// soloConfiguration has a letter for each server from 1 on: v for a voter, l for a learner, - for no member.
func soloConfiguration(roles string) *raft.Configuration {
	c := new(raft.Configuration)
	for slot, role := range roles {
		switch role {
		case 'v':
			c.Voters |= 1 << slot
		case 'l':
			c.Learners |= 1 << slot
		default:
			continue
		}
		c.Members[slot] = soloMember(raft.ID(slot + 1))
	}
	return c
}

// answerDial accepts a connection of the server's, and notes what it sends.
func (s *soloServer) answerDial(_ context.Context, address string) (net.Conn, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.dialled = append(s.dialled, address)
	var id raft.ID
	if _, err := fmt.Sscanf(address, "peer-%d", &id); err != nil || s.down[id] {
		return nil, errRefused
	}
	rest := cmp.Or(s.timeouts[id], leaseTimeouts{soloTimeout, soloHeartbeat}).encode() + encodePeerRecord(&s.remembered)
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		in, message := bufio.NewReader(far), new(inboundMessage)
		if _, err := readHandshake(in); err != nil || writeHandshakeReply(far, id, newestProtocol, rest) != nil {
			return
		}
		for message.read(in, 1<<24) == nil {
			s.noteFrame(message)
		}
	}()
	return near, nil
}

func (s *soloServer) noteFrame(in *inboundMessage) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if d := decodeIndexDigest(in.bytes); d != nil {
		s.digests = append(s.digests, *d)
	} else if info, err := decodePeerInfo(in.bytes); err == nil {
		s.reported = info.index
	} else if in.frame.Decode(in.bytes) == wire.Intact {
		s.messages = append(s.messages, in.frame.Message)
	}
}

// sentTo returns the messages of a kind that a peer has got.
func (s *soloServer) sentTo(id raft.ID, kind raft.MessageKind) []raft.Message {
	return slices.DeleteFunc(slices.Clone(s.messages), func(m raft.Message) bool { return m.To.ID != id || m.Kind != kind })
}

func (s *soloServer) lastTo(id raft.ID, kind raft.MessageKind) raft.Message {
	s.t.Helper()
	all := s.sentTo(id, kind)
	if len(all) == 0 {
		s.t.Fatalf("server %d has got no message of kind %v", id, kind)
	}
	return all[len(all)-1]
}

// connect has a peer dial the server.
func (s *soloServer) connect(id raft.ID) handshakeReply {
	s.t.Helper()
	reply, err := s.connectAs(soloMember(id), fmt.Sprint("peer-", id))
	s.must(err)
	return reply
}

func (s *soloServer) connectAs(member raft.Member, address string) (handshakeReply, error) {
	near, far := net.Pipe()
	s.listener.(*pipeListener).ends <- far
	s.connections[member.ID], s.members[member.ID] = near, member
	h := handshake{
		oldest: oldestProtocol, newest: newestProtocol, identity: raft.Identity{Cluster: clusterNumber, Self: member},
		newestClusterVersion: newestClusterVersion, addresses: addresses{address, fmt.Sprint("client-", member.ID)},
	}
	s.write(member.ID, h.encode(nil))
	reply, err := readHandshakeReply(near, 1)
	if err == nil {
		s.write(member.ID, (&peerInfo{version: fmt.Sprint("version-", member.ID)}).encode())
	}
	return reply, err
}

func (s *soloServer) write(from raft.ID, frame []byte) {
	s.t.Helper()
	_, err := s.connections[from].Write(frame)
	s.must(err)
}

// send has a peer send a message, by default of the peers' term.
func (s *soloServer) send(from raft.ID, m raft.Message) {
	s.t.Helper()
	s.sendWith(from, m, new(raft.Payload))
}

func (s *soloServer) sendWith(from raft.ID, m raft.Message, payload *raft.Payload) {
	s.t.Helper()
	m.Cluster, m.From, m.To, m.Term = clusterNumber, s.members[from], cmp.Or(m.To, soloMember(1)), cmp.Or(m.Term, s.term)
	frame := make([]byte, 2048+m.Bytes)
	s.write(from, frame[:wire.Encode(&m, payload, frame)])
}

// bootstrap makes the server an initial member (see soloConfiguration), and has the others dial it.
func (s *soloServer) bootstrap(roles string) {
	s.t.Helper()
	s.must(s.Bootstrap(s.t.Context(), &soloIdentity, soloConfiguration(roles)))
	for slot := 1; slot < len(roles); slot++ {
		s.connect(raft.ID(slot + 1))
	}
}

// follow makes the server an initial member that follows server 2.
func (s *soloServer) follow(roles string) {
	s.t.Helper()
	s.bootstrap(roles)
	s.heartbeat(0)
}

// heartbeat has server 2 send one.
func (s *soloServer) heartbeat(commit raft.Index) {
	s.t.Helper()
	s.send(2, raft.Message{Kind: raft.Heartbeat, Commit: commit, Stamp: s.clock.bubbleClock.Now()})
}

// soloCommand returns the entry for a program's command.
func soloCommand(command string) raft.Entry {
	return raft.Entry{Data: append([]byte{programCommand}, command...)}
}

// appendEntries has server 2 send entries after those that it has sent before, without committing them.
func (s *soloServer) appendEntries(entries ...raft.Entry) {
	s.t.Helper()
	m := raft.Message{Kind: raft.Append, Index: s.last.Index, LogTerm: s.last.Term, EntryTerm: s.term}
	for i := range entries {
		entries[i].Index, entries[i].Term = s.last.Index+1, s.term
		s.last = entries[i]
		m.Last, m.Configured = s.last.Index, s.last.Configuration != nil
		m.Bytes += uint32(len(s.last.Data))
	}
	s.sendWith(2, m, &raft.Payload{Entries: entries})
}

// commitEntries has server 2 send entries and commit them.
func (s *soloServer) commitEntries(entries ...raft.Entry) {
	s.t.Helper()
	s.appendEntries(entries...)
	s.heartbeat(s.last.Index)
}

// sendSnapshot has server 2 send the snapshot of three voters after the entries, and returns its digest.
func (s *soloServer) sendSnapshot(index raft.Index, entries ...raft.Entry) indexDigest {
	s.t.Helper()
	state, image, hash := newReplicatedState(new(soloMachine)), new(bytes.Buffer), fnv.New64a()
	for i := range entries {
		state.apply(&entries[i])
	}
	length, write := state.freeze()
	s.must(write(image))
	hash.Write(image.Bytes())
	snapshot := &raft.Snapshot{Index: index, Term: s.term, Digest: hash.Sum64(), Size: length, Configuration: *soloConfiguration("vvv")}
	s.last = raft.Entry{Index: index, Term: s.term}
	s.sendWith(2, raft.Message{Kind: raft.SnapshotChunk, Index: index, LogTerm: s.term, Bytes: uint32(length)},
		&raft.Payload{Snapshot: snapshot, Chunk: image.Bytes()})
	return indexDigest{index, state.digest}
}

// elect lets an election timeout pass, and has server 2 vote for the server.
func (s *soloServer) elect() {
	s.t.Helper()
	s.sleep(soloTimeout)
	s.term = s.lastTo(2, raft.PreVote).Term
	s.send(2, raft.Message{Kind: raft.PreVoteReply})
	s.send(2, raft.Message{Kind: raft.VoteReply})
	s.equal("the role", s.view().Role, raft.Leader)
}

// lead makes the server the first leader of a cluster, whose members have all its entries.
func (s *soloServer) lead(roles string) {
	s.t.Helper()
	s.bootstrap(roles)
	s.elect()
	for range 2 { // the no-op, and then the cluster's metadata
		for slot := 1; slot < len(roles); slot++ {
			s.acknowledge(raft.ID(slot + 1))
		}
	}
	s.spans = nil
}

// acknowledge has peers acknowledge the entries that they have got.
func (s *soloServer) acknowledge(ids ...raft.ID) {
	s.t.Helper()
	for _, id := range ids {
		if !s.down[id] {
			m := s.lastTo(id, raft.Append)
			s.send(id, raft.Message{Kind: raft.AppendReply, Index: m.Last, Round: m.Round})
		}
	}
}

// echo has peers answer the last heartbeat. full: their logs are.
func (s *soloServer) echo(full bool, ids ...raft.ID) {
	s.t.Helper()
	for _, id := range ids {
		m := s.lastTo(id, raft.Heartbeat)
		s.send(id, raft.Message{Kind: raft.HeartbeatReply, Round: m.Round, Stamp: m.Stamp, Full: full})
	}
}

// leadFor lets time pass, in which peers answer heartbeats.
func (s *soloServer) leadFor(duration time.Duration, ids ...raft.ID) {
	s.t.Helper()
	for ; duration > 0; duration -= soloHeartbeat {
		s.sleep(min(duration, soloHeartbeat))
		s.echo(false, ids...)
	}
}

// depose has server 2 lead in the next term.
func (s *soloServer) depose() {
	s.t.Helper()
	s.term++
	s.heartbeat(0)
}

// confirmRead has server 2 answer the server's last request for a read index.
func (s *soloServer) confirmRead(index raft.Index) {
	s.t.Helper()
	s.send(2, raft.Message{Kind: raft.ReadIndexReply, Round: s.lastTo(2, raft.ReadIndex).Round, Index: index})
}

// disconnect ends the connection that a peer has dialled.
func (s *soloServer) disconnect(id raft.ID) {
	s.connections[id].Close()
	synctest.Wait()
}
