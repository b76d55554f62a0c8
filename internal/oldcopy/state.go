package oldcopy

import "github.com/driftless-raft/driftless/raft"

// A State is what a [Guard] keeps in the store, beside the log. The zero value is that of a new store.
type State struct {
	History   History
	Found     map[uint64]LogEnd // what each boot has found in the log, by its number, where that is known
	Committed raft.Index        // the last committed entry that was ever durable here
	Refused   bool              // a peer has revealed that this store is an old copy
	Peers     []Peer
}

// A LogEnd is a store's current term and the index of its last entry.
type LogEnd struct {
	Term raft.Term
	Last raft.Index
}

// A Peer is a member, and what is remembered of its store.
type Peer struct {
	Member raft.Member
	PeerRecord
}

// LostEnd reports whether a log that ends at last lacks entries that were once committed in it. This check needs no
// peer.
func (s *State) LostEnd(last raft.Index) bool { return s.Committed > last }

// clone returns a copy that shares no memory, with the latest boots only.
func (s *State) clone(maxBoots int) State {
	c, boots := *s, s.History.Boots
	c.History.Boots = append(make([]Boot, 0, maxBoots), boots[max(0, len(boots)-maxBoots):]...)
	c.Peers = append([]Peer(nil), s.Peers...)
	c.Found = map[uint64]LogEnd{}
	for _, boot := range c.History.Boots {
		if end, known := s.Found[boot.Number]; known {
			c.Found[boot.Number] = end
		}
	}
	return c
}

// A Log is what a [Guard] needs to know about its server's log.
type Log struct {
	LogEnd
	Commit, Durable raft.Index
}

// LogOf returns the present state of a node's log.
func LogOf(n *raft.Node) Log {
	return Log{LogEnd: LogEnd{Term: n.Term(), Last: n.Last()}, Commit: n.Commit(), Durable: n.Durable()}
}

// durableCommit returns the last committed entry that is durable.
func (l Log) durableCommit() raft.Index { return min(l.Commit, l.Durable) }

// A logVersion changes whenever the log deserves a new generation.
type logVersion struct {
	LogEnd
	// committed says that the last entry is committed and durable. The saved state must then cover that entry, even if
	// nothing more is written.
	committed bool
}

func (l Log) version() logVersion { return logVersion{l.LogEnd, l.durableCommit() == l.Last} }
