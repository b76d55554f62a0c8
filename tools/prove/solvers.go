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
	// attempts are the arguments with which it is tried in turn. Each ends with the option that limits
	// its work. That limit counts steps, so an answer does not depend on the machine or its load.
	attempts []string
	limit    int
	// modelAttempt is the attempt with which it can find a model of the axioms, if there is one.
	modelAttempt string

	version string
	cache   string       // a directory, or empty
	spent   atomic.Int64 // processor time, in nanoseconds
}

// controlShare is the part of the limit that a control gets: it is expected to use all of it.
const controlShare = 10

// findSolver returns an installed solver.
func findSolver(ctx context.Context, name, cache string) (*solver, error) {
	s := &solver{name: name, cache: cache}
	switch name {
	case "z3":
		s.attempts, s.limit = []string{"-in auto_config=false smt.mbqi=false rlimit=", "-in rlimit="}, 2_000_000
		s.modelAttempt = "-in rlimit="
	case "cvc5":
		s.attempts, s.limit = []string{"--lang=smt2 --full-saturate-quant --rlimit="}, 400_000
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
	limit, attempts := s.limit, s.attempts
	if o.control {
		limit, attempts = limit/controlShare, attempts[:1]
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

// ask returns sat, unsat or unknown.
func (s *solver) ask(ctx context.Context, arguments, script string) (string, error) {
	file := filepath.Join(s.cache, fmt.Sprintf("%x", sha256.Sum256([]byte(s.version+"\n"+arguments+"\n"+script))))
	if s.cache != "" {
		if answer, err := os.ReadFile(file); err == nil && isAnswer(string(answer)) {
			return string(answer), nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute) // for a solver that does not count some of its work
	defer cancel()
	command := exec.CommandContext(ctx, s.name, strings.Fields(arguments)...)
	command.Stdin = strings.NewReader(script)
	output, err := command.CombinedOutput()
	if state := command.ProcessState; state != nil {
		s.spent.Add(int64(state.UserTime() + state.SystemTime()))
	}
	// A solver may report an error and go on, so nothing but the answer is accepted.
	answer := strings.TrimSpace(string(output))
	if !isAnswer(answer) {
		return "", errors.Join(fmt.Errorf("its answer is %q", answer), err, ctx.Err())
	}
	if s.cache != "" {
		_ = os.WriteFile(file, []byte(answer), 0o600) // without it, the solver is asked again
	}
	return answer, nil
}

func isAnswer(text string) bool { return text == "sat" || text == "unsat" || text == "unknown" }

// inParallel calls a function with each number below a count, until one call fails. It tells how many are done.
func inParallel(jobs, count int, tell func(done uint64), do func(n int) error) (err error) {
	var group sync.WaitGroup
	var lock sync.Mutex
	next, done := 0, uint64(0)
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
				if done++; err == nil {
					err = failure
				}
				tell(done)
			}
		})
	}
	group.Wait()
	return err
}
