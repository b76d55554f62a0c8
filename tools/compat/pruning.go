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

// A goPackage is what go list says of one.
type goPackage struct {
	ImportPath, Name, Dir, Export                      string
	GoFiles, TestGoFiles, XTestGoFiles, IgnoredGoFiles []string
	Deps, TestImports, XTestImports                    []string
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

// A compiler checks the types of old tests against today's packages.
type compiler struct {
	positions *token.FileSet
	packages  map[string]*goPackage
	compiled  types.Importer
}

func newCompiler(ctx context.Context, source string, imports []string) (*compiler, error) {
	imports = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(imports))), isInternal)
	listed, err := listPackages(ctx, source, append([]string{"-export", "-deps"}, imports...)...)
	c := &compiler{positions: token.NewFileSet(), packages: map[string]*goPackage{}}
	for _, p := range listed {
		c.packages[p.ImportPath] = p
	}
	c.compiled = importer.ForCompiler(c.positions, "gc", func(name string) (io.ReadCloser, error) {
		if c.packages[name] == nil {
			return nil, os.ErrNotExist
		}
		return os.Open(c.packages[name].Export)
	})
	return c, err
}

// prune blanks the declarations in a package's old test files that do not compile today, and the unwanted functions.
func (c *compiler) prune(old *goPackage, files map[string][]byte, isUnwanted func(function string) bool) error {
	product, err := c.parseProduct(old.ImportPath)
	if err != nil {
		return err
	}
	p := &pruner{compiler: c, files: files, isUnwanted: isUnwanted, withTests: map[string]*types.Package{}}
	tested, err := p.pruneFiles(old.ImportPath, product, old.TestGoFiles)
	if err != nil {
		return err
	}
	p.tested, p.withTests[old.ImportPath] = old.ImportPath, tested
	_, err = p.pruneFiles(old.ImportPath+"_test", nil, old.XTestGoFiles)
	return err
}

func (c *compiler) parseProduct(importPath string) ([]*ast.File, error) {
	p := c.packages[importPath]
	files, err := readFiles(p.Dir, p.GoFiles)
	if err != nil {
		return nil, err
	}
	return c.parse(p.GoFiles, files)
}

func (c *compiler) parse(names []string, files map[string][]byte) (parsed []*ast.File, _ error) {
	for _, name := range names {
		file, err := parser.ParseFile(c.positions, name, files[name], parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		parsed = append(parsed, file)
	}
	return parsed, nil
}

// A pruner works on the tests of one package.
type pruner struct {
	*compiler
	files      map[string][]byte
	isUnwanted func(function string) bool

	// External tests see the tested package with its own test files, also through the packages that import it.
	tested    string
	withTests map[string]*types.Package
}

// Import implements [types.Importer].
func (p *pruner) Import(name string) (*types.Package, error) {
	if known := p.withTests[name]; known != nil {
		return known, nil
	}
	if listed := p.packages[name]; listed == nil || !slices.Contains(listed.Deps, p.tested) {
		return p.compiled.Import(name)
	}
	files, err := p.parseProduct(name)
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: p, IgnoreFuncBodies: true}
	p.withTests[name], err = config.Check(name, p.positions, files, nil)
	return p.withTests[name], err
}

// pruneFiles repeats its work until the files compile, since each removal may break what has used it.
func (p *pruner) pruneFiles(importPath string, product []*ast.File, names []string) (*types.Package, error) {
	for {
		tests, err := p.parse(names, p.files)
		if err != nil {
			return nil, err
		}
		var mistakes []types.Error
		config := types.Config{Importer: p, Error: func(err error) {
			if mistake, is := errors.AsType[types.Error](err); is {
				mistakes = append(mistakes, mistake)
			}
		}}
		checked, _ := config.Check(importPath, p.positions, slices.Concat(product, tests), nil) // It has called Error.
		doomed := p.doomed(tests, mistakes)
		switch {
		case len(doomed) > 0:
			p.blank(doomed)
		case len(mistakes) > 0:
			return nil, fmt.Errorf("no removal of a test mends this: %w", mistakes[0])
		default:
			return checked, nil
		}
	}
}

// doomed returns the imports and declarations that have to go.
func (p *pruner) doomed(tests []*ast.File, mistakes []types.Error) (doomed []ast.Node) {
	hasMistake := func(n ast.Node) bool {
		return slices.ContainsFunc(mistakes, func(m types.Error) bool { return n.Pos() <= m.Pos && m.Pos < n.End() })
	}
	declaredTypes := map[string]ast.Node{}
	// Without an exported method, a type may silently lack an optional interface. So the type goes with the method.
	incomplete := map[string]bool{}
	for _, file := range tests {
		for _, spec := range file.Imports {
			// A test that starts a program would build it from the release's source, and say nothing about today's.
			if name := strings.Trim(spec.Path.Value, `"`); isInternal(name) || name == "os/exec" || hasMistake(spec) {
				doomed = append(doomed, withKeyword(file, spec))
			}
		}
		for _, declaration := range file.Decls {
			switch d := declaration.(type) {
			case *ast.FuncDecl:
				if !hasMistake(d) && !p.isUnwanted(d.Name.Name) {
					continue
				}
				doomed = append(doomed, d)
				if d.Recv != nil && d.Name.IsExported() {
					incomplete[strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*")] = true
				}
			case *ast.GenDecl:
				if d.Tok != token.IMPORT && hasMistake(d) {
					doomed = append(doomed, d)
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
			doomed = append(doomed, d)
		}
	}
	return doomed
}

// withKeyword returns the whole declaration of an import that stands in no parentheses.
func withKeyword(file *ast.File, spec *ast.ImportSpec) ast.Node {
	for _, d := range file.Decls {
		if d.End() == spec.End() {
			return d
		}
	}
	return spec
}

// blank keeps the line breaks, so that a failure names the line in the release's own file.
func (p *pruner) blank(nodes []ast.Node) {
	for _, n := range nodes {
		file := p.positions.File(n.Pos())
		text := p.files[file.Name()][file.Offset(n.Pos()):file.Offset(n.End())]
		for i := range text {
			if text[i] != '\n' {
				text[i] = ' '
			}
		}
	}
}
