package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A goPackage is the description of a package that go list -json prints.
type goPackage struct {
	ImportPath, Name, Dir, Export string
	XTestGoFiles, XTestImports    []string
	Error                         *struct{ Err string }
}

func listPackages(ctx context.Context, source string, arguments ...string) (all []*goPackage, err error) {
	text, err := output(ctx, source, withoutWorkspace, append([]string{"go", "list", "-e", "-json"}, arguments...)...)
	for from := json.NewDecoder(strings.NewReader(text)); err == nil && from.More(); {
		all = append(all, &goPackage{})
		err = from.Decode(all[len(all)-1])
	}
	return all, err
}

func isInternal(importPath string) bool { return strings.Contains(importPath+"/", "/internal/") }

func readFiles(folder string, names []string) (files map[string][]byte, err error) {
	files = map[string][]byte{}
	for _, name := range names {
		if files[name], err = os.ReadFile(filepath.Join(folder, name)); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// A pruner reduces a release's external tests to those that a user of the release could have written. It type-checks
// the tests against the release's own exported packages, so today's code can't influence which tests remain.
type pruner struct {
	positions *token.FileSet
	compiled  types.Importer
}

// newPruner compiles the given imports in the release's source, except for internal packages, and returns a pruner that
// type-checks against them.
func newPruner(ctx context.Context, source string, imports []string) (*pruner, error) {
	imports = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(imports))), isInternal)
	listed, err := listPackages(ctx, source, append([]string{"-export"}, imports...)...)
	exports := map[string]string{}
	for _, p := range listed {
		if p.Error != nil { // Otherwise the tests that import this package would be pruned without notice.
			return nil, fmt.Errorf("%s does not compile: %s", p.ImportPath, p.Error.Err)
		}
		exports[p.ImportPath] = p.Export
	}
	p := &pruner{positions: token.NewFileSet()}
	p.compiled = importer.ForCompiler(p.positions, "gc", func(name string) (io.ReadCloser, error) {
		return os.Open(exports[name])
	})
	return p, err
}

// prune removes parts of an external test package by overwriting them with spaces. It removes the functions for which
// isUnwanted is true, and the declarations that need os/exec, an internal package or a name from the package's internal
// test files. It repeats until the files type-check, because removing a declaration breaks the declarations that use
// it.
func (p *pruner) prune(files map[string][]byte, isUnwanted func(function string) bool) error {
	for {
		tests, err := p.parse(files)
		if err != nil {
			return err
		}
		var mistakes []types.Error
		config := types.Config{Importer: p.compiled, Error: func(err error) {
			if mistake, is := errors.AsType[types.Error](err); is {
				mistakes = append(mistakes, mistake)
			}
		}}
		_, _ = config.Check("tests", p.positions, tests, nil) // The Error callback above collects the errors.
		unusable := findUnusable(tests, mistakes, isUnwanted)
		switch {
		case len(unusable) > 0:
			p.blank(files, unusable)
		case len(mistakes) > 0:
			return fmt.Errorf("no removal of a test mends this: %w", mistakes[0])
		default:
			return nil
		}
	}
}

func (p *pruner) parse(files map[string][]byte) (parsed []*ast.File, _ error) {
	for name, text := range files {
		file, err := parser.ParseFile(p.positions, name, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		parsed = append(parsed, file)
	}
	return parsed, nil
}

// findUnusable returns the imports and declarations that prune must remove in its next round.
func findUnusable(tests []*ast.File, mistakes []types.Error, isUnwanted func(function string) bool) (unusable []ast.Node) {
	hasMistake := func(n ast.Node) bool {
		return slices.ContainsFunc(mistakes, func(m types.Error) bool { return n.Pos() <= m.Pos && m.Pos < n.End() })
	}
	declaredTypes := map[string]ast.Node{}
	// A type that loses an exported method may silently stop implementing an optional interface, so the whole type is
	// removed with the method.
	incomplete := map[string]bool{}
	for _, file := range tests {
		for _, spec := range file.Imports {
			// A test that starts a program would build it from the release's source, and say nothing about today's.
			if name := strings.Trim(spec.Path.Value, `"`); isInternal(name) || name == "os/exec" || hasMistake(spec) {
				unusable = append(unusable, withKeyword(file, spec))
			}
		}
		for _, declaration := range file.Decls {
			switch d := declaration.(type) {
			case *ast.FuncDecl:
				if !hasMistake(d) && !isUnwanted(d.Name.Name) {
					continue
				}
				unusable = append(unusable, d)
				if d.Recv != nil && d.Name.IsExported() {
					incomplete[strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*")] = true
				}
			case *ast.GenDecl:
				if d.Tok != token.IMPORT && hasMistake(d) {
					unusable = append(unusable, d)
				}
				for _, spec := range d.Specs {
					if t, is := spec.(*ast.TypeSpec); is {
						declaredTypes[t.Name.Name] = d
					}
				}
			}
		}
	}
	for name := range incomplete {
		if d := declaredTypes[name]; d != nil {
			unusable = append(unusable, d)
		}
	}
	return unusable
}

// withKeyword returns the node to remove for an import. For an import without parentheses that is the whole
// declaration, because the keyword import can't remain on its own.
func withKeyword(file *ast.File, spec *ast.ImportSpec) ast.Node {
	for _, d := range file.Decls {
		if d.End() == spec.End() {
			return d
		}
	}
	return spec
}

// blank overwrites syntax nodes with spaces. It keeps the line breaks, so that the line numbers in a failure match the
// release's own file.
func (p *pruner) blank(files map[string][]byte, nodes []ast.Node) {
	for _, n := range nodes {
		file := p.positions.File(n.Pos())
		text := files[file.Name()][file.Offset(n.Pos()):file.Offset(n.End())]
		for i := range text {
			if text[i] != '\n' {
				text[i] = ' '
			}
		}
	}
}
