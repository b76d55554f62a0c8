package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// A value is the symbolic result of a Go expression. It has one of three forms: an SMT term (text and sort), a struct
// (fields), or a pointer to a row of one of the tables in which the specification keeps its state (table and keys). A
// sort is what SMT-LIB calls a type.
type value struct {
	text, sort string
	fields     map[string]value
	table      *types.Named
	keys       []value
}

// A translator turns the Go code of the specification into SMT terms, by executing that code symbolically.
type translator struct {
	*source
	definitions definitions
	variables   map[types.Object]value
	versions    map[string]string                     // the SMT function for the latest value of each assigned field
	allZero     bool                                  // whether the state is the initial state, in which every field is zero
	symbols     int                                   // counts the generated symbols, to give each a unique name
	notes       *formula                              // the formula being translated, which collects hints for the solvers; or nil
	reads       func(table *types.Named, at ast.Node) // if not nil, is called for each read of a table, to reject forbidden reads
	execution
}

func newTranslator(s *source) *translator {
	return &translator{source: s, definitions: definitions{}, variables: map[types.Object]value{}, versions: map[string]string{}}
}

// sortOf returns the SMT sort for a Go type. Integers become mathematical integers, which never overflow.
func (t *translator) sortOf(kind types.Type, at ast.Node) string {
	if sort, own := map[string]string{"spec.Server": "Server", "spec.Set": "Servers", "spec.logID": "Log"}[kind.String()]; own {
		return sort
	}
	basic, _ := kind.Underlying().(*types.Basic)
	switch {
	case basic != nil && basic.Info()&types.IsBoolean != 0:
		return "Bool"
	case basic == nil || basic.Info()&types.IsInteger == 0:
		t.fail(at, "values of type %s can't be translated", kind)
	}
	return "Int"
}

// build returns a value of the given Go type. It calls scalar to get the SMT term for a simple type, or for each field
// of a struct.
func (t *translator) build(name string, kind types.Type, at ast.Node, scalar func(name, sort string) string) value {
	structure, is := kind.Underlying().(*types.Struct)
	if !is {
		sort := t.sortOf(kind, at)
		return value{text: scalar(name, sort), sort: sort}
	}
	v := value{fields: map[string]value{}}
	for field := range structure.Fields() {
		v.fields[field.Name()] = t.build(name+"."+field.Name(), field.Type(), at, scalar)
	}
	return v
}

// declare declares an uninterpreted SMT function, and returns the term that applies the function to the arguments.
func (t *translator) declare(name, sort string, arguments ...value) value {
	var sorts, texts []string
	for _, a := range arguments {
		sorts = append(sorts, a.sort)
		texts = append(texts, a.text)
	}
	t.definitions[name] = fmt.Sprintf("(declare-fun %s (%s) %s)", name, strings.Join(sorts, " "), sort)
	return value{text: apply(name, texts...), sort: sort}
}

// choose declares a new constant, and asserts a property of it. Some value must be certain to have that property,
// because a contradictory assertion would make every goal provable.
func (t *translator) choose(name, sort string, property func(constant string) string) value {
	t.symbols++
	v := t.declare(fmt.Sprintf("%s.%d", name, t.symbols), sort)
	t.definitions[v.text] += " " + apply("assert", property(v.text))
	return v
}

var operators = map[token.Token]string{
	token.LAND: "and", token.LOR: "or", token.EQL: "=", token.NEQ: "=",
	token.LSS: "<", token.LEQ: "<=", token.GTR: ">", token.GEQ: ">=", token.ADD: "+",
}

