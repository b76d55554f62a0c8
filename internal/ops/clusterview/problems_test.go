package clusterview

import (
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// printed returns the findings and the notices as a terminal shows them.
func (all answers) printed(t *testing.T, asked uint32) string {
	view := Poll(t.Context(), Query{Own: all[asked], AskMember: all.statusAt}).StatusFrom(Viewpoint{})
	var paragraphs []string
	for _, f := range append(view.Findings, view.Notices...) {
		paragraphs = append(paragraphs, f.Paragraph())
	}
	return strings.Join(paragraphs, "\n")
}

func TestEveryKindOfProblemThatAFollowerListsIsPrinted(t *testing.T) {
	for name, situation := range map[string]func(answers){
		"otherwise healthy":     func(answers) {},
		"beside a dead server":  func(a answers) { a.kill(3) },
		"beside a full quota":   func(a answers) { a[1].StoredBytes, a[1].QuotaBytes = 99, 100 },
		"beside a stalled peer": func(a answers) { a[1].Members[2].Stalled = true },
	} {
		for _, kind := range append([]*problems.Kind{{Name: "of-a-later-release"}}, problems.Kinds...) {
			virtualtime.Test(t, func(t *testing.T) {
				all := inOrder(3)
				situation(all)
				all[2].Problems = []*api.Problem{{Kind: kind.Name, Peer: 3, Text: "its own words", Notice: kind.IsNotice}}
				if got := all.printed(t, 1); strings.Count(got, "Server 2: its own words.") != 1 {
					t.Errorf("%s, %s: got %q, want the problem once", kind.Name, name, got)
				}
			})
		}
	}
}

func TestThreeFullDisksArePrintedAsOneCause(t *testing.T) {
	all := inOrder(3)
	all.each(func(a *api.StatusResponse) {
		a.Members[a.GetId()-1].Stalled, a.Impairments = true, []*api.Impairment{{Kind: protocol.FullDisk}}
		a.Problems = []*api.Problem{
			{Kind: protocol.FullDisk, Text: "its disk is full"},
			{Kind: problems.FullLog.Name, Text: "its log is full"},
			{Kind: problems.NoSpaceForSnapshot.Name, Text: fmt.Sprint(a.GetId(), "00 bytes are free")},
		}
	})
	const want = `No majority can store writes. Servers 1, 2 and 3 acknowledge none. Nothing acknowledged is lost. ` +
		`Writes continue once a majority has working links, and disks with space.
The disks of servers 1, 2 and 3 are full.
  Each of servers 1, 2 and 3 reports that its log is full.
  Each of servers 1, 2 and 3 reports that 100 bytes are free (the figures are those of server 1).
  Free space or enlarge the volume`
	if got := all.printed(t, 1); !strings.HasPrefix(got, want) || strings.Count(got, "\n") != 4 {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestAdviceGivesUpDataOnlyAfterARestartAndALookAtTheVolume(t *testing.T) {
	for name, situation := range map[string]func(answers){
		"a silent server": func(a answers) { a.kill(3) },
		"an empty server": func(a answers) { a.kill(3); a[3] = &api.StatusResponse{} },
		"no majority":     func(a answers) { a.kill(1, 3); a.each(loseLeader) },
		"an empty majority": func(a answers) {
			a.kill(1, 3)
			a.each(loseLeader)
			a[1], a[3] = &api.StatusResponse{}, &api.StatusResponse{}
		},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			all := inOrder(3)
			situation(all)
			got := all.printed(t, 2)
			before, _, isOffered := strings.Cut(got, "     driftless cluster re")
			if !isOffered || !strings.Contains(before, "\n  2. ") || !strings.Contains(before, "after you mount it") {
				t.Errorf("%s: got\n%s\nwant numbered steps with the volume, and then the command", name, got)
			}
			for line := range strings.Lines(got) {
				if words := len(strings.Fields(line)); words > 40 {
					t.Errorf("%s: got a line of %d words, want at most 40: %s", name, words, line)
				}
			}
		})
	}
}

func TestProblemsThatNameDifferentFilesAreNotMerged(t *testing.T) {
	all := inOrder(3)
	all.each(func(a *api.StatusResponse) {
		a.Problems = []*api.Problem{{Kind: problems.InvalidCertificate.Name, Text: fmt.Sprintf("c%d.pem is wrong", a.GetId())}}
	})
	const want = "Server 1: c1.pem is wrong.\nServer 2: c2.pem is wrong.\nServer 3: c3.pem is wrong."
	if got := all.printed(t, 1); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestASymptomStandsBelowItsCause(t *testing.T) {
	for want, test := range map[string]struct {
		situation func(answers)
		listed    *api.Problem
	}{
		"The quota is used up: writes that exceed it are refused.\n  Server 1: it.": {
			func(a answers) { a[1].StoredBytes, a[1].QuotaBytes = 99, 100 }, &api.Problem{Kind: problems.FailingRequests.Name},
		},
		"Server 3 does not answer.\n  Server 1: it.": {
			func(a answers) { a.kill(3) }, &api.Problem{Kind: problems.NoLink.Name, Peer: 3},
		},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			all := inOrder(3)
			test.situation(all)
			test.listed.Text, all[1].Problems = "it", []*api.Problem{test.listed}
			if got := all.printed(t, 1); !strings.Contains(got, want) {
				t.Errorf("got %q, want it to contain %q", got, want)
			}
		})
	}
}

