package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// A formula is a lemma, a precondition or a hint for the solvers, translated into SMT-LIB.
type formula struct {
	variables []value
	body      string
	triggers  []string // the patterns that tell a solver when to instantiate the formula
	see       []string // assertions that only mention a term, so that the solver's triggers can match that term
	cases     []string // the conditions by which the proof of a goal is split
	using     []string // if not nil, the names of the only facts that the proof may use
}

// fact returns the formula, universally quantified over its variables.
func (f *formula) fact() string { return forall(f.variables, f.body, f.triggers...) }

// formula translates a function literal. A parameter whose name is in given takes that value. Each other parameter
// becomes a variable of the formula: a quantified variable in a fact, or an arbitrary constant if the formula is a goal
// to be proven.
func (t *translator) formula(text *ast.FuncLit, given map[string]value, goal bool) *formula {
	f := &formula{}
	t.notes = f
	defer func() { t.notes = nil }()
	for _, p := range t.parameters(text.Type.Params) {
		v, known := given[p.Name()]
		if !known {
			v = value{text: p.Name() + "?", sort: t.sortOf(p.Type(), text)}
			if goal {
				v = t.declare(p.Name()+"0."+v.sort, v.sort)
			}
			f.variables = append(f.variables, v)
		}
		t.variables[p] = v
	}
	if text.Type.Results != nil {
		f.body = t.result(text.Body.List, text).text
		return f
	}
	for _, statement := range text.Body.List {
		if !t.defineOrHint(statement) {
			t.fail(statement, "a hint consists of definitions, see, cases and using")
		}
	}
	return f
}

// defineOrHint translates a statement if it is a short variable declaration (:=) or a hint for the solvers, which is a
// call of on, see, cases or using. It reports whether it has translated the statement.
func (t *translator) defineOrHint(statement ast.Stmt) bool {
	switch s := statement.(type) {
	case *ast.AssignStmt:
		if s.Tok != token.DEFINE || len(s.Lhs) != len(s.Rhs) {
			return false
		}
		for n, left := range s.Lhs {
			variable := t.info.Defs[as[*ast.Ident](t.source, left)]
			if variable == nil {
				t.fail(left, "a definition must not assign to an existing variable")
			}
			t.variables[variable] = t.evaluate(s.Rhs[n])
		}
		return true
	case *ast.ExprStmt:
		call, is := s.X.(*ast.CallExpr)
		return is && t.notes != nil && t.hint(call)
	}
	return false
}

func (t *translator) hint(call *ast.CallExpr) bool {
	switch name, _ := t.callee(call); name {
	case "on":
		var terms []string
		for _, v := range t.arguments(call) {
			terms = append(terms, applications(v.text)...)
		}
		// A symbol with "!" stands for a field that the action has assigned. Such a symbol is defined as a macro, which
		// a trigger can't contain, so the trigger is dropped.
		if trigger := strings.Join(terms, " "); trigger != "" && !strings.Contains(trigger, "!") {
			t.notes.triggers = append(t.notes.triggers, trigger)
		}
	case "see":
		for _, v := range t.arguments(call) {
			t.notes.see = append(t.notes.see, t.declare("see."+v.sort, "Bool", v).text)
		}
	case "cases":
		for _, v := range t.arguments(call) {
			t.notes.cases = append(t.notes.cases, v.text)
		}
	case "using":
		t.notes.using = append(t.notes.using, splitNames(t.stringOf(call.Args[0]))...)
	default:
		return false
	}
	return true
}

func splitNames(list string) []string {
	return slices.DeleteFunc(strings.Split(list, "; "), func(name string) bool { return name == "" })
}

// isWitness reports whether a table holds witnesses: ghost state that only the proof uses, and that no server has.
func isWitness(table *types.Named) bool {
	return slices.Contains([]string{"witness", "holding", "readWitness"}, table.Obj().Name())
}
