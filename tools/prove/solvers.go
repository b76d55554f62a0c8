package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A solver is a program that reads SMT-LIB.
type solver struct {
	name string
	// attempts are the command lines to try in turn. Each ends with the option that limits the solver's work, to which
	// limit is appended. The limit counts steps rather than time, so an answer does not depend on the machine or its
	// load.
	attempts []string
	limit    int
	// modelAttempt is the command line for finding a model of the axioms. It is empty if the solver can't find one.
	modelAttempt string

	version string
	cache   string       // the directory of cached answers, or empty for no cache
	spent   atomic.Int64 // the CPU time that the solver has used, in nanoseconds
}

// controlShare divides the solver's work limit for a sanity check (see obligation.control). The script of such a check
// should be satisfiable, so the solver usually searches in vain until the limit, which would waste time if the limit
// were high.
const controlShare = 10

// findSolver returns an installed solver.
func findSolver(ctx context.Context, name, cache string) (*solver, error) {
	s := &solver{name: name, cache: cache}
	switch name {
	case "z3":
		s.attempts = []string{"-in auto_config=false smt.mbqi=false rlimit=", "-in rlimit="}
		s.limit = 2_000_000
		s.modelAttempt = "-in rlimit="
	case "cvc5":
		s.attempts = []string{"--lang=smt2 --full-saturate-quant --rlimit="}
		s.limit = 400_000
	default:
		return nil, fmt.Errorf("the solver is %q, but must be z3 or cvc5", name)
	}
	version, err := exec.CommandContext(ctx, name, "--version").Output()
	if err != nil {
		return nil, fmt.Errorf("%w: install it with `apt-get install %s`", err, name)
	}
	s.version, _, _ = strings.Cut(string(version), "\n")
	if cache != "" {
		err = os.MkdirAll(cache, 0o700)
	}
	return s, err
}

// refutes reports whether the solver finds a script unsatisfiable within its limit.
func (s *solver) refutes(ctx context.Context, o *obligation) (bool, error) {
	limit := s.limit
	attempts := s.attempts
	if o.control {
		limit = limit / controlShare
		attempts = attempts[:1]
	}
	for _, attempt := range attempts {
		answer, err := s.ask(ctx, fmt.Sprint(attempt, limit), o.script)
		if err != nil {
			return false, fmt.Errorf("%s on %v: %w", s.name, o, err)
		}
		if answer == "unsat" {
			return true, nil
		}
	}
	return false, nil
}

// satisfies reports whether the solver finds a model of a script within its limit.
func (s *solver) satisfies(ctx context.Context, o *obligation) (bool, error) {
	answer, err := s.ask(ctx, fmt.Sprint(s.modelAttempt, s.limit), o.script)
	if err != nil {
		return false, fmt.Errorf("%s on %v: %w", s.name, o, err)
	}
	return answer == "sat", nil
}

// ask runs the solver on a script, unless the answer is cached, and returns "sat", "unsat" or "unknown".
func (s *solver) ask(ctx context.Context, arguments, script string) (string, error) {
	file := filepath.Join(s.cache, fmt.Sprintf("%x", sha256.Sum256([]byte(s.version+"\n"+arguments+"\n"+script))))
	if s.cache != "" {
		if answer, err := os.ReadFile(file); err == nil && isAnswer(string(answer)) {
			return string(answer), nil
		}
	}
	// This timeout is a fallback, because a solver may not count all of its work against its limit.
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, s.name, strings.Fields(arguments)...)
	command.Stdin = strings.NewReader(script)
	output, err := command.CombinedOutput()
	if state := command.ProcessState; state != nil {
		s.spent.Add(int64(state.UserTime() + state.SystemTime()))
	}
	// A solver may report an error in the script and still print an answer, so any additional output is treated as a
	// failure.
	answer := strings.TrimSpace(string(output))
	if !isAnswer(answer) {
		return "", errors.Join(fmt.Errorf("its answer is %q", answer), err, ctx.Err())
	}
	if s.cache != "" {
		_ = os.WriteFile(file, []byte(answer), 0o600) // If caching fails, the next run just asks the solver again.
	}
	return answer, nil
}

func isAnswer(text string) bool { return text == "sat" || text == "unsat" || text == "unknown" }

// inParallel calls do for each number from 0 to count-1, with at most jobs calls at a time, until a call fails. After
// each call it reports the number of finished calls to progress.
func inParallel(jobs, count int, progress func(done uint64), do func(n int) error) (err error) {
	var group sync.WaitGroup
	var lock sync.Mutex
	next := 0
	done := uint64(0)
	for range jobs {
		group.Go(func() {
			lock.Lock()
			defer lock.Unlock()
			for next < count && err == nil {
				n := next
				next++
				lock.Unlock()
				failure := do(n)
				lock.Lock()
				done++
				if err == nil {
					err = failure
				}
				progress(done)
			}
		})
	}
	group.Wait()
	return err
}
