package harness

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// A callSite is the file and function of the user's test.
type callSite struct{ file, function string }

func (c callSite) packageName() string {
	if f := parseFile(c.file); f != nil {
		return f.Name.Name
	}
	importPath, _ := splitFunction(c.function)
	return importName(importPath)
}

// splitFunction splits a function's full name, as the runtime reports it, into the import path and the name within the
// package.
func splitFunction(full string) (importPath, name string) {
	slash := strings.LastIndex(full, "/") + 1
	last, name, _ := strings.Cut(full[slash:], ".")
	return full[:slash] + strings.ReplaceAll(last, "%2e", "."), name
}

// importName guesses a package's name by convention.
func importName(importPath string) string {
	name := path.Base(regexp.MustCompile(`[/.]v\d+$`).ReplaceAllString(importPath, ""))
	return strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(name, "go-"), "-go"), "-", "")
}

// A userSource copies the user's functions into the generated test.
type userSource struct {
	callSite
	// imports maps package names to import paths, for the packages that the user's functions may need.
	imports map[string]string
	// copied holds the declarations of the local variables that the functions use, by their offset in the file.
	copied map[int]string
}

var closureName = regexp.MustCompile(`\.func\d|-fm$|\[`)

// declare returns the statement that assigns one of the user's functions to a variable.
func (u *userSource) declare(variable string, function any) string {
	f := runtime.FuncForPC(reflect.ValueOf(function).Pointer())
	if importPath, name := splitFunction(f.Name()); !closureName.MatchString(f.Name()) {
		if own, _ := splitFunction(u.function); importPath != own {
			u.imports[importName(importPath)] = importPath
			name = regexp.MustCompile(`^(\(\*)?`).ReplaceAllString(name, "${1}"+importName(importPath)+".")
		}
		return variable + " := " + name + "\n"
	}
	name, line := f.FileLine(f.Entry())
	if file := parseFile(name); file != nil {
		if found := file.literalAt(line, reflect.TypeOf(function)); found != nil {
			u.copyContext(file, found)
			return variable + " := " + file.textOf(found) + "\n"
		}
	}
	return fmt.Sprintf("%s := nil // put the Subject's function here: its source was not found\n", variable)
}

// copyContext notes the imports of a function literal's file, and the declarations of the local variables that the
// literal uses.
func (u *userSource) copyContext(file *sourceFile, literal *ast.FuncLit) {
	for _, spec := range file.Imports {
		importPath, _ := strconv.Unquote(spec.Path.Value)
		if spec.Name != nil {
			u.imports[spec.Name.Name] = importPath
		} else {
			u.imports[importName(importPath)] = importPath
		}
	}
	used := map[string]bool{}
	addNames(used, literal)
	for _, statement := range slices.Backward(file.statementsBefore(literal)) {
		if slices.ContainsFunc(declaredBy(statement), func(name string) bool { return used[name] }) {
			addNames(used, statement)
			u.copied[file.set.Position(statement.Pos()).Offset] = file.textOf(statement) + "\n"
		}
	}
}

// locals returns the declarations that the copied functions need.
func (u *userSource) locals() string {
	var text strings.Builder
	for _, offset := range slices.Sorted(maps.Keys(u.copied)) {
		text.WriteString(u.copied[offset])
	}
	return text.String()
}

// addNames adds the names that a node uses without declaring them, as far as syntax shows.
func addNames(names map[string]bool, node ast.Node) {
	own := map[string]bool{}
	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		for _, name := range declaredBy(n) {
			own[name] = true
		}
		switch n := n.(type) {
		case *ast.SelectorExpr:
			ast.Inspect(n.X, visit)
			return false
		case *ast.Ident:
			names[n.Name] = names[n.Name] || !own[n.Name]
		}
		return true
	}
	ast.Inspect(node, visit)
}

// declaredBy returns the names that a statement or a parameter declares.
func declaredBy(node ast.Node) (names []string) {
	var declared []*ast.Ident
	switch n := node.(type) {
	case *ast.Field:
		declared = n.Names
	case *ast.AssignStmt:
		for _, left := range n.Lhs {
			if name, is := left.(*ast.Ident); is && n.Tok == token.DEFINE {
				declared = append(declared, name)
			}
		}
	case *ast.DeclStmt:
		for inner := range ast.Preorder(n) {
			if values, is := inner.(*ast.ValueSpec); is {
				declared = append(declared, values.Names...)
			}
		}
	}
	for _, name := range declared {
		if name.Name != "_" {
			names = append(names, name.Name)
		}
	}
	return names
}

// packagesIn returns every expression that precedes a dot in code. These include the names of all packages that code
// uses.
func packagesIn(code string) map[string]bool {
	names := map[string]bool{}
	file, err := parser.ParseFile(token.NewFileSet(), "", "package p\n"+code, parser.SkipObjectResolution)
	if err != nil {
		return names
	}
	for node := range ast.Preorder(file) {
		if selector, is := node.(*ast.SelectorExpr); is {
			names[types.ExprString(selector.X)] = true
		}
	}
	return names
}

type sourceFile struct {
	*ast.File
	set  *token.FileSet
	text []byte
}

// parseFile parses a Go source file, and returns nil if the file can't be read or parsed.
func parseFile(name string) *sourceFile {
	text, err := os.ReadFile(name)
	if err != nil {
		// With -trimpath, the name is not a real path. A test runs in its package's directory, so the base name may
		// work.
		text, _ = os.ReadFile(filepath.Base(name))
	}
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, string(text), parser.SkipObjectResolution)
	if err != nil {
		return nil
	}
	return &sourceFile{file, set, text}
}

func (f *sourceFile) textOf(n ast.Node) string {
	return string(f.text[f.set.Position(n.Pos()).Offset:f.set.Position(n.End()).Offset])
}

// literalAt returns the innermost function literal that surrounds a line and whose signature resembles the given type,
// or nil.
func (f *sourceFile) literalAt(line int, of reflect.Type) (found *ast.FuncLit) {
	for node := range ast.Preorder(f.File) {
		literal, is := node.(*ast.FuncLit)
		if !is || f.set.Position(node.Pos()).Line > line || f.set.Position(node.End()).Line < line ||
			literal.Type.Params.NumFields() != of.NumIn() || literal.Type.Results.NumFields() != 1 {
			continue
		}
		result := types.ExprString(literal.Type.Results.List[0].Type)
		if (result == "any" || result == "interface{}") == (of.Out(0) == reflect.TypeFor[any]()) {
			found = literal
		}
	}
	return found
}

// statementsBefore returns the statements that precede a node in the blocks around it.
func (f *sourceFile) statementsBefore(n ast.Node) (before []ast.Stmt) {
	for node := range ast.Preorder(f.File) {
		if block, is := node.(*ast.BlockStmt); is && block.Pos() < n.Pos() && n.End() < block.End() {
			for _, statement := range block.List {
				if statement.End() < n.Pos() {
					before = append(before, statement)
				}
			}
		}
	}
	return before
}
