package spec

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
)

// A lemma is a formula with a name and an explanation in words. The formula is a function whose first parameter is the
// *State, and it must return true for all values of its other parameters.
type lemma struct {
	name, says string
	holds      any
}

// on declares a trigger (an SMT pattern): a solver instantiates the enclosing formula when it meets these terms. A
// trigger does not change the formula's meaning, and does nothing at run time.
func on(...any) {}

// An audit holds the state for evaluating the proof's formulas at run time.
type audit struct {
	random    rand.PCG
	violation *Refusal // the first formula that was found to be false, or nil
}

// preconditionSamples is the number of values with which a precondition is evaluated at each event.
const preconditionSamples = 16

// InitAudited is like [State.Init], but the state also keeps the witnesses that [State.Audit] needs. Actions then take
// time in proportion to the number of entries.
func (s *State) InitAudited(founding Configuration) {
	s.Init(founding)
	s.audited = true
}

// Audit evaluates the proof's axioms, lemmas and theorems in the current state. It tries each formula with all values
// of its variables if there are at most samples combinations, and otherwise with that many pseudo-random combinations,
// which are the same in every run. It returns the first formula that has ever been false, with the values. After a
// plain Init it returns nil.
func (s *State) Audit(samples int) *Refusal {
	if s.audited && samples > 0 {
		for _, l := range slices.Concat(axioms, historyLemmas, historyTheorems, serverLemmas, theorems) {
			s.evaluate(l.name, l.holds, samples, reflect.ValueOf(s))
		}
	}
	return s.audit.violation
}

// require states a precondition, which the proof must establish wherever the call is reached.
func (s *State) require(name string, holds any) { s.evaluate(name, holds, preconditionSamples) }

// assume states an axiom about a value that has just been created. The proof relies on it, and only audits check it.
func (s *State) assume(name string, holds any) { s.evaluate(name, holds, preconditionSamples) }

// evaluate calls a formula with the given arguments and with sample values for its other parameters. It records a
// violation if the formula returns false.
func (s *State) evaluate(name string, holds any, samples int, given ...reflect.Value) {
	f := reflect.ValueOf(holds)
	arguments := given
	combinations := 1.0
	var sizes []uint64
	for n := len(given); n < f.Type().NumIn(); n++ {
		v := reflect.New(f.Type().In(n)).Elem()
		size := s.valuesOf(v.Interface())
		arguments = append(arguments, v)
		sizes = append(sizes, size)
		combinations *= float64(size)
	}
	variables := arguments[len(given):]
	for n := uint64(0); n < uint64(min(combinations, float64(samples))) && s.audit.violation == nil; n++ {
		rest := n
		for k, size := range sizes {
			if combinations > float64(samples) {
				rest = s.audit.draw(size)
			}
			variables[k].SetUint(rest % size)
			rest /= size
		}
		if !f.Call(arguments)[0].Bool() {
			var values []string
			for _, v := range variables {
				values = append(values, s.describe(v))
			}
			s.audit.violation = refuse("Audit", Nobody, "%q is false for (%s)", name, strings.Join(values, ", "))
		}
	}
}

// draw returns a random number below size. It prefers high numbers, because they stand for the latest terms, entries
// and writes.
func (a *audit) draw(size uint64) uint64 {
	r := rand.New(&a.random)
	if r.IntN(2) == 0 {
		return size - 1 - r.Uint64N(min(size, 6))
	}
	return r.Uint64N(size)
}

// valuesOf returns how many values of a type are worth trying, from zero on.
func (s *State) valuesOf(example any) uint64 {
	var servers, terms, indexes, writes uint64
	for i := range s.servers {
		if v := &s.servers[i]; v.role != Down || v.crashes > 0 {
			servers = uint64(i)
			terms = max(terms, uint64(v.term))
			indexes = max(indexes, uint64(s.last(v.log)))
			writes = max(writes, uint64(v.written))
		}
	}
	switch example.(type) {
	case Server:
		return servers + 1
	case Set:
		return 1 << min(servers+1, ServersMax)
	case Term:
		return terms + 2
	case Index:
		return indexes + 2
	case Read:
		return uint64(s.allReads().begun) + 2
	case serial:
		return writes + 2
	}
	return uint64(s.logs())
}

func (s *State) describe(v reflect.Value) string {
	if e, is := reflect.TypeAssert[logID](v); is {
		return fmt.Sprintf("entry %d of term %d", s.last(e), s.termOf(e))
	}
	return fmt.Sprintf("%s %d", strings.ToLower(v.Type().Name()), v.Uint())
}
