package clusterview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// impairmentFindings say what servers report about themselves. ID, PEER and TIME stand for the details.
var impairmentFindings = map[string]Finding{
	protocol.HungDisk: {
		Text:   "The disk of server ID hangs: an operation has not ended for TIME.",
		Advice: "Look at the volume and the kernel's log. Restart no other server meanwhile.",
	},
	protocol.FullDisk: {
		Text:   "The disk of server ID is full.",
		Advice: "Free space or enlarge the volume, but delete nothing in the data directory. The server then continues.",
	},
	protocol.SlowDisk: {
		Text:    "The disk of server ID is slow: a sync takes TIME.",
		Advice:  "Look for throttling, and for other programs that use it. To measure it:",
		Command: "driftless check disk DIRECTORY",
	},
	protocol.SlowLink: {
		Text:   "The link from server ID to server PEER is slow: a round trip takes TIME.",
		Advice: "If the servers are that far apart, raise 'election-timeout' to four round trips.",
	},
	protocol.NarrowLink: {
		Text:   "The link from server ID to server PEER carries all that it can.",
		Advice: "That is normal while a server catches up. Otherwise write less, or give it more bandwidth.",
	},
	protocol.SlowMachine: {
		Text:   "The state machine of server ID is slow: it was busy for TIME at a stretch.",
		Advice: "Commands and reads wait for it. That is normal while it catches up. Otherwise profile the program.",
	},
	protocol.Overload: {
		Text:   "Server ID is overloaded, and refuses some writes.",
		Advice: "Clients send more than the cluster can take: write less, or mend what is slow.",
	},
}

// AdviceFor returns what to do about a kind of impairment, also after it has passed.
func AdviceFor(kind string) string {
	return strings.TrimSpace(impairmentFindings[kind].Advice + " " + impairmentFindings[kind].Command)
}

func checkImpairments(c *Status) (found []Finding) {
	for _, kind := range protocol.Impairments {
		for i := range c.Servers {
			s := &c.Servers[i]
			for _, one := range s.Answer.GetImpairments() {
				if one.GetKind() != kind {
					continue
				}
				f, takes := impairmentFindings[kind], time.Duration(one.GetTakesMs())*time.Millisecond
				details := strings.NewReplacer("ID", fmt.Sprint(s.ID), "PEER", fmt.Sprint(one.GetPeer()), "TIME", takes.String())
				f.Level, f.Servers, f.Text = Degraded, []uint32{s.ID}, details.Replace(f.Text)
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
