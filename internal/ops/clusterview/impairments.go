package clusterview

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
)

// impairmentTexts describe the impairments that servers report. Each has a sentence about one server,
// and a sentence about several servers. ID, PEER and TIME are placeholders for the details.
var impairmentTexts = map[string]struct{ one, many string }{
	protocol.HungDisk: {
		"The disk of ID hangs: an operation has not ended for TIME.",
		"The disks of ID hang: an operation has not ended for up to TIME.",
	},
	protocol.FullDisk: {"The disk of ID is full.", "The disks of ID are full."},
	protocol.SlowDisk: {"The disk of ID is slow: a sync takes TIME.", "The disks of ID are slow: a sync takes up to TIME."},
	protocol.SlowLink: {
		"The link from ID to server PEER is slow: a round trip takes TIME.",
		"The links from ID to server PEER are slow: a round trip takes up to TIME.",
	},
	protocol.NarrowLink: {
		"The link from ID to server PEER is saturated.", "The links from ID to server PEER are saturated.",
	},
	protocol.SlowMachine: {
		"The state machine of ID is slow: it was busy for TIME at a stretch.",
		"The state machines of ID are slow: they were busy for up to TIME at a stretch.",
	},
	protocol.Overload: {"ID is overloaded, and refuses some writes.", "ID are overloaded, and refuse some writes."},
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

// checkImpairments returns one finding for each kind of impairment. For impaired links, it returns one finding for each
// peer at their far end.
func checkImpairments(c *Status) (found []Finding) {
	for _, kind := range protocol.Impairments {
		servers, longest := map[uint32][]uint32{}, map[uint32]time.Duration{}
		for i := range c.Servers {
			for _, one := range c.Servers[i].Answer.GetImpairments() {
				if peer := one.GetPeer(); one.GetKind() == kind {
					servers[peer] = append(servers[peer], c.Servers[i].ID)
					longest[peer] = max(longest[peer], time.Duration(one.GetTakesMs())*time.Millisecond)
				}
			}
		}
		for _, peer := range slices.Sorted(maps.Keys(servers)) {
			f, ids := remedyFor(kind), servers[peer]
			text := wording.Agree(len(ids), impairmentTexts[kind].one, impairmentTexts[kind].many)
			names := formatServers(ids)
			if !strings.HasPrefix(text, "ID") {
				names = strings.ToLower(names)
			}
			f.Text = strings.NewReplacer("ID", names, "PEER", fmt.Sprint(peer), "TIME", longest[peer].String()).Replace(text)
			f.Level, f.Servers, f.Kind, f.statedFor = Degraded, ids, kind, ids
			found = append(found, f)
		}
	}
	return found
}

// isStalled reports whether the leader, or the member itself, says that the member acknowledges no writes.
func isStalled(m *api.Member, answer *api.StatusResponse) bool {
	return m.GetStalled() || slices.ContainsFunc(answer.GetMembers(), func(own *api.Member) bool {
		return own.GetStalled() && apistatus.IsFrom(answer, own)
	})
}

func hasSlowDisk(answer *api.StatusResponse) bool {
	return slices.ContainsFunc(answer.GetImpairments(), func(one *api.Impairment) bool { return one.GetKind() == protocol.SlowDisk })
}

// isMajorityStalled reports whether a majority answers, and still can't acknowledge a write.
func (c *Status) isMajorityStalled() bool {
	stalled := c.idsOf(func(s *Server) bool { return s.State == Stalled && s.Part != "learner" })
	quorum := c.Quorum()
	return quorum.Spare() < 0 && quorum.Spare()+len(stalled) >= 0
}
