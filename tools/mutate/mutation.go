//go:build linux

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// A mutation is one small change of a function.
type mutation struct {
	// name is the package, the function, the kind and the code, so it outlives changes
	// elsewhere in the file.
	name     string
	lock     bool // only the race detector is likely to notice it
	file     *sourceFile
	line     int
	function string // the source of the declaration that holds it
	edits    []edit
	number   int // in the build, from 1
}

// A finder lists the mutations of one file, outer ones before those inside of them.
type finder struct {
	file      *sourceFile
	types     *types.Info
	counts    map[string]int // of names in the package
	declared  ast.Decl
	mutations []*mutation
}

// codeMax limits the code that a name quotes, in characters.
const codeMax = 90

func (f *finder) add(node ast.Node, kind, code string, edits ...edit) *mutation {
	name := fmt.Sprintf("%s %s: %s %.*s", f.file.folder, declaredName(f.declared), kind, codeMax, strings.Join(strings.Fields(code), " "))
	name = strings.TrimSpace(name)
	if f.counts[name]++; f.counts[name] > 1 {
		name += fmt.Sprintf(" #%d", f.counts[name])
	}
	m := &mutation{name: name, file: f.file, line: f.file.positions.Line(node.Pos()), function: f.file.code(f.declared), edits: edits}
	f.mutations = append(f.mutations, m)
	return m
}

func declaredName(declared ast.Decl) string {
	function, is := declared.(*ast.FuncDecl)
	switch {
	case !is:
		return "var"
	case function.Recv == nil:
		return function.Name.Name
	}
	return strings.TrimPrefix(types.ExprString(function.Recv.List[0].Type), "*") + "." + function.Name.Name
}

// visit is for [ast.Inspect].
func (f *finder) visit(node ast.Node) bool {
	if expression, is := node.(ast.Expr); is && f.types.Types[expression].Value != nil {
		return false // a constant has to stay one
	}
	switch n := node.(type) {
	case *ast.FuncDecl:
		return n.Name.Name != "assert"
	case *ast.BlockStmt:
		f.statements(n.List)
	case *ast.CaseClause:
		f.statements(n.Body)
	case *ast.CommClause:
		f.statements(n.Body)
	case *ast.IfStmt:
		if strings.HasPrefix(f.file.code(n.Cond), "probe.Enabled") {
			return false // only the simulator's build has this code
		}
		f.falsifyCondition(n.Init, n.Cond)
	case *ast.SwitchStmt:
		f.cases(n)
	case *ast.BinaryExpr:
		f.dropOperands(n)
		f.comparison(n)
	case *ast.CallExpr:
		f.swapMinMax(n)
		return !isAssertion(f.file.code(n)) // no input makes an assertion fail, so no test can miss it
	}
	return true
}

func isAssertion(code string) bool {
	return strings.HasPrefix(code, "assert(") || strings.HasPrefix(code, "probe.Invariant(")
}

// statements leaves out each statement that the compiler can do without.
func (f *finder) statements(list []ast.Stmt) {
	for _, statement := range list {
		_, method := f.mutexCall(statement)
		switch {
		case method == "Lock" || method == "RLock":
			f.omitLocking(statement)
		case method == "" && f.optional(statement):
			f.add(statement, "omit", f.file.code(statement), omit(statement)...)
		}
	}
}

func omit(statement ast.Stmt) []edit { return around(statement, "if !§.On(¶) { ", " }") }

func (f *finder) optional(statement ast.Stmt) bool {
	switch s := statement.(type) {
	case *ast.ExprStmt:
		code := f.file.code(s)
		return !strings.HasPrefix(code, "panic(") && !isAssertion(code)
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.BranchStmt:
		return s.Tok == token.BREAK || s.Tok == token.CONTINUE
	case *ast.IncDecStmt, *ast.SendStmt, *ast.GoStmt, *ast.DeferStmt:
		return true
	}
	return false
}

// mutexCall returns the mutex and the method if a statement locks or unlocks one.
func (f *finder) mutexCall(node ast.Node) (mutex, method string) {
	switch node.(type) {
	case *ast.ExprStmt, *ast.DeferStmt:
		for _, method := range []string{"Lock", "Unlock", "RLock", "RUnlock"} {
			if mutex, is := strings.CutSuffix(f.file.code(node), "."+method+"()"); is {
				return strings.TrimPrefix(mutex, "defer "), method
			}
		}
	}
	return "", ""
}

