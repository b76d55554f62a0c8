package simulate

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/sim"
)

func TestOnlyALongSweepOfTheDefaultSwarmMustMeetEverything(t *testing.T) {
	all := SimCommand{Histories: true, Scans: true}
	for _, c := range []struct {
		name    string
		command SimCommand
		seeds   uint64
		fails   bool
	}{
		{"a long sweep", all, manySeeds, true},
		{"a short one", all, manySeeds - 1, false},
		{"one of clusters of three", SimCommand{Nodes: 3, Histories: true}, manySeeds, false},
		{"one without histories", SimCommand{}, manySeeds, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := c.command.checkRareEvents(&sim.Summary{Seeds: c.seeds})
			if (err != nil) != c.fails || err != nil && !strings.Contains(err.Error(), "split vote") {
				t.Errorf("without anything rare: %v", err)
			}
		})
	}
}

func TestWhatCouldBeWrittenOfAFailureIsListed(t *testing.T) {
	for files, replayed := range map[string]string{
		"a.tape": "a.tape", "a_test.go.txt": "", "a.tape a-short.tape a_test.go.txt": "a-short.tape",
	} {
		var out strings.Builder
		(&simFailure{Files: strings.Fields(files)}).WriteText(&out)
		if _, replay, _ := strings.Cut(out.String(), "replay --verbose "); strings.TrimSpace(replay) != replayed {
			t.Errorf("of %s: %s", files, out.String())
		}
	}
}
