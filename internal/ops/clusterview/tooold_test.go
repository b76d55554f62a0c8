package clusterview

import (
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// makeTooOld lets some servers answer like a release that is too old, and the others list them as refused.
func (all answers) makeTooOld(ids ...uint32) {
	for id, a := range all {
		if a.Core = "core"; slices.Contains(ids, id) {
			continue
		}
		a.NewestMachineVersion = 1
		for _, old := range ids {
			a.Problems = append(a.Problems,
				&api.Problem{Kind: problems.OldPeer.Name, Peer: old, Remedy: problems.OldPeer.Remedy},
				&api.Problem{Kind: problems.NoLink.Name, Peer: old, Remedy: problems.NoLink.Remedy})
		}
	}
}

func TestTheOnlyAdviceBesideAServerThatIsTooOldIsItsUpgrade(t *testing.T) {
	upgrade := func(servers string) string {
		return "Upgrade " + servers + " to release " + protocol.PreviousRelease + " first, which works with both."
	}
	cutOff := func(a answers, id uint32) {
		loseLeader(a[id])
		a[1].Members[id-1].Heard = new(false)
	}
	for name, c := range map[string]struct {
		change func(answers)
		want   string
	}{
		"one is old":         {func(a answers) { a.makeTooOld(3); cutOff(a, 3) }, upgrade("server 3")},
		"it can't be asked":  {func(a answers) { a.makeTooOld(3); a.kill(3) }, upgrade("server 3")},
		"the leader is old":  {func(a answers) { a.makeTooOld(1, 2); cutOff(a, 3) }, upgrade("servers 1 and 2")},
		"all are old":        {func(a answers) { a.makeTooOld(1, 2, 3) }, upgrade("servers 1, 2 and 3")},
		"none leads":         {func(a answers) { a.makeTooOld(1, 2); a.each(loseLeader) }, upgrade("servers 1 and 2")},
		"a recent one fails": {func(a answers) { a.makeTooOld(); cutOff(a, 3) }, "Check the peer ports and the certificates."},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			all := inOrder(3)
			c.change(all)
			var advice strings.Builder
			for _, f := range verdictOf(t, all[1], all.statusAt).Findings {
				advice.WriteString(f.Advice)
			}
			if got := advice.String(); got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
