package simulation

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/sim/witness"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// rulesInSource returns the names of the invariants that the simulator's source code can report as violated.
func rulesInSource(t *testing.T) map[string]bool {
	t.Helper()
	files, err := filepath.Glob("../*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for _, rule := range []witness.Rule{
		witness.ExactlyOnce, witness.Effect, witness.RealTime, witness.Value,
	} {
		found[string(rule)] = true
	}
	found["nondeterminism"] = true
	call := regexp.MustCompile(`(?:Fail\("|expect\("|Rule\{\s*Name:\s+")([a-z-]+)"`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range call.FindAllStringSubmatch(string(source), -1) {
			if !strings.HasSuffix(file, "_test.go") {
				found[match[1]] = true
			}
		}
	}
	return found
}

func TestEveryRuleIsCountedAndEvaluated(t *testing.T) {
	slow.Test(t)
	expand := func(seed uint64) options.Options {
		o := options.FromSeed(seed, 0)
		o.Spec = true
		return o
	}
	sum := Sweep(context.Background(), 1, 40, expand, nil)
	checks := sum.Checks()
	for rule := range rulesInSource(t) {
		if checks[rule] == 0 {
			t.Errorf("%s was never evaluated, or is not counted", rule)
		}
	}
	for rule := range checks {
		if !rulesInSource(t)[rule] {
			t.Errorf("%s is counted, but nothing breaks it", rule)
		}
	}
}
