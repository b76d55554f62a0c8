package server

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/leaks"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A storeCluster is three servers with a key-value store each, with real sockets and disks.
type storeCluster struct {
	*testing.T
	folder  string
	peers   map[raft.ID]string
	servers map[raft.ID]*Server
}

func startStores(t *testing.T) *storeCluster {
	t.Helper()
	leaks.Check(t)
	s := &storeCluster{T: t, folder: t.TempDir(), peers: map[raft.ID]string{}, servers: map[raft.ID]*Server{}}
	listeners, initial := map[raft.ID]net.Listener{}, &raft.Configuration{Voters: 0b111}
	for id := raft.ID(1); id <= 3; id++ {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners[id], s.peers[id] = listener, listener.Addr().String()
		initial.Members[id-1] = raft.Member{ID: id, Incarnation: 1}
	}
	for id, listener := range listeners {
		s.start(id, listener)
	}
	for id, server := range s.servers {
		if err := server.Bootstrap(t.Context(), &raft.Identity{Cluster: clusterNumber, Self: initial.Members[id-1]}, initial); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		for _, server := range s.servers {
			_ = server.Close(t.Context()) // the context has ended: none hands over
		}
	})
	return s
}

func (s *storeCluster) directory(id raft.ID) string { return filepath.Join(s.folder, fmt.Sprint(id)) }

// start starts a server, at its address unless a listener is given.
func (s *storeCluster) start(id raft.ID, listener net.Listener) {
	s.Helper()
	server, err := New(&Config{
		Directory: s.directory(id), Address: s.peers[id], Listener: listener, Peers: s.peers,
		ElectionTimeout: time.Second, Logger: slog.New(slog.NewTextHandler(s.Output(), nil)).With("server", id),
	}, kv.New(1))
	if err != nil {
		s.Fatal(err)
	}
	s.servers[id] = server
}

// put writes a key.
func (s *storeCluster) put(key, value string) {
	s.Helper()
	command, err := kv.Put(key, []byte(value))
	for end := time.Now().Add(time.Minute); err == nil && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		for _, server := range s.servers {
			if _, refused := server.Propose(s.Context(), command); refused == nil {
				return
			}
		}
	}
	s.Fatalf("%s was not written (%v)", key, err)
}

// rewriteSnapshot replaces a value in the snapshot by another one of the same length, and corrects the checksums of the
// nested frames.
func rewriteSnapshot(before, after string, frames ...string) func(*mainLoop) error {
	return func(m *mainLoop) error {
		snapshot, taken := m.stored.Snapshot, raft.Snapshot{}
		image := bytes.Replace(m.log.Chunk(0, uint32(snapshot.Size)), []byte(before), []byte(after), 1)
		for i, frame := range frames {
			end := len(image) - 4*(len(frames)-i)
			begin := bytes.Index(image, []byte(frame))
			binary.LittleEndian.PutUint32(image[end:], statemachine.Checksum(0, image[begin:end]))
		}
		m.log.TakeSnapshot(snapshot.Index, image, &taken)
		snapshot.Digest = taken.Digest
		m.log.Write(&raft.Write{Number: m.stored.Written + 1, Kind: raft.WriteSnapshot, Snapshot: &snapshot})
		return nil
	}
}

func TestAServerWithAnotherValueInItsSnapshotStops(t *testing.T) {
	s := startStores(t)
	s.put("key", "right")
	time.Sleep(time.Second)
	if err := s.servers[2].Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	for status := (Status{}); status.Snapshot == 0 || status.First <= status.Snapshot; time.Sleep(time.Millisecond) { // else the entries are applied again
		status, _ = s.servers[2].Status(t.Context())
	}
	if err := errors.Join(s.servers[2].Close(t.Context()), tamper(s.directory(2), rewriteSnapshot("right", "wrong", "kvst", "rost"))); err != nil {
		t.Fatal(err)
	}
	s.start(2, nil)
	select {
	case <-s.servers[2].ended:
	case <-time.After(time.Minute):
		t.Fatal("the server still runs")
	}
	if err := s.servers[2].Wait(); !errors.Is(err, ErrDiverged) {
		t.Error(err)
	}
	s.put("another", "value")
}