func TestAProblemThatStallsServersKeepsItsRemedy(t *testing.T) {
	for _, kind := range []*problems.Kind{problems.NoLink, problems.StalledReplication} {
		for _, stalled := range [][]int{{2}, {1, 2}} {
			virtualtime.Test(t, func(t *testing.T) {
				all := inOrder(3)
				for _, slot := range stalled {
					all[1].Members[slot].Stalled = true
				}
				all[1].Problems = []*api.Problem{{Kind: kind.Name, Peer: 3, Text: "it", Remedy: kind.Remedy}}
				if got := all.printed(t, 1); !strings.Contains(got, kind.Remedy) {
					t.Errorf("with %d stalled servers: got %q, want the remedy %q", len(stalled), got, kind.Remedy)
				}
			})
		}
	}
}

func TestPeerPortsAreBlamedOnlyForAServerThatDoesNotKeepRestarting(t *testing.T) {
	for restarts, want := range map[uint32]bool{1: true, 6: false} {
		virtualtime.Test(t, func(t *testing.T) {
			all := inOrder(3)
			all[2].Members[2].Restarts = restarts
			loseLeader(all[3])
			if got := all.printed(t, 1); strings.Contains(got, " ports") != want {
				t.Errorf("after %d restarts: got %q, want advice about ports: %t", restarts, got, want)
			}
		})
	}
}

func TestAServerThatTheLeaderHearsIsNotCalledDownBecauseOfItsRestarts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		all := inOrder(3)
		all[2].Members[2].Restarts = 6
		delete(all, 3)
		got := all.printed(t, 1)
		if !strings.Contains(got, "client ports") || !strings.Contains(got, "crashed again") || strings.Contains(got, "One more failure") {
			t.Errorf("got %q, want both possible causes, and no warning about the quorum", got)
		}
	})
}

func TestAFindingIsPrintedWithNumbersOnlyIfItHasSeveralSteps(t *testing.T) {
	for want, f := range map[string]Finding{
		"Text. Step. command":                       Finding{Text: "Text."}.advise("command", "Step."),
		"Text.\n  1. One.\n  2. Two.\n     command": Finding{Text: "Text."}.advise("command", "One.", "Two."),
		"Text.\n  Detail.":                          {Text: "Text.", Details: []string{"Detail."}},
	} {
		if got := f.Paragraph(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAProblemWithAnotherCauseKeepsItsOwnFinding(t *testing.T) {
	for name, test := range map[string]struct {
		situation func(answers)
		listed    *api.Problem
	}{
		"beside a full quota": {
			func(a answers) { a[1].StoredBytes, a[1].QuotaBytes = 99, 100 }, &api.Problem{Kind: problems.BadRules.Name},
		},
		"a link to a server that is only behind": {
			func(a answers) { a.kill(3); a[2].Members[1].Restarts = 6 }, &api.Problem{Kind: problems.NoLink.Name, Peer: 2},
		},
		"beside the same words of another kind": {
			func(a answers) { a[2].Problems = []*api.Problem{{Kind: "other", Text: "it"}} }, &api.Problem{Kind: "one"},
		},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			all := inOrder(3)
			test.situation(all)
			test.listed.Text, all[1].Problems = "it", []*api.Problem{test.listed}
			if got := all.printed(t, 1); !strings.Contains("\n"+got, "\nServer 1: it.") {
				t.Errorf("%s: got %q, want a finding of its own", name, got)
			}
		})
	}
}

func TestAnInterruptedCreationIsAdvisedOnlyInANewCluster(t *testing.T) {
	for term, want := range map[uint64]bool{1: true, 2: false} {
		all := inOrder(3)
		all.each(loseLeader)
		all[1], all[3] = &api.StatusResponse{}, &api.StatusResponse{}
		all[2].Term, all[2].Last = term, 0
		if got := strings.Contains(all.printed(t, 2), "1. If the creation of this cluster was interrupted"); got != want {
			t.Errorf("in term %d: got the advice: %t, want %t", term, got, want)
		}
	}
}