// omitLocking leaves out a function's uses of a mutex together: one alone would merely crash.
func (f *finder) omitLocking(statement ast.Stmt) {
	mutex, _ := f.mutexCall(statement)
	var uses []ast.Stmt
	for node := range ast.Preorder(f.declared) {
		if use, is := node.(ast.Stmt); is {
			if other, _ := f.mutexCall(use); other == mutex {
				uses = append(uses, use)
			}
		}
	}
	if uses[0] != statement {
		return
	}
	m := f.add(statement, "no lock", mutex)
	m.lock = true
	for _, use := range uses {
		m.edits = append(m.edits, omit(use)...)
	}
}

func (f *finder) cases(s *ast.SwitchStmt) {
	for _, statement := range s.Body.List {
		if clause, is := statement.(*ast.CaseClause); is && s.Tag == nil && len(clause.List) == 1 {
			f.falsifyCondition(nil, clause.List[0])
		}
	}
}

// falsifyCondition makes the condition of an if or a case false.
func (f *finder) falsifyCondition(before ast.Stmt, condition ast.Expr) {
	code := f.file.code(condition)
	if before != nil {
		code = f.file.code(before) + "; " + code
	}
	if f.isBoolVariable(condition) {
		f.add(condition, "never", code, around(condition, "((", ") && !§.On(¶))")...)
	}
}

// isBoolVariable reports whether a condition is a plain bool that is not constant.
func (f *finder) isBoolVariable(condition ast.Expr) bool {
	found := f.types.Types[condition]
	_, plain := found.Type.(*types.Basic)
	return plain && found.Value == nil
}

// dropOperands ignores each operand of && and ||.
func (f *finder) dropOperands(e *ast.BinaryExpr) {
	after, logical := map[token.Token]string{token.LAND: ") || §.On(¶))", token.LOR: ") && !§.On(¶))"}[e.Op]
	for _, operand := range []ast.Expr{e.X, e.Y} {
		if inner, is := operand.(*ast.BinaryExpr); logical && f.isBoolVariable(operand) && (!is || inner.Op != e.Op) {
			f.add(operand, "without", e.Op.String()+" "+f.file.code(operand), around(operand, "((", after)...)
		}
	}
}

// comparisons has, by operator, the function of package switches and the mutated operator.
var comparisons = map[token.Token][2]string{
	token.LSS: {"Less", "<="}, token.GTR: {"Greater", ">="}, token.LEQ: {"AtMost", "<"}, token.GEQ: {"AtLeast", ">"},
	token.EQL: {"Equal", ">="}, token.NEQ: {"Unequal", ">"},
}

// comparison moves a boundary, or takes a different term for the same.
func (f *finder) comparison(e *ast.BinaryExpr) {
	change, is := comparisons[e.Op]
	if !is || !f.isBoolVariable(e) || (e.Op == token.EQL || e.Op == token.NEQ) && (!f.term(e.X) || !f.term(e.Y)) {
		return
	}
	comma := edit{from: e.OpPos, to: e.OpPos + token.Pos(len(e.Op.String())), text: ","}
	f.add(e, change[1]+" in", f.file.code(e), append(around(e, "§."+change[0]+"(¶, ", ")"), comma)...)
}

func (f *finder) term(e ast.Expr) bool {
	found := f.types.Types[e]
	basic, is := found.Type.Underlying().(*types.Basic)
	return is && basic.Info()&types.IsInteger != 0 && found.Value == nil &&
		(strings.HasSuffix(found.Type.String(), ".Term") || strings.HasSuffix(strings.ToLower(f.file.code(e)), "term"))
}

// swapMinMax exchanges min and max.
func (f *finder) swapMinMax(call *ast.CallExpr) {
	if i := slices.Index([]string{"min", "max"}, f.file.code(call.Fun)); i >= 0 && f.types.Types[call.Fun].IsBuiltin() {
		f.add(call, []string{"max", "min"}[i]+" for", f.file.code(call),
			edit{from: call.Pos(), to: call.Lparen + 1, text: []string{"§.Min(¶, ", "§.Max(¶, "}[i]})
	}
}
