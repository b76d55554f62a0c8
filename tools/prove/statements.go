package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// An execution holds what the translator has collected while it steps through one method of the specification, such as
// the facts that hold at the current statement and the preconditions that must be proven.
type execution struct {
	known         []string       // the facts that hold here: the negated guards, and the formulas of require and assume
	preconditions []precondition // the calls of require so far, each of which must be proven
	guards        []ast.Expr     // the conditions under which the action returns an error
	without       ast.Expr       // a guard to leave out, or nil
	proving       *ast.FuncDecl  // the method of the specification that is being executed

	inEvent, inAudit, inLoop bool
}

// A precondition is a goal from a call of require. It must follow from the facts that are known at that call.
type precondition struct {
	name  string
	goal  *formula
	known []string
}

// row is the SMT parameter that stands for a table's first key when [translator.assigner] defines the new value of a
// field as a function of the keys. A loop over all logs uses this parameter as its loop variable, so that a single
// definition covers the assignments of all iterations.
var row = value{text: "key0?", sort: "Log"}

// run executes a method of the specification symbolically, with arbitrary arguments, and returns the method's
// parameters and local variables by name.
func (t *translator) run(f *ast.FuncDecl) map[string]value {
	t.proving = f
	t.inEvent = slices.Contains(t.events, f)
	for _, p := range t.parameters(f.Type.Params) {
		t.variables[p] = t.build("the."+p.Name(), p.Type(), f, func(name, sort string) string {
			if sort == "Int" && !t.inEvent {
				t.known = append(t.known, apply(">=", name, "0"))
			}
			return t.declare(name, sort).text
		})
	}
	t.reads = func(table *types.Named, at ast.Node) {
		if isWitness(table) && !t.inAudit {
			t.fail(at, "a guard or an effect reads a witness")
		}
	}
	body := f.Body.List
	if last, is := body[len(body)-1].(*ast.ReturnStmt); is && types.ExprString(last.Results[0]) == "nil" {
		body = body[:len(body)-1]
	}
	t.execute(body, "true")
	t.reads = nil
	return t.variablesOf(f)
}

// variablesOf returns the variables of a function, without those of its loops and function literals.
func (t *translator) variablesOf(f *ast.FuncDecl) map[string]value {
	all := map[string]value{}
	ast.Inspect(f, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncLit, *ast.RangeStmt:
			return false
		case *ast.Ident:
			if v, has := t.variables[t.info.Defs[n]]; has {
				all[n.Name] = v
			}
		}
		return true
	})
	return all
}

// execute translates statements in order, and records their effects on the symbolic state. The parameter reached is the
// path condition: an SMT term that is true exactly when the statements run.
func (t *translator) execute(statements []ast.Stmt, reached string) {
	for _, statement := range statements {
		switch s := statement.(type) {
		case *ast.AssignStmt:
			t.assignAll(s, reached)
		case *ast.IncDecStmt:
			if v := t.evaluate(s.X); s.Tok == token.INC && v.sort == "Int" {
				t.assigner(s.X, reached)(value{text: apply("+", v.text, "1"), sort: "Int"})
			} else {
				t.fail(s, "only an integer's increment can be translated")
			}
		case *ast.ExprStmt:
			t.perform(as[*ast.CallExpr](t.source, s.X), reached)
		case *ast.RangeStmt:
			// The loop may write only witnesses (ghost state for the proof), so no theorem about servers depends on the
			// order of its iterations.
			if !t.inAudit || t.inLoop || types.ExprString(s.X) != "s.logs()" {
				t.fail(s, "the only loop that can be translated is one over s.logs() that writes witnesses")
			}
			t.variables[t.info.Defs[as[*ast.Ident](t.source, s.Key)]] = row
			t.inLoop = true
			t.execute(s.Body.List, reached)
			t.inLoop = false
		default:
			t.executeBranches(t.branches(s), reached)
		}
	}
}

// executeBranches executes an if or a switch statement. A branch that only returns an error is a guard. The proof does
// not follow that branch, and assumes from there on that its condition is false.
func (t *translator) executeBranches(branches []branch, reached string) {
	for _, b := range branches {
		var refusal *ast.ReturnStmt
		if len(b.body) == 1 {
			refusal, _ = b.body[0].(*ast.ReturnStmt)
		}
		switch {
		case b.condition == nil:
			t.execute(b.body, reached)
		case types.ExprString(b.condition) == "s.audited" && len(branches) == 1 && !t.inAudit:
			t.inAudit = true
			t.execute(b.body, reached)
			t.inAudit = false
		case refusal != nil:
			if len(t.versions) > 0 || t.inAudit || t.inEvent || refusal.Pos() < t.proving.Pos() || refusal.Pos() > t.proving.End() {
				t.fail(refusal, "only an action itself may refuse, and only before its first effect")
			}
			t.checkReadsOnly(refusal, false)
			t.guard(b.condition, reached)
		default:
			condition := t.named("if", t.evaluate(b.condition)).text
			t.execute(b.body, and(reached, condition))
			reached = and(reached, not(condition))
		}
	}
}

func (t *translator) guard(refused ast.Expr, reached string) {
	if either, is := refused.(*ast.BinaryExpr); is && either.Op == token.LOR {
		t.guard(either.X, reached)
		t.guard(either.Y, reached)
		return
	}
	t.guards = append(t.guards, refused)
	if refused != t.without {
		t.known = append(t.known, implies(reached, not(t.evaluate(refused).text)))
	}
}

