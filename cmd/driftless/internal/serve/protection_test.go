package serve

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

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
