package clusterview

import (
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
)

// tooOld returns the members whose release is too old for this one. A member that can't be asked counts if a peer has
// refused it for that reason.
func (c *Status) tooOld() []uint32 {
	return c.idsOf(func(s *Server) bool {
		if s.Answer != nil {
			return protocol.IsTooOld(s.Answer)
		}
		return slices.ContainsFunc(c.Servers, func(peer Server) bool {
			return slices.ContainsFunc(peer.Answer.GetProblems(), func(p *api.Problem) bool {
				return p.GetKind() == problems.OldPeer.Name && p.GetPeer() == s.ID
			})
		})
	})
}

// checkReleases gives all advice for the broken links between old and new servers, whose ports and certificates are
// not to blame.
func checkReleases(c *Status) []Finding {
	ids := c.tooOld()
	if len(ids) == 0 {
		return nil
	}
	return []Finding{{
		Kind: problems.OldPeer.Name, Level: Degraded, Servers: ids,
		Text: formatServers(ids) + wording.Agree(len(ids), " runs", " run") + " a release that is too old for this one.",
		Advice: "Upgrade " + strings.ToLower(formatServers(ids)) + " to release " + protocol.PreviousRelease +
			" first, which works with both.",
	}}
}
