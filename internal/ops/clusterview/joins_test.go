package clusterview

import (
	"maps"
	"regexp"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/api"
)

func TestTheCommandForAServerWithoutDataIsOneThatCanSucceed(t *testing.T) {
	empty, joining := &api.StatusResponse{}, &api.StatusResponse{Cluster: 7, Id: 3, Incarnation: 9, Term: 3}
	for name, c := range map[string]struct {
		instead   answers
		hasLeader bool
		want      string
	}{
		"one is empty":                  {answers{3: empty}, true, "driftless cluster replace 3=HOST:PORT"},
		"one has begun to join":         {answers{3: joining}, true, "driftless cluster replace 3=HOST:PORT"},
		"two are empty":                 {answers{2: empty, 3: empty}, false, "driftless cluster recover --help"},
		"the leader has yet to notice":  {answers{2: empty, 3: empty}, true, ""},
		"the majority ends with a join": {answers{2: empty, 3: joining}, false, "driftless cluster recover --help"},
	} {
		all, got := inOrder(3), ""
		all.kill(slices.Collect(maps.Keys(c.instead))...)
		if !c.hasLeader {
			all.each(loseLeader)
		}
		maps.Copy(all, c.instead)
		for _, f := range verdictOf(t, all[1], all.statusAt).Findings {
			got += f.Command
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAJoiningServerAloneLeadsToTheHarmlessStepsBeforeARestore(t *testing.T) {
	empty, joining := &api.StatusResponse{}, &api.StatusResponse{Cluster: 7, Id: 2, Incarnation: 9}
	view, err := Replies{
		{Address: "1", Given: true, Answer: empty}, {Address: "2", Given: true, Answer: joining},
	}.Status()
	want := regexp.MustCompile(`start each silent server.*the volume is mounted.*restore a backup, which loses`)
	if err != nil || len(view.Warnings) == 0 || !want.MatchString(view.Warnings[0]) {
		t.Errorf("got %+v and the error %v, want %q in the first warning", view, err, want)
	}
}