func (t *translator) evaluate(expression ast.Expr) value {
	if known := t.info.Types[expression]; known.Value != nil {
		sort := t.sortOf(known.Type, expression)
		text := known.Value.ExactString()
		if text == "0" {
			text = zeros[sort]
		} else if sort != "Int" && sort != "Bool" {
			t.fail(expression, "the only constant of type %s is zero", known.Type)
		}
		return value{text: text, sort: sort}
	}
	switch e := expression.(type) {
	case *ast.ParenExpr:
		return t.evaluate(e.X)
	case *ast.Ident:
		if v, known := t.variables[t.info.Uses[e]]; known {
			return v
		}
	case *ast.SelectorExpr:
		return t.field(t.evaluate(e.X), e)
	case *ast.CompositeLit:
		if len(e.Elts) == 0 {
			return t.build("", t.info.TypeOf(e), e, func(_, sort string) string { return zeros[sort] })
		}
	case *ast.UnaryExpr:
		if v := t.evaluate(e.X); e.Op == token.NOT {
			return value{text: not(v.text), sort: "Bool"}
		} else if e.Op == token.AND && v.fields != nil {
			return v // Nothing can be assigned through a pointer to a struct, so the struct itself can stand for the pointer.
		}
	case *ast.BinaryExpr:
		a := t.evaluate(e.X)
		b := t.evaluate(e.Y)
		operator := operators[e.Op]
		if operator == "" || a.sort == "" || (operator != "=" && a.sort != "Int" && a.sort != "Bool") {
			break
		}
		text := apply(operator, a.text, b.text)
		if e.Op == token.NEQ {
			text = not(text)
		}
		return value{text: text, sort: t.sortOf(t.info.TypeOf(e), e)}
	case *ast.CallExpr:
		return t.call(e)
	}
	t.fail(expression, "%s can't be translated", types.ExprString(expression))
	return value{}
}

// field returns the value of a field of a struct, or of a row in one of the specification's state tables.
func (t *translator) field(of value, e *ast.SelectorExpr) value {
	if v, has := of.fields[e.Sel.Name]; has {
		return v
	}
	if of.table == nil {
		t.fail(e, "%s is no field of a row", types.ExprString(e))
	}
	if t.reads != nil {
		t.reads(of.table, e)
	}
	name := of.table.Obj().Name() + "." + e.Sel.Name
	sort := t.sortOf(t.info.TypeOf(e), e)
	v := t.declare(name, sort, of.keys...)
	if t.allZero && t.ownerOf(of.table) != "" {
		v.text = zeros[sort]
	} else if version, written := t.versions[name]; written {
		v.text = strings.Replace(v.text, name, version, 1)
	}
	return v
}

// ownerOf returns which kind of method of the specification may write a table: "events" (the methods that record the
// history) for the tables of history.go, "actions" for the tables of state.go, and "" for any other table.
func (t *translator) ownerOf(table *types.Named) string {
	return map[string]string{"history.go": "events", "state.go": "actions"}[t.fileOf(table.Obj().Pos())]
}

// arguments evaluates the receiver and the arguments of a call. It skips the *State, because the translator itself
// keeps track of the state.
func (t *translator) arguments(call *ast.CallExpr) (all []value) {
	expressions := call.Args
	if method, is := call.Fun.(*ast.SelectorExpr); is {
		expressions = append([]ast.Expr{method.X}, expressions...)
	}
	for _, e := range expressions {
		if !isState(t.info.TypeOf(e)) {
			all = append(all, t.evaluate(e))
		}
	}
	return all
}

func (t *translator) bind(parameters []types.Object, arguments ...value) {
	for n, p := range parameters {
		t.variables[p] = arguments[n]
	}
}

func (t *translator) call(call *ast.CallExpr) value {
	name, f := t.callee(call)
	switch {
	case f == nil && (name == "min" || name == "max") && len(call.Args) == 2 && t.sortOf(t.info.TypeOf(call), call) == "Int":
		a := t.evaluate(call.Args[0]).text
		b := t.evaluate(call.Args[1]).text
		return value{text: ite(apply(map[string]string{"min": "<", "max": ">"}[name], a, b), a, b), sort: "Int"}
	case f == nil:
		t.fail(call, "a call of %s can't be translated", types.ExprString(call.Fun))
	case !t.isPrimitive(f):
		t.bind(t.parameters(f.Recv, f.Type.Params), t.arguments(call)...)
		return t.result(f.Body.List, f)
	case name == "filter" || name == "firstTerm":
		return t.search(name, call)
	}
	var scalars []value
	for _, a := range t.arguments(call) {
		scalars = append(scalars, a.scalars()...)
	}
	if pointer, is := t.info.TypeOf(call).(*types.Pointer); is {
		table, _ := pointer.Elem().(*types.Named)
		return value{table: table, keys: scalars}
	}
	return t.declare("go."+name, t.sortOf(t.info.TypeOf(call), call), scalars...)
}

