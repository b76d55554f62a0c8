package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
)

// primitiveFiles contain the functions that are not translated. The solvers know only what the axioms say about them.
var primitiveFiles = []string{"log.go", "set.go", "tables.go"}

// notActions are the exported methods of State that are not translated. Init and InitAudited reset the whole state to
// zero, and the others may change the state of servers only by calling an action.
var notActions = []string{"Audit", "Entry", "Init", "InitAudited", "Persist", "View"}

// assumptions names the two axioms about a new log entry. Unlike the other axioms, they are stated in recordEntry in
// spec/history.go, which creates the entry.
var assumptions = []string{"a new entry is as it was ordered", "nothing is between a log and its new entry"}

// lemmaLists names the variables of package spec that hold lemmas, each with its heading in spec/LEMMAS.md.
var lemmaLists = [][2]string{
	{"theorems", "Theorems"},
	{"historyLemmas", "The invariant: history"},
	{"historyTheorems", "What follows from it"},
	{"serverLemmas", "The invariant: servers and messages"},
	{"axioms", "Axioms, which are tested and not proven"},
}

// A source is package spec, parsed and type-checked.
type source struct {
	positions *token.FileSet
	info      *types.Info
	scope     *types.Scope
	functions map[types.Object]*ast.FuncDecl
	lemmas    map[string][]lemma // the lemmas, by the name of the variable that lists them
	hints     []lemma
	events    []*ast.FuncDecl // the methods that update the history, which only actions call
	actions   []*ast.FuncDecl
}

// A lemma is a named formula from package spec. The same type also represents a hint for the solvers from
// spec/hints.go.
type lemma struct {
	name, says string
	action     string // for a hint: the method of the specification to whose proof the hint applies
	text       *ast.FuncLit
}

// A sourceError reports that the specification uses a construct which can't be translated.
type sourceError struct{ error }

func (s *source) fail(at ast.Node, format string, arguments ...any) {
	panic(sourceError{fmt.Errorf("%s: %s", s.positions.Position(at.Pos()), fmt.Sprintf(format, arguments...))})
}

// recoverSourceError must be deferred. It recovers from the panic that fail raises, and stores the error in *err.
func recoverSourceError(err *error) {
	switch failure := recover().(type) {
	case nil:
	case sourceError:
		*err = failure.error
	default:
		panic(failure)
	}
}

// load reads the package in a directory.
func load(directory string) (s *source, err error) {
	defer recoverSourceError(&err)
	s = &source{
		positions: token.NewFileSet(), functions: map[types.Object]*ast.FuncDecl{}, lemmas: map[string][]lemma{},
		info: &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}},
	}
	names, _ := filepath.Glob(filepath.Join(directory, "*.go")) // A malformed pattern finds no files, which is reported below.
	var files []*ast.File
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(s.positions, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	// Nothing that is translated uses another package, so imports are not resolved.
	configuration := types.Config{Error: func(e error) {
		if text := e.Error(); !strings.Contains(text, "could not import") && !strings.HasSuffix(text, "undefined: rand") {
			err = errors.Join(err, e)
		}
	}}
	checked, _ := configuration.Check("spec", s.positions, files, s.info) // The Error callback above collects the errors.
	if err != nil {
		return nil, err
	}
	s.scope = checked.Scope()
	for _, file := range files {
		ast.Inspect(file, s.collect)
	}
	if len(s.actions) == 0 || len(s.lemmas["theorems"]) == 0 {
		return nil, fmt.Errorf("there is no specification in %s: run this in the repository's root, or give -spec", directory)
	}
	for _, f := range s.functions {
		if name := f.Name.Name; f.Name.IsExported() && !slices.Contains(s.actions, f) && !slices.Contains([]string{"Init", "InitAudited", "Audit"}, name) {
			s.checkReadsOnly(f.Body, true)
		}
	}
	return s, nil
}

