package clusterview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// impairmentTexts say what servers of any release report as impairments. ID, PEER and TIME stand for the details.
var impairmentTexts = map[string]string{
	protocol.HungDisk:    "The disk of server ID hangs: an operation has not ended for TIME.",
	protocol.FullDisk:    "The disk of server ID is full.",
	protocol.SlowDisk:    "The disk of server ID is slow: a sync takes TIME.",
	protocol.SlowLink:    "The link from server ID to server PEER is slow: a round trip takes TIME.",
	protocol.NarrowLink:  "The link from server ID to server PEER carries all that it can.",
	protocol.SlowMachine: "The state machine of server ID is slow: it was busy for TIME at a stretch.",
	protocol.Overload:    "Server ID is overloaded, and refuses some writes.",
}

func remedyFor(kind string) (f Finding) {
	if known := problems.Named(kind); known != nil {
		f.Advice = known.Remedy
	}
	if kind == protocol.SlowDisk {
		f.Advice, f.Command = f.Advice+" To measure it:", "driftless check disk DIRECTORY"
	}
	return f
}

// AdviceFor returns what to do about a kind of impairment, also after it has passed.
func AdviceFor(kind string) string { return remedyFor(kind).Line() }

func checkImpairments(c *Status) (found []Finding) {
	for _, kind := range protocol.Impairments {
		for i := range c.Servers {
			s := &c.Servers[i]
			for _, one := range s.Answer.GetImpairments() {
				if one.GetKind() != kind {
					continue
				}
				f, takes := remedyFor(kind), time.Duration(one.GetTakesMs())*time.Millisecond
				details := strings.NewReplacer("ID", fmt.Sprint(s.ID), "PEER", fmt.Sprint(one.GetPeer()), "TIME", takes.String())
				f.Level, f.Servers, f.Text = Degraded, []uint32{s.ID}, details.Replace(impairmentTexts[kind])
				found = append(found, f)
			}
		}
	}
	return found
}

// isStalled reports whether the leader, or the member itself, says that it acknowledges no writes.
func isStalled(m *api.Member, answer *api.StatusResponse) bool {
	return m.GetStalled() || slices.ContainsFunc(answer.GetMembers(), func(own *api.Member) bool {
		return own.GetStalled() && apistatus.IsFrom(answer, own)
	})
}

func hasSlowDisk(answer *api.StatusResponse) bool {
	return slices.ContainsFunc(answer.GetImpairments(), func(one *api.Impairment) bool { return one.GetKind() == protocol.SlowDisk })
}

// checkWritable finds a majority that answers, and still can't acknowledge a write.
func checkWritable(c *Status) []Finding {
	stalled := c.idsOf(func(s *Server) bool { return s.State == Stalled && s.Part != "learner" })
	if quorum := c.Quorum(); len(stalled) == 0 || quorum.Spare() >= 0 || quorum.Spare()+len(stalled) < 0 {
		return nil
	}
	return []Finding{{
		Level: Failing, Servers: stalled,
		Text: "No majority can store writes. " + formatServers(stalled) +
			plural(len(stalled), " acknowledges none.", " acknowledge none."),
		Advice: "Nothing acknowledged is lost. Writes continue once a majority has working disks with space.",
	}}
}
