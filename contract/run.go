package contract

import (
	"fmt"
	"slices"
	"strings"
)

// A Scenario is one test that every implementation must pass.
type Scenario struct {
	// Group is the topic under which [Matrix] lists the scenario.
	Group string
	// Name is a sentence that states the behaviour that the scenario checks.
	Name string
	// Setup describes the cluster that the scenario starts.
	Setup Setup
	// Needs lists the optional capabilities without which the scenario can't run.
	Needs  []Capability
	script func(*scenarioRun)
}

// Scenarios returns all scenarios, in the order in which [Run] runs them and [Matrix] lists them.
func Scenarios() []Scenario {
	return slices.Concat(elections, agreement, persistence, disks, snapshots, membership, reads, transfers, sessions, churnScenarios)
}

// Missing returns a capability that the scenario needs and the implementation lacks, with the
// reason, or "" if there is none.
func (sc *Scenario) Missing(r Runner) string {
	for _, c := range sc.Needs {
		if reason := r.Lacks(c); reason != "" {
			return fmt.Sprintf("%v: %s", c, reason)
		}
		if _, can := r.(DiskCopier); c == OldDisks && !can {
			return fmt.Sprintf("%v: an earlier state of a disk can't be put back here", c)
		}
	}
	return ""
}

// A ScenarioError describes how an implementation failed a scenario.
type ScenarioError struct {
	// Scenario is the name of the scenario.
	Scenario string
	// What describes the expectation or the check that failed.
	What string
	// Story lists the steps that the scenario took, with their times in election timeouts.
	Story []string
	// Servers describes the final status of each server.
	Servers string
}

// Error returns the failure, the steps that led to it and the servers' status.
func (e *ScenarioError) Error() string {
	return fmt.Sprintf("%s: %s\n%s\n%s", e.Scenario, e.What, strings.Join(e.Story, "\n"), e.Servers)
}

// Check runs one scenario on a new cluster, and closes the cluster. The implementation must have the capabilities that
// the scenario needs: see [Scenario.Missing]. After the scenario, Check verifies that:
//
//   - All servers applied the same entries, and each acknowledged command exactly once.
//   - The history of each register is linearizable.
//   - No term or commit index decreased, and no term had two leaders.
//
// Check returns nil if the scenario passes, the error from starting the cluster, or else a [*ScenarioError].
func Check(r Runner, sc *Scenario) error {
	s, err := startRun(sc, r)
	if err != nil {
		return err
	}
	text := s.execute(sc)
	f := &ScenarioError{Scenario: sc.Name, What: text, Story: s.steps}
	if text != "" {
		f.Servers = s.formatStatuses()
	}
	if err := s.cluster.Close(); err != nil && text == "" {
		f.What = err.Error()
	}
	if f.What == "" {
		return nil
	}
	return f
}

// execute runs the scenario and the common checks. It returns the failure, or "".
func (s *scenarioRun) execute(sc *Scenario) (text string) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case failure:
			text = cause.text
		default:
			panic(cause)
		}
	}()
	sc.script(s)
	s.healAndConverge()
	s.verify()
	return ""
}

// T is the part of *testing.T that [Run] needs. It lets code other than tests import this package without importing
// package testing.
type T[S any] interface {
	Run(name string, f func(S)) bool
	Errorf(format string, arguments ...any)
	Skipf(format string, arguments ...any)
}

// Run runs every scenario as a subtest, and returns the outcomes. If a scenario needs a capability that the
// implementation lacks, Run skips the scenario and gives the reason.
//
//	func TestMyRaftKeepsTheContract(t *testing.T) {
//		contract.Run(t, myRunner{})
//	}
func Run[S T[S]](t S, r Runner) Results {
	results := Results{Realization: r.Name(), Version: r.Version(), outcomes: map[string]string{}}
	for _, sc := range Scenarios() {
		t.Run(sc.Name, func(t S) {
			if missing := sc.Missing(r); missing != "" {
				results.outcomes[sc.Name] = notApplicable + missing
				t.Skipf("n/a: %s", missing)
			}
			results.outcomes[sc.Name] = fails
			if err := Check(r, &sc); err != nil {
				t.Errorf("%v", err)
				return
			}
			results.outcomes[sc.Name] = holds
		})
	}
	return results
}
