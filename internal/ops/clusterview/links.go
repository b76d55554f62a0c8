package clusterview

import (
	"fmt"
	"math/bits"
	"net/netip"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

// lacksLink reports whether a server says that it has no link to another.
func (s *Server) lacksLink(to uint32) bool {
	return slices.ContainsFunc(s.Answer.GetProblems(), func(p *api.Problem) bool {
		return p.GetKind() == problems.NoLink.Name && p.GetPeer() == to
	})
}

// SpareVoters returns how many more voters, chosen arbitrarily, may fail without stopping writes. It does not count on
// links that are known to be broken.
func (c *Status) SpareVoters() int {
	return c.spareVotersIf(func(a, b *Server) bool { return !a.lacksLink(b.ID) && !b.lacksLink(a.ID) })
}

// seenSpareVoters is like SpareVoters, but counts only on the links that one of their ends has confirmed. The leader's
// links always count as known.
func (c *Status) seenSpareVoters() int {
	return c.spareVotersIf(func(a, b *Server) bool {
		isSeen := a.Answer != nil || b.Answer != nil || a.ID == c.Leader || b.ID == c.Leader
		return isSeen && !a.lacksLink(b.ID) && !b.lacksLink(a.ID)
	})
}

// spareVotersIf returns how many more voters may fail such that a majority remains in which every server is linked to
// every other. With fewer links, the only server that reaches a majority may have a log that is too short for it to be
// elected (§3.6.1).
func (c *Status) spareVotersIf(areLinked func(a, b *Server) bool) int {
	quorum := c.Quorum()
	var present []*Server
	for i := range c.Servers {
		if s := &c.Servers[i]; s.Part != "learner" && !slices.Contains(quorum.Missing, s.ID) && len(present) < raft.MaxMembers {
			present = append(present, s)
		}
	}
	links := make([]uint, len(present))
	for i, a := range present {
		for j, b := range present {
			if i != j && areLinked(a, b) {
				links[i] |= 1 << j
			}
		}
	}
	all, majority, spare := uint(1)<<len(present)-1, quorum.Voters/2+1, quorum.Spare()
	for failed := uint(1); failed <= all; failed++ {
		if count := bits.OnesCount(failed); count <= spare && !hasClique(links, all&^failed, majority) {
			spare = count - 1
		}
	}
	return spare
}

// hasClique reports whether the candidates include size servers that all have links to each other. The candidates and
// each server's links are bit sets.
func hasClique(links []uint, candidates uint, size int) bool {
	for ; size > 0 && bits.OnesCount(candidates) >= size; candidates &= candidates - 1 {
		if first := bits.TrailingZeros(candidates); hasClique(links, candidates&links[first], size-1) {
			return true
		}
	}
	return size <= 0
}

// withAdvice returns a listed problem. If it is a missing link to a peer that has moved, it gets better advice than the
// server itself can give.
func (c *Status) withAdvice(s *Server, p *api.Problem) *api.Problem {
	at := slices.IndexFunc(c.Servers, func(peer Server) bool { return peer.ID == p.GetPeer() && peer.Answer != nil })
	if p.GetKind() != problems.NoLink.Name || at < 0 {
		return p
	}
	peer := &c.Servers[at]
	if peer.Answer.GetAddress() == addressKnownTo(s, peer.ID) {
		return p
	}
	advised := proto.CloneOf(p)
	advised.Remedy = fmt.Sprintf("Server %d has moved. Restart server %d with --peers %d=%s as a flag.",
		peer.ID, s.ID, peer.ID, peer.Answer.GetAddress())
	if isLoopback(peer.Answer.GetAddress()) && !isLoopback(s.Answer.GetAddress()) {
		advised.Remedy = fmt.Sprintf("Server %d listens for peers at %s, which other machines can't reach. "+
			"Set its peer-address, and restart it.", peer.ID, peer.Answer.GetAddress())
	}
	return advised
}

func isLoopback(address string) bool {
	parsed, err := netip.ParseAddrPort(address)
	return err == nil && parsed.Addr().IsLoopback()
}

func addressKnownTo(s *Server, peer uint32) string {
	for _, m := range s.Answer.GetMembers() {
		if m.GetId() == peer {
			return m.GetAddress()
		}
	}
	return ""
}
