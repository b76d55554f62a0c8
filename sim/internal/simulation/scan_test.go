package simulation

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// A lyingStore misreports its contents. The reference logs of the other checks are unaffected.
type lyingStore struct {
	raft.Storage
	stored func(*raft.Stored)
	entry  func(*raft.Entry)
	room   func(*raft.Room)
	chunk  func([]byte)
}

func (s *lyingStore) Stored(into *raft.Stored) {
	s.Storage.Stored(into)
	if s.stored != nil {
		s.stored(into)
	}
}

func (s *lyingStore) Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	count := s.Storage.Entries(first, last, maxBytes, into)
	for i := range into[:count] {
		if s.entry != nil {
			s.entry(&into[i])
		}
	}
	return count
}

func (s *lyingStore) Room() raft.Room {
	room := s.Storage.Room()
	if s.room != nil {
		s.room(&room)
	}
	return room
}

func (s *lyingStore) Chunk(offset uint64, length uint32) []byte {
	chunk := slices.Clone(s.Storage.Chunk(offset, length))
	if s.chunk != nil {
		s.chunk(chunk)
	}
	return chunk
}

// installLiar wraps a server's store in a lyingStore.
func installLiar(s *cluster.Server, l lyingStore) {
	l.Storage = s.Disk.Storage
	s.Disk.Storage = &l
}

// misstatements lists false store contents, each with the invariant by which a scan must detect it.
var misstatements = []struct {
	name, rule string
	corrupt    func(sim *Simulation, leader, follower *cluster.Server)
}{
	{"another body of an entry", "scan-log-matching", func(_ *Simulation, _, follower *cluster.Server) {
		installLiar(follower, lyingStore{entry: func(e *raft.Entry) {
			if e.Index == 5 {
				e.Data = slices.Clone(e.Data)
				e.Data[0]++
			}
		}})
	}},
	{"another kind of entry", "scan-log-matching", func(_ *Simulation, _, follower *cluster.Server) {
		installLiar(follower, lyingStore{entry: func(e *raft.Entry) {
			if e.Index == 5 {
				e.Kind = raft.NoOp
				e.Data = nil
			}
		}})
	}},
	{"a term that falls", "scan-terms", func(_ *Simulation, _, follower *cluster.Server) {
		installLiar(follower, lyingStore{entry: func(e *raft.Entry) {
			if e.Index == 5 {
				e.Term--
			}
		}})
	}},
	{"a term that the server has not reached", "scan-terms", func(_ *Simulation, _, follower *cluster.Server) {
		installLiar(follower, lyingStore{entry: func(e *raft.Entry) { e.Term++ }})
	}},
	{"a vote that is forgotten", "scan-node", func(_ *Simulation, leader, _ *cluster.Server) {
		installLiar(leader, lyingStore{stored: func(s *raft.Stored) { s.HardState.Vote = raft.Member{} }})
	}},
	{"a log that is shorter than the node believes", "scan-node", func(_ *Simulation, _, follower *cluster.Server) {
		installLiar(follower, lyingStore{stored: func(s *raft.Stored) { s.Last-- }})
	}},
	{
		"a state beyond what is committed",
		"scan-node",
		func(_ *Simulation, _, follower *cluster.Server) { follower.Machine.Index++ },
	},
	{"a committed entry on one disk only", "scan-committed-quorum", func(sim *Simulation, leader, _ *cluster.Server) {
		for _, s := range sim.Servers[:sim.Count] {
			if s != leader {
				s.Up = false
				installLiar(s, lyingStore{stored: func(s *raft.Stored) { s.Last = 1 }})
			}
		}
	}},
	{"a leader without a committed entry", "scan-leader-completeness", func(_ *Simulation, leader, _ *cluster.Server) {
		// The leader is not the first server, so the scan takes the committed entry from a follower.
		installLiar(leader, lyingStore{entry: func(e *raft.Entry) { e.Term-- }})
	}},
	{"a state that does not follow from the log", "scan-state-machine", func(_ *Simulation, _, follower *cluster.Server) {
		var command [register.CommandBytes]byte
		follower.Machine.Registers.Apply(0, command[:register.PutWrite(command[:], 3, 1<<40)])
	}},
	{"a snapshot that is damaged", "scan-snapshot", func(_ *Simulation, _, follower *cluster.Server) {
		follower.TakeSnapshot()
		installLiar(follower, lyingStore{chunk: func(b []byte) { b[len(b)/2]++ }})
	}},
	{"a snapshot of another state", "scan-state-machine", func(_ *Simulation, _, follower *cluster.Server) {
		follower.TakeSnapshot()
		// Byte 8 is part of the hash of all applied entries.
		installLiar(follower, lyingStore{chunk: func(b []byte) { b[8]++ }})
	}},
	{"two snapshots of one index", "scan-snapshot", func(_ *Simulation, leader, follower *cluster.Server) {
		leader.TakeSnapshot()
		follower.TakeSnapshot()
		installLiar(follower, lyingStore{stored: func(s *raft.Stored) { s.Snapshot.Digest++ }})
	}},
	{"a snapshot beyond the log", "scan-snapshot", func(_ *Simulation, _, follower *cluster.Server) {
		installLiar(follower, lyingStore{stored: func(s *raft.Stored) { s.Snapshot.Index = s.Last + 1 }})
	}},
	{"a configuration that is not in the log", "scan-configuration", func(_ *Simulation, _, follower *cluster.Server) {
		installLiar(follower, lyingStore{stored: func(s *raft.Stored) { s.Snapshot.Configuration.Voters &^= 1 }})
	}},
	{"more free space than exists", "scan-room", func(_ *Simulation, _, follower *cluster.Server) {
		installLiar(follower, lyingStore{room: func(r *raft.Room) { r.Entries += 1000 }})
	}},
}

// scanAll scans all stores and rebuilds every state machine.
func scanAll(sim *Simulation) {
	sim.scan.Run(&sim.Cluster)
	for i := range sim.Count {
		sim.scan.Replay(&sim.scan.Logs[i])
	}
}

func TestAScanDetectsFalseStoreContents(t *testing.T) {
	for _, c := range misstatements {
		t.Run(c.name, func(t *testing.T) {
			sim, leader, follower := steady(t)
			sim.Workload.Quiet = true
			sim.pass(2)
			if scanAll(sim); sim.Failure != nil {
				t.Fatalf("a steady cluster is found to break %v", sim.Failure)
			}
			c.corrupt(sim, leader, follower)
			if scanAll(sim); sim.Failure == nil || sim.Failure.Rule != c.rule {
				t.Errorf("want a violation of %s, got %v", c.rule, sim.Failure)
			}
		})
	}
}

func TestScansChangeNothingElseAndFollowOneEventOfAHundred(t *testing.T) {
	scanned := plainSweep()
	left := sweepWith(sharedSeeds, func(o *options.Options) { o.ScanStores = false })
	if scanned.Hash != left.Hash || left.Scans != 0 {
		t.Errorf("hash %016x, without scans %016x and %d of them", scanned.Hash, left.Hash, left.Scans)
	}
	if share := float64(scanned.Events) / float64(scanned.Scans); share < 90 || share > 110 {
		t.Errorf("a scan follows one event of %.0f", share)
	}
}
