package serve

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/server"
)

func TestOnlyAServerThatHadAccessRulesNotesThatItHasNone(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		directory := datadir.At(environment.Of(&server.Config{}), t.TempDir())
		start := func(access string) *problems.List {
			s, list := &Settings{Access: access}, problems.New(slog.New(slog.DiscardHandler))
			s.rememberRules(directory)
			go s.reportLostRules(t.Context(), directory, list)
			return list
		}
		expect := func(when string, list *problems.List, want int) {
			t.Helper()
			time.Sleep(3 * time.Second)
			if got := list.Present(); len(got) != want {
				t.Errorf("%s: got %v, want %d problems", when, got, want)
			}
		}
		expect("it never had rules", start(""), 0)
		expect("it has rules", start("access.txt"), 0)
		expect("it has lost them", start(""), 1)
		again := start("")
		expect("after another restart", again, 1)
		expect("it has them again", start("access.txt"), 0)
		if err := os.Remove(directory.Path(datadir.HadRules)); err != nil {
			t.Fatal(err)
		}
		expect("the operator meant it", again, 0)
	})
}

func TestTheRulesAreParsedAgainOnlyAfterAChange(t *testing.T) {
	t.Chdir(t.TempDir())
	const count = 2000
	clitest.WriteText(t, "rules", strings.Repeat("shop write shop/\n", count))
	s := &Settings{Access: "rules", Operators: []string{"admin"}}
	if err := s.checkProtection(); err != nil {
		t.Fatal(err)
	}
	if got := testing.AllocsPerRun(3, func() { s.doubtsAboutRules() }); got > count/10 {
		t.Errorf("a look at an unchanged file takes %v allocations", got)
	}
	for _, step := range []struct {
		rules  string
		doubts int
	}{{"admin read a/\n", 1}, {"no rule\n", 1}, {"shop read a/\n", 0}} {
		clitest.WriteText(t, "rules", step.rules)
		s.doubtsAboutRules() // A change counts once it was seen twice.
		if got := s.doubtsAboutRules(); len(got) != step.doubts {
			t.Errorf("got %q, want %+v", got, step)
		}
	}
}
