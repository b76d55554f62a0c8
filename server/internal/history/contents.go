package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
)

// Contents are the decoded contents of a directory's history file.
type Contents struct {
	// State is the guard's state: the directory's boots and generation, and the records of its peers.
	oldcopy.State
	// Identity is that of the server that wrote the file. A server with another identity ignores the file.
	Identity raft.Identity
	// Refusal says why a peer has refused the directory as an old copy, or is empty.
	Refusal string
	// Disputed is an index at which the server's data differed from a peer's, or 0 once a quorum has confirmed the
	// server's data. It has nothing to do with old copies, but this file can be written even on a full disk.
	Disputed raft.Index
	// LeaseTimeout is for how long a leader's lease may still count on the server after the server has stopped, or 0.
	LeaseTimeout time.Duration
	// LogLimit is the limit under which the log has grown, or zero if that is not known. It shows that a later boot has a
	// lower limit.
	LogLimit LogSize
}

// A LogSize is a number of entries, and the total size of their data.
type LogSize struct {
	Entries uint64 `json:"entries"`
	Bytes   uint64 `json:"bytes"`
}

// Exceeds reports whether a size has more entries or more bytes than another.
func (s LogSize) Exceeds(other LogSize) bool {
	return s.Entries > other.Entries || s.Bytes > other.Bytes
}

// Read returns as much of a directory's history as can be read, and empty contents if there is no history. It reports
// no error, because [Keeper.Start] logs a warning about an unreadable file.
func Read(directory *datadir.Directory) *Contents {
	contents, _ := (&slotFile{directory: directory}).load()
	return &contents
}

// CommittedAtPeers returns the highest index that is known to be committed and stored on a peer, or 0.
func (c *Contents) CommittedAtPeers() (last raft.Index) {
	for _, peer := range c.Peers {
		last = max(last, peer.Index)
	}
	return last
}

// storedHistory is the JSON format of [Contents] in the file.
type storedHistory struct {
	Cluster     uint64       `json:"cluster"`
	ID          raft.ID      `json:"id"`
	Incarnation uint32       `json:"incarnation"`
	Count       uint64       `json:"count"`
	Boots       []storedBoot `json:"runs"` // The file calls a boot a run.
	Committed   raft.Index   `json:"committed,omitempty"`
	Disputed    raft.Index   `json:"disputed,omitempty"`
	Refused     string       `json:"refused,omitempty"`
	Peers       []storedPeer `json:"peers,omitempty"`

	LeaseTimeout time.Duration `json:"lease_ns,omitempty"` // A history before 0.10.0 lacks this field.
	LogLimit     LogSize       `json:"log_limit,omitzero"` // A history before 0.14.0 lacks this field.
}

type storedBoot struct {
	Number uint64    `json:"number"`
	From   uint64    `json:"from"`
	Found  storedEnd `json:"found,omitzero"`
}

// A storedEnd is the term, and the index after the last entry, that a boot found in the log. The zero value means that
// they are not known.
type storedEnd struct {
	Term raft.Term  `json:"term"`
	Next raft.Index `json:"next"`
}

type storedPeer struct {
	ID          raft.ID    `json:"id"`
	Incarnation uint32     `json:"incarnation"`
	BootID      uint64     `json:"run,omitempty"`
	Count       uint64     `json:"count,omitempty"`
	Term        raft.Term  `json:"term,omitempty"`
	Index       raft.Index `json:"index,omitempty"`
}

func (s *storedHistory) contents() Contents {
	c := Contents{
		State: oldcopy.State{
			History: oldcopy.History{Count: s.Count}, Found: map[uint64]oldcopy.LogEnd{},
			Committed: s.Committed, Refused: s.Refused != "",
		},
		Identity: raft.Identity{Cluster: s.Cluster, Self: raft.Member{ID: s.ID, Incarnation: s.Incarnation}},
		Refusal:  s.Refused,
		Disputed: s.Disputed, LeaseTimeout: s.LeaseTimeout, LogLimit: s.LogLimit,
	}
	for _, boot := range s.Boots {
		c.History.Boots = append(c.History.Boots, oldcopy.Boot{Number: boot.Number, From: boot.From})
		if boot.Found.Next != 0 {
			c.Found[boot.Number] = oldcopy.LogEnd{Term: boot.Found.Term, Last: boot.Found.Next - 1}
		}
	}
	for _, p := range s.Peers {
		generation := oldcopy.Generation{BootID: p.BootID, Count: p.Count}
		c.Peers = append(c.Peers, oldcopy.Peer{
			Member:     raft.Member{ID: p.ID, Incarnation: p.Incarnation},
			PeerRecord: oldcopy.PeerRecord{Generation: generation, Term: p.Term, Index: p.Index},
		})
	}
	return c
}

func (c *Contents) stored() *storedHistory {
	s := &storedHistory{
		Cluster: c.Identity.Cluster, ID: c.Identity.Self.ID, Incarnation: c.Identity.Self.Incarnation,
		Count: c.History.Count, Committed: c.Committed, Disputed: c.Disputed, Refused: c.Refusal,
		LeaseTimeout: c.LeaseTimeout, LogLimit: c.LogLimit,
	}
	for _, boot := range c.History.Boots {
		one := storedBoot{Number: boot.Number, From: boot.From}
		if end, known := c.Found[boot.Number]; known {
			one.Found = storedEnd{Term: end.Term, Next: end.Last + 1}
		}
		s.Boots = append(s.Boots, one)
	}
	for _, p := range c.Peers {
		s.Peers = append(s.Peers, storedPeer{
			ID: p.Member.ID, Incarnation: p.Member.Incarnation,
			BootID: p.Generation.BootID, Count: p.Generation.Count, Term: p.Term, Index: p.Index,
		})
	}
	slices.SortFunc(s.Peers, func(a, b storedPeer) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	return s
}
