package contract

import (
	"fmt"
	"slices"
	"strings"
)

// A Scenario is one test that every implementation must pass.
type Scenario struct {
	Group  string
	Name   string // the sentence that it proves
	Setup  Setup
	Needs  []Capability
	script func(*scenarioRun)
}

// Scenarios returns all scenarios, in the order of the matrix.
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
	Scenario string
	What     string
	Story    []string // the steps taken, with times in election timeouts
	Servers  string   // the final status of each server
}

// Error returns the failure, the steps that led to it and the servers' status.
func (f *ScenarioError) Error() string {
	return fmt.Sprintf("%s: %s\n%s\n%s", f.Scenario, f.What, strings.Join(f.Story, "\n"), f.Servers)
}

// Check runs one scenario, for which the implementation must have all capabilities, and then the
// common checks: the applied logs agree; each acknowledged command was applied once; the
// registers' histories are linearizable; no term or commit index decreased; no term had two
// leaders. It returns a *[ScenarioError], or the error from starting the cluster.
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

// T is what Run needs of a *testing.T, so that programs that are not tests can
// import this package without importing testing.
type T[S any] interface {
	Run(name string, f func(S)) bool
	Errorf(format string, arguments ...any)
	Skipf(format string, arguments ...any)
}

// Run runs every scenario as a subtest and returns the outcomes. It skips, with the reason, those
// that need a capability the implementation lacks.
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
