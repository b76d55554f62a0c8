package server

import (
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// mustSucceed ends a test if a step of its set-up has failed.
func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func firstIncarnation(id raft.ID) raft.Member { return raft.Member{ID: id, Incarnation: 1} }

var sampledTrace = Trace{ID: [16]byte{9}, Parent: [8]byte{2}}

var identityOfServer1 = raft.Identity{Cluster: clusterNumber, Self: firstIncarnation(1)}

// membersOf has a letter for each server from 1 on: v for a voter, l for a learner, - for no member.
func membersOf(roles string) *raft.Configuration {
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
		c.Members[slot] = firstIncarnation(raft.ID(slot + 1))
	}
	return c
}

// peerHandshake returns the handshake of a member whose addresses are peer-N and client-N.
func peerHandshake(member raft.Member) *peers.Handshake {
	return &peers.Handshake{
		Oldest: peers.OldestProtocol, Newest: peers.NewestProtocol, Identity: raft.Identity{Cluster: clusterNumber, Self: member}, NewestClusterVersion: protocol.NewestFeatureLevel,
		Addresses: peers.Addresses{Peer: fmt.Sprint("peer-", member.ID), Client: fmt.Sprint("client-", member.ID)}, Info: peers.Info{MachineVersion: 1},
	}
}

// encodedCommand returns a program's command as the log holds it.
func encodedCommand(text string) []byte { return append([]byte{applier.ProgramCommand}, text...) }

func commandEntry(text string) raft.Entry { return raft.Entry{Data: encodedCommand(text)} }

// commandsOf returns commands of a length.
func commandsOf(count, bytes int) [][]byte {
	return slices.Repeat([][]byte{slices.Repeat([]byte{applier.ProgramCommand}, bytes)}, count)
}

func addressEntry(id raft.ID, address string) raft.Entry {
	return raft.Entry{Data: applier.EncodeAddress(id, peers.Addresses{Peer: address})}
}

// appendAfter numbers entries of a term, and returns the message that adds them after another entry.
func appendAfter(last raft.Entry, term raft.Term, commit raft.Index, entries []raft.Entry) (raft.Message, raft.Payload) {
	m := raft.Message{Kind: raft.Append, Term: term, Index: last.Index, LogTerm: last.Term, EntryTerm: term, Commit: commit}
	m.Last = last.Index + raft.Index(len(entries))
	for i := range entries {
		entries[i].Index, entries[i].Term = last.Index+1+raft.Index(i), term
		m.Bytes += uint32(len(entries[i].Data))
		m.Configured = entries[i].Configuration != nil
	}
	return m, raft.Payload{Entries: entries}
}

// leadersSnapshot returns the bytes of a state, and their description as a snapshot of three voters.
func leadersSnapshot(state *applier.State, index raft.Index, term raft.Term) ([]byte, *raft.Snapshot) {
	image, hash := fixtures.SnapshotOf(state), fnv.New64a()
	hash.Write(image)
	return image, &raft.Snapshot{Index: index, Term: term, Digest: hash.Sum64(), Size: uint64(len(image)), Configuration: *membersOf("vvv")}
}

// An exactClock shows virtual time, has no jitter, and counts how often it is read. A server that never sleeps
// would stop virtual time.
type exactClock struct {
	*environment.VirtualClock
	reads atomic.Int64
}

func newExactClock() *exactClock { return &exactClock{VirtualClock: environment.NewVirtualClock()} }

func (*exactClock) Jitter(raft.Duration) raft.Duration { return 0 }

func (c *exactClock) Now() raft.Instant {
	if c.reads.Add(1) > 100_000 {
		panic("the server does not sleep")
	}
	return c.VirtualClock.Now()
}

// localFileSystem keeps what is logged independent of where temporary files are.
func localFileSystem(string) string { return "" }
