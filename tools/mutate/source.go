//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// A sourceFile is a file that can be mutated.
type sourceFile struct {
	path      string // absolute
	folder    string // the package's folder, relative to the module's root
	text      string
	syntax    *ast.File
	positions *token.File
}

func (f *sourceFile) code(node ast.Node) string {
	return f.text[f.positions.Offset(node.Pos()):f.positions.Offset(node.End())]
}

// A listedPackage is what go list says about a package.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
	DepOnly                 bool
}

// A module is the Go module in the working directory.
type module struct{ path, root string }

func findModule(ctx context.Context) (module, error) {
	out, err := output(ctx, "", "go", "list", "-m", "-f", "{{.Path}} {{.Dir}}")
	path, root, _ := strings.Cut(strings.TrimSpace(out), " ")
	return module{path, root}, err
}

// output runs a command in a directory, and returns its standard output. An error includes the command's standard
// error.
func output(ctx context.Context, directory, program string, arguments ...string) (string, error) {
	var stderr bytes.Buffer
	command := exec.CommandContext(ctx, program, arguments...)
	command.Dir = directory
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", program, strings.Join(arguments, " "), err, &stderr)
	}
	return string(out), nil
}

// mutations lists every mutation of the packages that match the patterns.
func (m module) mutations(ctx context.Context, patterns []string) ([]*mutation, error) {
	out, err := output(ctx, m.root, "go", append([]string{"list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles,DepOnly"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	files := token.NewFileSet()
	exports := map[string]string{}
	imports := importer.ForCompiler(files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	var all []*mutation
	// go list prints a package after its dependencies, so their export data is known when the package is type-checked.
	for decoder := json.NewDecoder(strings.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		exports[p.ImportPath] = p.Export
		if p.DepOnly {
			continue
		}
		found, err := p.mutations(strings.TrimPrefix(p.ImportPath, m.path+"/"), files, imports)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (p *listedPackage) mutations(folder string, files *token.FileSet, imports types.Importer) ([]*mutation, error) {
	var sources []*sourceFile
	var trees []*ast.File
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		tree, err := parser.ParseFile(files, path, text, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		sources = append(sources, &sourceFile{path, folder, string(text), tree, files.File(tree.Pos())})
		trees = append(trees, tree)
	}
	f := finder{types: &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}, counts: map[string]int{}}
	if _, err := (&types.Config{Importer: imports}).Check(p.ImportPath, files, trees, f.types); err != nil {
		return nil, err
	}
	for _, f.file = range sources {
		if ast.IsGenerated(f.file.syntax) {
			continue
		}
		for _, f.declared = range f.file.syntax.Decls {
			ast.Inspect(f.declared, f.visit)
		}
	}
	return f.mutations, nil
}