// collect records a declaration if it is a function, a list of lemmas or a list of hints. It is the callback for
// [ast.Inspect].
func (s *source) collect(node ast.Node) bool {
	switch d := node.(type) {
	case *ast.FuncDecl:
		s.functions[s.info.Defs[d.Name]] = d
		switch name := d.Name.Name; {
		case d.Recv == nil || types.ExprString(d.Recv.List[0].Type) != "*State":
		case s.fileOf(d.Pos()) == "history.go" && !d.Name.IsExported():
			s.events = append(s.events, d)
		case name == "syncWrite" || (d.Name.IsExported() && !slices.Contains(notActions, name)):
			s.actions = append(s.actions, d)
		}
		return false
	case *ast.ValueSpec:
		name := d.Names[0]
		kind := s.info.Defs[name].Type().String()
		if kind != "[]spec.lemma" && kind != "[]spec.hint" {
			return false
		}
		if kind == "[]spec.lemma" && !slices.ContainsFunc(lemmaLists, func(list [2]string) bool { return list[0] == name.Name }) {
			s.fail(name, "the lemmas of %s would not be proven: add them to an existing list", name.Name)
		}
		for _, element := range as[*ast.CompositeLit](s, d.Values[0]).Elts {
			parts := as[*ast.CompositeLit](s, element).Elts
			first := s.stringOf(parts[0])
			second := s.stringOf(parts[1])
			text := as[*ast.FuncLit](s, parts[2])
			if kind == "[]spec.hint" {
				s.hints = append(s.hints, lemma{action: first, name: second, text: text})
			} else {
				s.lemmas[name.Name] = append(s.lemmas[name.Name], lemma{name: first, says: second, text: text})
			}
		}
	}
	return true
}

// as converts a syntax node to the type Kind, and fails the translation if the node has another type.
func as[Kind ast.Node](s *source, node ast.Node) Kind {
	kind, is := node.(Kind)
	if !is {
		s.fail(node, "this is %T, but only %T can be translated here", node, kind)
	}
	return kind
}

func (s *source) stringOf(e ast.Expr) string {
	v := s.info.Types[e].Value
	if v == nil || v.Kind() != constant.String {
		s.fail(e, "this must be a constant string")
	}
	return constant.StringVal(v)
}

func (s *source) fileOf(at token.Pos) string { return filepath.Base(s.positions.Position(at).Filename) }

// callee returns the name of the called function. It also returns the function's declaration if that is in package
// spec.
func (s *source) callee(call *ast.CallExpr) (string, *ast.FuncDecl) {
	name, _ := call.Fun.(*ast.Ident)
	if selector, is := call.Fun.(*ast.SelectorExpr); is {
		name = selector.Sel
	}
	if name == nil {
		return "", nil
	}
	return name.Name, s.functions[s.info.Uses[name]]
}

// checkReadsOnly fails if code that the proof does not cover changes the state. If mayAct is true, the code may change
// the state by calling actions.
func (s *source) checkReadsOnly(code ast.Node, mayAct bool) {
	ast.Inspect(code, func(node ast.Node) bool {
		var changed []ast.Expr
		switch n := node.(type) {
		case *ast.AssignStmt:
			changed = n.Lhs
		case *ast.IncDecStmt:
			changed = []ast.Expr{n.X}
		case *ast.CallExpr:
			name, f := s.callee(n)
			if f == nil && (name == "clear" || name == "copy") {
				changed = []ast.Expr{n}
			}
			isAction := mayAct && slices.Contains(s.actions, f)
			if f != nil && !isAction && (name == "extend" || name == "zeroTables" || !s.isPrimitive(f)) {
				s.checkReadsOnly(f.Body, false)
			}
		}
		for _, e := range changed {
			if _, local := e.(*ast.Ident); !local {
				s.fail(e, "this changes the state where the proof does not see it: do it in an action")
			}
		}
		return true
	})
}

func (s *source) isPrimitive(f *ast.FuncDecl) bool {
	return slices.Contains(primitiveFiles, s.fileOf(f.Pos()))
}

// parameters returns the variables of lists of parameters, without the *State.
func (s *source) parameters(lists ...*ast.FieldList) (all []types.Object) {
	for _, list := range lists {
		if list == nil {
			continue
		}
		for _, field := range list.List {
			for _, name := range field.Names {
				if p := s.info.Defs[name]; !isState(p.Type()) {
					all = append(all, p)
				}
			}
		}
	}
	return all
}

func isState(t types.Type) bool { return t != nil && t.String() == "*spec.State" }
