package surface

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

var update = flag.Bool("update", false, "promise what is new")

const (
	modulePath = "github.com/driftless-raft/driftless/"
	root       = "../../.."
)

// A goPackage is what the go command says of a package.
type goPackage struct {
	ImportPath, Name, Dir, Export string
	DepOnly                       bool // it is of another module
}

// importable says whether programs outside of this repository can import a package.
func (p *goPackage) importable() bool {
	return !p.DepOnly && p.Name != "main" && !strings.Contains(p.ImportPath, "/internal/")
}

// A module is what the compiler knows of all packages.
type module struct {
	importable []*goPackage
	exports    map[string]string
	compiled   types.Importer
}

var compileOnce = sync.OnceValues(func() (*module, error) { return compileModule(root) })

// compileModule asks the go command to compile what has changed in the module in a folder.
func compileModule(folder string) (*module, error) {
	command := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Name,Dir,Export,DepOnly", "./...")
	command.Dir = folder
	var complaints bytes.Buffer
	command.Stderr = &complaints
	listed, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, complaints.String())
	}
	m := &module{exports: map[string]string{}}
	for decoder := json.NewDecoder(bytes.NewReader(listed)); ; {
		one := &goPackage{}
		if err := decoder.Decode(one); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		m.exports[one.ImportPath] = one.Export
		if one.importable() {
			m.importable = append(m.importable, one)
		}
	}
	m.compiled = importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(m.exports[path]) })
	return m, nil
}

// compile returns what there is, and has the go command run the test again when a file has
// changed: it remembers which folders a test has read, but not what other commands have.
func compile(t *testing.T) *module {
	t.Helper()
	err := filepath.WalkDir(root, func(name string, entry os.DirEntry, err error) error {
		if err == nil && entry.IsDir() && name != root && strings.HasPrefix(entry.Name(), ".") {
			return filepath.SkipDir
		}
		return err
	})
	m, failed := compileOnce()
	if err = errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	return m
}

// Import implements [types.Importer]. What the compiler does not know belongs to TinyGo, and is
// left empty.
func (m *module) Import(name string) (*types.Package, error) {
	if name == "unsafe" {
		return types.Unsafe, nil
	}
	if m.exports[name] == "" {
		missing := types.NewPackage(name, path.Base(name))
		missing.MarkComplete()
		return missing, nil
	}
	return m.compiled.Import(name)
}

// A source is a package with its syntax.
type source struct {
	*types.Package
	info     types.Info
	files    []*ast.File
	mistakes []string // which only the compiler of another machine can judge where packages are missing
}

// read checks the package in a folder below the module's, as it is with some build tags.
func (m *module) read(t *testing.T, folder string, tags ...string) *source {
	t.Helper()
	context := build.Default
	context.BuildTags = tags
	found, err := context.ImportDir(filepath.Join(root, folder), 0)
	if err != nil {
		t.Fatal(err)
	}
	var files []string
	for _, name := range found.GoFiles {
		files = append(files, filepath.Join(found.Dir, name))
	}
	return m.check(t, modulePath+folder, files...)
}

// check checks the files of a package.
func (m *module) check(t *testing.T, importPath string, files ...string) *source {
	t.Helper()
	s := &source{info: types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{}}}
	positions := token.NewFileSet()
	for _, name := range files {
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		s.files = append(s.files, file)
	}
	config := types.Config{Importer: m, Error: func(err error) { s.mistakes = append(s.mistakes, err.Error()) }}
	s.Package, _ = config.Check(importPath, positions, s.files, &s.info)
	return s
}
