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

// An obligation is a script that has to be unsatisfiable.
type obligation struct {
	action, name string
	script       string
	// A control asserts all that the other obligations of an action take for granted. If it is
	// unsatisfiable, they prove nothing.
	control bool
	// A control needs a model if a solver can be expected to find one. For the others, "unknown" is accepted.
	needsModel bool
}

func (o *obligation) String() string { return o.action + ": " + o.name }

// A proof collects the obligations of one action or event, of the initial state, or of the theorems.
type proof struct {
	*translator
	action      string
	locals      map[string]value
	facts       map[string]string // that may be used so far
	usual       []string          // the names of those that are used unless a hint names others
	obligations []obligation
	hinted      map[*ast.FuncLit]bool
}

func newProof(s *source, action string) *proof {
	p := &proof{translator: newTranslator(s), action: action, facts: map[string]string{}, hinted: map[*ast.FuncLit]bool{}}
	p.assume(s.lemmas["axioms"]...)
	return p
}

// assume lets later goals use lemmas.
func (p *proof) assume(lemmas ...lemma) {
	for _, l := range lemmas {
		if _, taken := p.facts[l.name]; taken {
			p.fail(l.text, "there is another fact with the name %q", l.name)
		}
		p.facts[l.name] = p.formula(l.text, nil, false).fact()
		p.usual = append(p.usual, l.name)
	}
}

// assumeHistory admits lemmas that no action may be able to falsify but by an event.
func (p *proof) assumeHistory(lemmas ...lemma) {
	p.reads = func(table *types.Named, at ast.Node) {
		if p.ownerOf(table) == "actions" {
			p.fail(at, "a lemma about the history reads the state of servers")
		}
	}
	p.assume(lemmas...)
	p.reads = nil
}

// assumeServers admits serverLemmas, and leaves only those facts in usual use that forServers names.
func (p *proof) assumeServers() {
	if list, is := p.scope.Lookup("forServers").(*types.Const); is {
		p.usual = splitNames(constant.StringVal(list.Val()))
	}
	p.assume(p.lemmas["serverLemmas"]...)
}

// prove adds the obligations for a goal: one for each case of its hint, and one for the rest.
func (p *proof) prove(name string, goal *formula, known []string) {
	how := p.hintFor(name, goal)
	names := p.usual
	if how.using != nil {
		names = how.using
	}
	var assertions []string
	for _, fact := range names {
		if p.facts[fact] == "" {
			panic(sourceError{fmt.Errorf("%s: %s: there is no fact %q, or it is not proven yet", p.action, name, fact)})
		}
		assertions = append(assertions, p.facts[fact])
	}
	assertions = slices.Concat(assertions, known, how.see, []string{not(goal.body)})
	for n, c := range append(how.cases, "true") {
		o := obligation{action: p.action, name: name, script: p.definitions.script(append(assertions, c))}
		if len(how.cases) > 0 {
			o.name += fmt.Sprintf(", case %d", n+1)
		}
		p.obligations, assertions = append(p.obligations, o), append(assertions, not(c))
	}
}

// hintFor returns the hint for a goal. It speaks of the state before the action.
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
		how := p.formula(h.text, given, true)
		if len(how.variables) > 0 {
			p.fail(h.text, "neither the action nor the goal has a variable for %s", how.variables[0].text)
		}
		p.hinted[h.text] = true
		return how
	}
	return goal
}

// finish adds the control, and returns all obligations.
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

// start returns the obligations that the invariant holds at first.
func (s *source) start() []obligation {
	p := newProof(s, "Init")
	p.allZero = true
	for _, l := range slices.Concat(s.lemmas["historyLemmas"], s.lemmas["serverLemmas"]) {
		p.prove(l.name, p.formula(l.text, nil, true), nil)
	}
	return p.finish()
}

// theorems returns the obligations that the theorems follow from the invariant.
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

// induction returns the obligations that an action or an event keeps its part of the invariant, and
// the action's guards. One of these may be left out.
func (s *source) induction(f *ast.FuncDecl, without ast.Expr) ([]obligation, []ast.Expr) {
	p := newProof(s, f.Name.Name)
	p.assumeHistory(slices.Concat(s.lemmas["historyLemmas"], s.lemmas["historyTheorems"])...)
	kept := s.lemmas["historyLemmas"]
	if slices.Contains(s.actions, f) {
		p.assumeServers()
		kept = s.lemmas["serverLemmas"]
	}
	p.without = without
	p.locals = p.run(f)
	after := p.versions
	p.versions = nil
	for _, c := range p.preconditions { // before the steps, which may rest on them
		p.prove(c.name, c.goal, c.known)
	}
	for _, step := range s.stepsOf(p.action) {
		p.prove("step: "+step.name, p.formula(step.text, p.locals, true), p.known)
		if proven := p.formula(step.text, p.locals, false); len(proven.variables) == 0 {
			p.learn(proven, "true")
		} else {
			p.facts[step.name], p.usual = proven.fact(), append(p.usual, step.name)
		}
	}
	for _, l := range kept {
		before := p.formula(l.text, nil, true)
		p.versions = after
		goal := p.formula(l.text, nil, true)
		p.versions = nil
		if goal.body != before.body { // else it speaks of nothing that has changed
			p.prove(l.name, goal, append(slices.Clone(p.known), before.body))
		}
	}
	return p.finish(), p.guards
}

// obligations returns all of them.
func (s *source) obligations() (all []obligation, err error) {
	defer recoverSourceError(&err)
	all = append(s.start(), s.theorems()...)
	for _, f := range slices.Concat(s.events, s.actions) {
		some, _ := s.induction(f, nil)
		all = append(all, some...)
	}
	return all, nil
}
