package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// An obligation is an SMT-LIB script that asserts the negation of a goal. The goal is proven if the script is
// unsatisfiable.
type obligation struct {
	action, name string
	script       string
	// control marks a sanity check rather than a goal. Its script asserts everything that the action's other
	// obligations assume. If that script is unsatisfiable, the assumptions contradict each other, and the other
	// obligations prove nothing.
	control bool
	// needsModel marks a sanity check (see control) that is simple enough for a solver to show it satisfiable. For the
	// other sanity checks, the answer "unknown" is accepted.
	needsModel bool
}

func (o *obligation) String() string { return o.action + ": " + o.name }

// A proof collects the obligations for one part of the specification: an action, an event (a method of
// spec/history.go), the initial state, or the theorems.
type proof struct {
	*translator
	action       string
	locals       map[string]value  // the action's parameters and local variables, by name
	facts        map[string]string // the facts that are assumed or proven so far, by name
	defaultFacts []string          // the names of the facts that a goal gets, unless its hint lists other facts
	obligations  []obligation
	hinted       map[*ast.FuncLit]bool // the hints that were used, so that an unused hint can be reported
}

func newProof(s *source, action string) *proof {
	p := &proof{translator: newTranslator(s), action: action, facts: map[string]string{}, hinted: map[*ast.FuncLit]bool{}}
	p.assume(s.lemmas["axioms"]...)
	return p
}

// assume adds lemmas to the facts from which later goals may be proven.
func (p *proof) assume(lemmas ...lemma) {
	for _, l := range lemmas {
		if _, taken := p.facts[l.name]; taken {
			p.fail(l.text, "there is another fact with the name %q", l.name)
		}
		p.facts[l.name] = p.formula(l.text, nil, false).fact()
		p.defaultFacts = append(p.defaultFacts, l.name)
	}
}

// assumeHistory assumes lemmas about the history, which is the record of past votes, elections and commits in
// spec/history.go. It rejects a lemma that reads the state of a server. Only the methods of that file are proven to
// preserve these lemmas, so an action could falsify such a lemma unnoticed by changing a server's state.
func (p *proof) assumeHistory(lemmas ...lemma) {
	p.reads = func(table *types.Named, at ast.Node) {
		if p.ownerOf(table) == "actions" {
			p.fail(at, "a lemma about the history reads the state of servers")
		}
	}
	p.assume(lemmas...)
	p.reads = nil
}

// assumeServers assumes the lemmas about servers. Of the facts that were assumed earlier, only those named by the
// constant forServers in package spec remain in use by default.
func (p *proof) assumeServers() {
	if list, is := p.scope.Lookup("forServers").(*types.Const); is {
		p.defaultFacts = splitNames(constant.StringVal(list.Val()))
	}
	p.assume(p.lemmas["serverLemmas"]...)
}

// prove adds the obligations for a goal. If the goal's hint splits it into cases, each case gets an obligation, and a
// last obligation covers whatever the cases leave out.
func (p *proof) prove(name string, goal *formula, known []string) {
	hint := p.hintFor(name, goal)
	names := p.defaultFacts
	if hint.using != nil {
		names = hint.using
	}
	var assertions []string
	for _, fact := range names {
		if p.facts[fact] == "" {
			panic(sourceError{fmt.Errorf("%s: %s: there is no fact %q, or it is not proven yet", p.action, name, fact)})
		}
		assertions = append(assertions, p.facts[fact])
	}
	assertions = slices.Concat(assertions, known, hint.see, []string{not(goal.body)})
	for n, c := range append(hint.cases, "true") {
		o := obligation{action: p.action, name: name, script: p.definitions.script(append(assertions, c))}
		if len(hint.cases) > 0 {
			o.name += fmt.Sprintf(", case %d", n+1)
		}
		p.obligations = append(p.obligations, o)
		assertions = append(assertions, not(c))
	}
}

// hintFor returns the hint for the solvers that spec/hints.go has for a goal. If there is none, it returns the goal
// itself, whose own text may contain hints. A hint refers to the state before the action.
func (p *proof) hintFor(name string, goal *formula) *formula {
	for _, h := range p.hints {
		if h.action != p.action || h.name != name || h.text.Type.Results != nil {
			continue
		}
		given := map[string]value{}
		maps.Copy(given, p.locals)
		for _, v := range goal.variables {
			variable, _, _ := strings.Cut(v.text, ".")
			given[variable] = v
		}
		hint := p.formula(h.text, given, true)
		if len(hint.variables) > 0 {
			p.fail(h.text, "neither the action nor the goal has a variable for %s", hint.variables[0].text)
		}
		p.hinted[h.text] = true
		return hint
	}
	return goal
}