func (v value) scalars() (all []value) {
	if v.fields == nil {
		return []value{v}
	}
	for _, field := range v.fields {
		all = append(all, field.scalars()...)
	}
	slices.SortFunc(all, func(a, b value) int { return strings.Compare(a.text, b.text) })
	return all
}

// search translates a call of the specification's functions filter and firstTerm, which take a condition as an
// argument. The result is a new constant, with an assertion that relates the constant to the condition.
func (t *translator) search(name string, call *ast.CallExpr) value {
	if t.notes != nil || t.inLoop {
		t.fail(call, "%s can't be used in a formula or a loop", name)
	}
	condition := as[*ast.FuncLit](t.source, call.Args[0])
	meets := func(v value) string {
		t.bind(t.parameters(condition.Type.Params), v)
		return t.result(condition.Body.List, condition).text
	}
	if name == "filter" {
		i := value{text: "i?", sort: "Server"}
		set := t.evaluate(as[*ast.SelectorExpr](t.source, call.Fun).X)
		return t.choose("chosen", "Servers", func(chosen string) string {
			has := apply("go.has", chosen, i.text)
			return forall([]value{i}, apply("=", has, and(t.declare("go.has", "Bool", set, i).text, meets(i))), has)
		})
	}
	u := value{text: "u?", sort: "Int"}
	return t.choose("first", "Int", func(first string) string {
		found := not(apply("=", first, "0"))
		return and(implies(found, and(apply(">", first, "0"), meets(value{text: first, sort: "Int"}))),
			forall([]value{u}, implies(and(apply(">", u.text, "0"), meets(u)), and(found, apply("<=", first, u.text)))))
	})
}

// result returns the value that a function body without side effects returns. Its early returns become nested
// if-then-else terms.
func (t *translator) result(statements []ast.Stmt, of ast.Node) value {
	if len(statements) == 0 {
		t.fail(of, "this must end with a return")
	}
	first := statements[0]
	rest := statements[1:]
	if r, is := first.(*ast.ReturnStmt); is && len(r.Results) == 1 {
		return t.evaluate(r.Results[0])
	}
	if t.defineOrHint(first) {
		return t.result(rest, of)
	}
	branches := t.branches(first)
	v := t.result(rest, of)
	for _, b := range slices.Backward(branches) {
		if b.condition == nil || v.sort == "" {
			t.fail(first, "leave out the else, and return a scalar")
		}
		v.text = ite(t.evaluate(b.condition).text, t.result(b.body, first).text, v.text)
	}
	return v
}

// A branch is one arm of an if or a switch statement. An else branch has a nil condition.
type branch struct {
	condition ast.Expr
	body      []ast.Stmt
}

func (t *translator) branches(statement ast.Stmt) (all []branch) {
	switch s := statement.(type) {
	case *ast.IfStmt:
		if s.Init != nil && !t.defineOrHint(s.Init) {
			t.fail(s.Init, "only a definition can be translated here")
		}
		all = []branch{{s.Cond, s.Body.List}}
		if s.Else != nil {
			all = append(all, branch{body: as[*ast.BlockStmt](t.source, s.Else).List})
		}
		return all
	case *ast.SwitchStmt:
		for _, c := range s.Body.List {
			clause := as[*ast.CaseClause](t.source, c)
			if s.Init != nil || s.Tag != nil || len(clause.List) != 1 {
				t.fail(clause, "only a switch with one condition in each case can be translated")
			}
			all = append(all, branch{clause.List[0], clause.Body})
		}
		return all
	}
	t.fail(statement, "this statement can't be translated")
	return nil
}
