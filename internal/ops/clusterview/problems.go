package clusterview

import (
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/problems"
)

// A Problem is one on a server's own list.
type Problem struct {
	Kind     string `json:"kind"`             // see docs/reference/problems.md
	Peer     uint32 `json:"peer,omitempty"`   // the other server that it concerns
	LastedMs uint64 `json:"lasted_ms"`        // the time since it has begun
	Text     string `json:"text"`             // what is wrong
	Remedy   string `json:"remedy,omitempty"` // what to do, unless the text says it
	Notice   bool   `json:"notice,omitempty"` // a healthy server may have it for good
}

// problemsOf returns those of an answer. A server before 0.10.0 has only sentences.
func problemsOf(answer *api.StatusResponse) []*api.Problem {
	if len(answer.GetProblems()) > 0 {
		return answer.GetProblems()
	}
	var converted []*api.Problem
	for _, warning := range answer.GetWarnings() {
		converted = append(converted, &api.Problem{Kind: problems.Reported.Name, Text: warning})
	}
	return converted
}

func listedProblems(answer *api.StatusResponse) (listed []Problem) {
	for _, p := range problemsOf(answer) {
		listed = append(listed, Problem{p.GetKind(), p.GetPeer(), p.GetLastedMs(), p.GetText(), p.GetRemedy(), p.GetNotice()})
	}
	return listed
}

// checkProblems passes on all that servers say about themselves, unless another check presents it with what it knows
// of the whole cluster.
func checkProblems(c *Status) []Finding {
	return c.findProblems(func(p *api.Problem) bool {
		kind := problems.Named(p.GetKind()) // A later release may have more.
		return !p.GetNotice() && (kind == nil || !kind.HasField && kind != problems.NoLink)
	})
}

// findProblems returns a finding for each selected problem. Servers that have the same notice share it.
func (c *Status) findProblems(isSelected func(*api.Problem) bool) (found []Finding) {
	var texts []string
	for i := range c.Servers {
		s := &c.Servers[i]
		for _, p := range problemsOf(s.Answer) {
			switch at := slices.Index(texts, p.GetText()); {
			case !isSelected(p):
			case at >= 0 && p.GetNotice():
				found[at] = findingOf(append(found[at].Servers, s.ID), p)
			default:
				texts, found = append(texts, p.GetText()), append(found, findingOf([]uint32{s.ID}, p))
			}
		}
	}
	return found
}

func findingOf(servers []uint32, p *api.Problem) Finding {
	f := Finding{Level: Degraded, Servers: servers, Advice: p.GetRemedy()}
	f.Text = fmt.Sprintf("%s: %s.", formatServers(servers), p.GetText())
	if p.GetNotice() {
		f.Level = Healthy
	}
	return f
}