// finish rejects hints that no goal has used. It returns the proof's obligations, followed by a sanity check that their
// assumptions do not contradict each other.
func (p *proof) finish() []obligation {
	for _, h := range p.hints {
		if h.action == p.action && h.text.Type.Results == nil && !p.hinted[h.text] {
			p.fail(h.text, "%s has no goal %q", h.action, h.name)
		}
	}
	assertions := slices.Clone(p.known)
	for _, name := range slices.Sorted(maps.Keys(p.facts)) {
		assertions = append(assertions, p.facts[name])
	}
	return append(p.obligations, obligation{
		action: p.action, name: "control", script: p.definitions.script(assertions), control: true, needsModel: p.allZero,
	})
}

// start returns the obligations which show that the invariant holds in the initial state.
func (s *source) start() []obligation {
	p := newProof(s, "Init")
	p.allZero = true
	for _, l := range slices.Concat(s.lemmas["historyLemmas"], s.lemmas["serverLemmas"]) {
		p.prove(l.name, p.formula(l.text, nil, true), nil)
	}
	return p.finish()
}

// theorems returns the obligations which show that the theorems follow from the invariant.
func (s *source) theorems() []obligation {
	p := newProof(s, "Theorems")
	p.assumeHistory(s.lemmas["historyLemmas"]...)
	for _, l := range s.lemmas["historyTheorems"] {
		p.prove(l.name, p.formula(l.text, nil, true), nil)
		p.assumeHistory(l)
	}
	p.assumeServers()
	for _, l := range s.lemmas["theorems"] {
		p.prove(l.name, p.formula(l.text, nil, true), nil)
		p.assume(l)
	}
	return p.finish()
}

// induction returns the obligations which show that f preserves its part of the invariant: the lemmas about servers if
// f is an action, and the lemmas about the history if f is an event (a method of spec/history.go). It also returns the
// guards, which are the conditions under which f returns an error. If without is not nil, that guard is left out, to
// find out whether the proof needs it.
func (s *source) induction(f *ast.FuncDecl, without ast.Expr) ([]obligation, []ast.Expr) {
	p := newProof(s, f.Name.Name)
	p.assumeHistory(slices.Concat(s.lemmas["historyLemmas"], s.lemmas["historyTheorems"])...)
	preserved := s.lemmas["historyLemmas"]
	if slices.Contains(s.actions, f) {
		p.assumeServers()
		preserved = s.lemmas["serverLemmas"]
	}
	p.without = without
	p.locals = p.run(f)
	after := p.versions
	p.versions = nil
	// The preconditions are proven first, because the intermediate proof steps from spec/hints.go may depend on them.
	for _, c := range p.preconditions {
		p.prove(c.name, c.goal, c.known)
	}
	for _, step := range s.stepsOf(p.action) {
		p.prove("step: "+step.name, p.formula(step.text, p.locals, true), p.known)
		if proven := p.formula(step.text, p.locals, false); len(proven.variables) == 0 {
			p.learn(proven, "true")
		} else {
			p.facts[step.name] = proven.fact()
			p.defaultFacts = append(p.defaultFacts, step.name)
		}
	}
	for _, l := range preserved {
		before := p.formula(l.text, nil, true)
		p.versions = after
		goal := p.formula(l.text, nil, true)
		p.versions = nil
		// If the goal's text is unchanged, the action writes nothing that the lemma reads, so there is nothing to
		// prove.
		if goal.body != before.body {
			p.prove(l.name, goal, append(slices.Clone(p.known), before.body))
		}
	}
	return p.finish(), p.guards
}

// obligations returns all obligations of the proof: for the initial state, the theorems, the methods of spec/history.go
// and the actions.
func (s *source) obligations() (all []obligation, err error) {
	defer recoverSourceError(&err)
	all = append(s.start(), s.theorems()...)
	for _, f := range slices.Concat(s.events, s.actions) {
		some, _ := s.induction(f, nil)
		all = append(all, some...)
	}
	return all, nil
}