// named replaces a complex value with a new constant that equals it. A value is complex if it contains an assigned
// field or an if-then-else term, because those are long to repeat and can't appear in a trigger.
func (t *translator) named(name string, v value) value {
	if t.inLoop || (!strings.Contains(v.text, "!") && !strings.Contains(v.text, "(ite ")) {
		return v
	}
	return t.choose(name, v.sort, func(constant string) string { return apply("=", constant, v.text) })
}

func (t *translator) assignAll(s *ast.AssignStmt, reached string) {
	if t.defineOrHint(s) {
		for _, left := range s.Lhs {
			variable := t.info.Defs[as[*ast.Ident](t.source, left)]
			t.variables[variable] = t.named(variable.Name(), t.variables[variable])
		}
		return
	}
	if s.Tok != token.ASSIGN || len(s.Lhs) != len(s.Rhs) {
		t.fail(s, "only = and := with a value for each variable can be translated")
	}
	var places []func(value)
	var values []value
	for n, left := range s.Lhs {
		places = append(places, t.assigner(left, reached))
		values = append(values, t.evaluate(s.Rhs[n]))
	}
	for n, assign := range places {
		assign(values[n])
	}
}

// assigner returns a function that assigns a value to left, which is a local variable or a field of a row in a state
// table.
func (t *translator) assigner(left ast.Expr, reached string) func(value) {
	sort := t.sortOf(t.info.TypeOf(left), left)
	if name, local := left.(*ast.Ident); local && !t.inAudit {
		old := t.evaluate(name)
		return func(v value) {
			t.variables[t.info.Uses[name]] = t.named(name.Name, value{text: ite(reached, v.text, old.text), sort: sort})
		}
	}
	field := as[*ast.SelectorExpr](t.source, left)
	of := t.evaluate(field.X)
	if of.table == nil || t.ownerOf(of.table) != map[bool]string{true: "events", false: "actions"}[t.inEvent] || isWitness(of.table) != t.inAudit {
		t.fail(left, "%s must not be written here: events write the history, audited code writes witnesses, and actions write the rest", types.ExprString(left))
	}
	return func(v value) {
		each := value{table: of.table}
		here := []string{reached}
		for n, key := range of.keys {
			each.keys = append(each.keys, value{text: fmt.Sprintf("key%d?", n), sort: key.sort})
			if key.text != each.keys[n].text {
				here = append(here, apply("=", each.keys[n].text, key.text))
			}
		}
		if t.inLoop && of.keys[0].text != row.text {
			t.fail(left, "a loop may only write the row of its own entry")
		}
		t.symbols++
		name := of.table.Obj().Name() + "." + field.Sel.Name
		version := fmt.Sprintf("%s!%d", name, t.symbols)
		t.definitions[version] = fmt.Sprintf("(define-fun %s (%s) %s %s)", version, binders(each.keys), sort, ite(and(here...), v.text, t.field(each, field).text))
		t.versions[name] = version
	}
}

// perform executes a call that has no result. A call of require or assume adds a fact. Any other function, such as an
// event (a method of spec/history.go), is inlined.
func (t *translator) perform(call *ast.CallExpr, reached string) {
	name, f := t.callee(call)
	switch {
	case f == nil || f.Type.Results != nil || t.isPrimitive(f) || t.inLoop:
		t.fail(call, "this call can't be translated")
	case name == "require" || name == "assume":
		text := as[*ast.FuncLit](t.source, call.Args[1])
		if name == "assume" && (!t.inEvent || !slices.Contains(assumptions, t.stringOf(call.Args[0]))) {
			t.fail(call, "only an event may assume something, and only what is listed in assumptions")
		}
		if name == "require" && !slices.Contains(t.events, t.proving) {
			goal := t.formula(text, nil, true)
			goal.body = implies(reached, goal.body)
			t.preconditions = append(t.preconditions, precondition{t.stringOf(call.Args[0]), goal, slices.Clone(t.known)})
		}
		t.learn(t.formula(text, nil, false), reached)
		return
	}
	arguments := t.arguments(call)
	for n, p := range t.parameters(f.Recv, f.Type.Params) {
		t.variables[p] = t.named(p.Name(), arguments[n])
	}
	if !slices.Contains(t.events, f) {
		t.execute(f.Body.List, reached)
		return
	}
	if t.inEvent || t.inAudit {
		t.fail(call, "only an action's effects may call an event")
	}
	before := maps.Clone(t.versions)
	t.inEvent = true
	t.execute(f.Body.List, reached)
	t.inEvent = false
	// The called method has its own proof, which derives intermediate results (steps) from the method's preconditions.
	// The caller must prove those preconditions, so it may assume the steps that have no variables.
	after := t.versions
	reads := t.reads
	t.versions = before
	t.reads = nil
	for _, step := range t.stepsOf(name) {
		if proven := t.formula(step.text, t.variablesOf(f), false); len(proven.variables) == 0 {
			t.learn(proven, reached)
		}
	}
	t.versions = after
	t.reads = reads
}

func (t *translator) learn(f *formula, reached string) {
	f.body = implies(reached, f.body)
	t.known = append(t.known, f.fact())
}

func (s *source) stepsOf(action string) []lemma {
	return slices.DeleteFunc(slices.Clone(s.hints), func(h lemma) bool { return h.action != action || h.text.Type.Results == nil })
}
