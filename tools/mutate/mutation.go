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
	// name consists of the package, the function, the kind of mutation and the mutated code. It has no line number, so
	// that it stays valid when other parts of the file change.
	name     string
	lock     bool // whether it omits locking, which usually only the race detector notices
	file     *sourceFile
	line     int
	function string // the source text of the enclosing declaration
	edits    []edit
	number   int // identifies the mutation within one build, counting from 1
}

// A finder lists the mutations of a package, file by file. A mutation of an outer statement or expression comes before
// the mutations nested in it.
type finder struct {
	file      *sourceFile
	types     *types.Info
	counts    map[string]int // how often each name has occurred in the package, for numbering duplicates
	declared  ast.Decl       // the top-level declaration that is being visited
	mutations []*mutation
}

// codeMax is how many characters of the mutated code a mutation's name includes at most.
const codeMax = 90

func (f *finder) add(node ast.Node, kind, code string, edits ...edit) *mutation {
	name := fmt.Sprintf("%s %s: %s %.*s", f.file.folder, declaredName(f.declared), kind, codeMax, strings.Join(strings.Fields(code), " "))
	name = strings.TrimSpace(name)
	f.counts[name]++
	if f.counts[name] > 1 {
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

// visit adds the mutations of one syntax node. It is the callback for [ast.Inspect], so it returns false to skip the
// node's children.
func (f *finder) visit(node ast.Node) bool {
	if expression, is := node.(ast.Expr); is && f.types.Types[expression].Value != nil {
		return false // A mutated expression is no longer constant, so it might not compile here.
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
			return false // This code runs only under tools/stacksim, and is left out of a normal build.
		}
		f.falsifyCondition(n.Init, n.Cond)
	case *ast.SwitchStmt:
		f.cases(n)
	case *ast.BinaryExpr:
		f.dropOperands(n)
		f.comparison(n)
	case *ast.CallExpr:
		f.swapMinMax(n)
		// Skip the arguments of an assertion. It holds in correct code, so no test would notice if it were weakened.
		return !isAssertion(f.file.code(n))
	}
	return true
}

func isAssertion(code string) bool {
	return strings.HasPrefix(code, "assert(") || strings.HasPrefix(code, "probe.Invariant(")
}

// statements adds a mutation that omits a statement, for each statement in the list that [finder.optional] accepts.
// Calls that lock and unlock a mutex are instead omitted together, by [finder.omitLocking].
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

// mutexCall returns the mutex expression and the method's name if a statement locks or unlocks a mutex. Otherwise both
// results are empty.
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

// omitLocking adds one mutation that omits all of a function's calls to lock and unlock a mutex. Omitting a single call
// would only cause a crash or a deadlock, which says nothing about whether the lock is needed.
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

// falsifyCondition adds a mutation that makes the condition of an if or a case always false.
func (f *finder) falsifyCondition(before ast.Stmt, condition ast.Expr) {
	code := f.file.code(condition)
	if before != nil {
		code = f.file.code(before) + "; " + code
	}
	if f.isBoolVariable(condition) {
		f.add(condition, "never", code, around(condition, "((", ") && !§.On(¶))")...)
	}
}

// isBoolVariable reports whether a condition is not constant and has the plain type bool, rather than a named type.
func (f *finder) isBoolVariable(condition ast.Expr) bool {
	found := f.types.Types[condition]
	_, plain := found.Type.(*types.Basic)
	return plain && found.Value == nil
}

// dropOperands adds a mutation for each operand of && and ||, which makes the expression ignore that operand.
func (f *finder) dropOperands(e *ast.BinaryExpr) {
	after, logical := map[token.Token]string{token.LAND: ") || §.On(¶))", token.LOR: ") && !§.On(¶))"}[e.Op]
	for _, operand := range []ast.Expr{e.X, e.Y} {
		if inner, is := operand.(*ast.BinaryExpr); logical && f.isBoolVariable(operand) && (!is || inner.Op != e.Op) {
			f.add(operand, "without", e.Op.String()+" "+f.file.code(operand), around(operand, "((", after)...)
		}
	}
}

// comparisons maps an operator to the function of package switches that replaces it, and to the mutated operator.
var comparisons = map[token.Token][2]string{
	token.LSS: {"Less", "<="}, token.GTR: {"Greater", ">="}, token.LEQ: {"AtMost", "<"}, token.GEQ: {"AtLeast", ">"},
	token.EQL: {"Equal", ">="}, token.NEQ: {"Unequal", ">"},
}

// comparison adds a mutation that moves a boundary, for example from < to <=. It mutates == and != only between Raft
// terms: == becomes >= and != becomes >, so that the code mistakes some different terms for equal terms.
func (f *finder) comparison(e *ast.BinaryExpr) {
	change, is := comparisons[e.Op]
	isEquality := e.Op == token.EQL || e.Op == token.NEQ
	if !is || !f.isBoolVariable(e) || (isEquality && (!f.isRaftTerm(e.X) || !f.isRaftTerm(e.Y))) {
		return
	}
	comma := edit{from: e.OpPos, to: e.OpPos + token.Pos(len(e.Op.String())), text: ","}
	f.add(e, change[1]+" in", f.file.code(e), append(around(e, "§."+change[0]+"(¶, ", ")"), comma)...)
}

// isRaftTerm guesses from an expression's type or name whether the expression is a Raft term.
func (f *finder) isRaftTerm(e ast.Expr) bool {
	found := f.types.Types[e]
	basic, is := found.Type.Underlying().(*types.Basic)
	return is && basic.Info()&types.IsInteger != 0 && found.Value == nil &&
		(strings.HasSuffix(found.Type.String(), ".Term") || strings.HasSuffix(strings.ToLower(f.file.code(e)), "term"))
}

// swapMinMax adds a mutation that turns a call of the built-in min into max, or the reverse.
func (f *finder) swapMinMax(call *ast.CallExpr) {
	if i := slices.Index([]string{"min", "max"}, f.file.code(call.Fun)); i >= 0 && f.types.Types[call.Fun].IsBuiltin() {
		f.add(call, []string{"max", "min"}[i]+" for", f.file.code(call),
			edit{from: call.Pos(), to: call.Lparen + 1, text: []string{"§.Min(¶, ", "§.Max(¶, "}[i]})
	}
}
