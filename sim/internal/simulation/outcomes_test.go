package simulation

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/witness"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

func TestExactlyTheInvariantsThatCanFailAreListed(t *testing.T) {
	unseen := map[string]bool{}
	for rule := range rules.Classes {
		unseen[rule] = true
		if rules.Why(rule) == "" {
			t.Errorf("nothing says what %s is for", rule)
		}
	}
	for _, rule := range []witness.Rule{
		witness.ExactlyOnce, witness.Effect, witness.RealTime, witness.Value,
	} {
		if rules.Classes[string(rule)] != rules.Outcome {
			t.Errorf("%s is no outcome", rule)
		}
		delete(unseen, string(rule))
	}
	files, err := filepath.Glob("../*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	call := regexp.MustCompile(`(?:\.(?:Fail|expect)\("|Rule\{\s*Name:\s+")([^"]+)"`)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, match := range call.FindAllStringSubmatch(string(text), -1) {
			if _, listed := rules.Classes[match[1]]; !listed {
				t.Errorf("%s fails by %q, which is not listed", file, match[1])
			}
			delete(unseen, match[1])
		}
	}
	for rule := range unseen {
		t.Errorf("%q is listed, but nothing can fail by it", rule)
	}
}

func TestBlackBoxModeReportsOnlyViolationsThatUsersCanSee(t *testing.T) {
	for _, v := range violations {
		t.Run(v.name, func(t *testing.T) {
			sim, leader, follower := steady(t)
			sim.Options.BlackBoxOnly = true
			func() {
				// The faked violation may also cause a panic.
				defer func() { _ = recover() }()
				v.violate(sim, leader, follower)
			}()
			f := sim.Failure
			want := ""
			switch {
			case v.name == "a state machine that diverges": // Clients have seen the correct state, so they can notice.
				want = "durability"
			case rules.Classes[v.rule] != rules.Invariant:
				want = v.rule
			}
			if (want == "" && f != nil) || (want != "" && (f == nil || f.Rule != want)) {
				t.Errorf("want a violation of %q, got %v", want, f)
			}
		})
	}
}

func TestBlackBoxModeRestartsAServerAfterAFailedAssertion(t *testing.T) {
	sim, _, follower := steady(t)
	sim.Options.BlackBoxOnly = true
	boot := follower.Boot
	func() {
		defer sim.RecoverPanic()
		sim.Acting = &follower.Process
		panic("it does not hold")
	}()
	if follower.Up || sim.Failure != nil {
		t.Fatalf("up: %v, failure: %v", follower.Up, sim.Failure)
	}
	if !sim.await(10, func() bool { return follower.Up }) || follower.Boot == boot {
		t.Error("it did not start again")
	}
}

func TestACorrectCorePassesInBlackBoxMode(t *testing.T) {
	skipShort(t)
	for seed := uint64(1); seed <= 40; seed++ {
		options := options.FromSeed(seed, 0)
		options.BlackBoxOnly = true
		if result := Run(seed, options); result.Failure != nil {
			t.Errorf("seed %d: %s: %s", seed, result.Failure.Rule, result.Failure.What)
		}
	}
}
