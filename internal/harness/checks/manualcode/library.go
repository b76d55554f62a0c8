package manualcode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/driftless-raft/driftless"

var (
	// boardTags select the files for all boards at once.
	boardTags = []string{"tinygo", "cortexm", "pico", "lm3s6965", "smartfusion2"}
	// needsTinyGo matches the error about a package that comes with TinyGo. The type checker accepts any use of it.
	needsTinyGo = regexp.MustCompile(`could not import (machine|device/\w+|runtime/(volatile|interrupt)) `)
)

// A library holds the packages of a tree's modules, their dependencies and the standard library. It reads them from
// source, because the go command can neither compile the drivers of boards nor mix the three modules.
type library struct {
	positions *token.FileSet
	folders   map[string]string   // by import path
	named     map[string][]string // the import paths that users may import, by the package's name
	loaded    map[string]*types.Package
}

func listPackages(ctx context.Context, tree string) (*library, error) {
	l := &library{token.NewFileSet(), map[string]string{}, map[string][]string{}, map[string]*types.Package{"unsafe": types.Unsafe}}
	for _, folder := range []string{".", "adapters", "examples/database"} {
		list := exec.CommandContext(ctx, "go", "list", "-deps", "-f={{.ImportPath}} {{.Name}} {{.Dir}}", "std", "./...")
		list.Dir, list.Stderr = filepath.Join(tree, folder), os.Stderr
		out, err := list.Output()
		if err != nil {
			return nil, fmt.Errorf("go list in %s: %w", list.Dir, err)
		}
		for line := range strings.Lines(string(out)) {
			words := strings.SplitN(strings.TrimSpace(line), " ", 3)
			path, name := words[0], words[1]
			if l.folders[path] == "" && !notForUsers.MatchString(path) && path != "math/rand" { // The pages mean math/rand/v2.
				l.named[name] = append(l.named[name], path)
			}
			l.folders[path] = cmp.Or(l.folders[path], words[2])
		}
	}
	return l, nil
}

// buildContext returns the rules that choose a package's files.
func buildContext(tags []string) *build.Context {
	rules := build.Default
	rules.CgoEnabled, rules.BuildTags = false, tags
	return &rules
}

// Import returns the declarations of a package. It implements [types.Importer].
func (l *library) Import(path string) (*types.Package, error) {
	if known := l.loaded[path]; known != nil {
		return known, nil
	}
	folder := cmp.Or(l.folders[path], l.folders["vendor/"+path])
	if folder == "" {
		return nil, errors.New("there is no such package")
	}
	rules := buildContext(nil)
	if strings.HasPrefix(path, module+"/embedded/drivers/") {
		rules.BuildTags = boardTags
	}
	found, err := rules.ImportDir(folder, 0)
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range found.GoFiles {
		file, err := parser.ParseFile(l.positions, filepath.Join(folder, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	checked, problems := l.typeCheck(path, files, false)
	if len(problems) > 0 {
		return nil, errors.New(problems[0])
	}
	l.loaded[path] = checked
	return checked, nil
}

// typeCheck checks the files of a package. It skips the bodies of functions unless the code is a user's.
func (l *library) typeCheck(path string, files []*ast.File, isUsers bool) (checked *types.Package, problems []string) {
	config := types.Config{Importer: l, IgnoreFuncBodies: !isUsers, Error: func(err error) {
		if !needsTinyGo.MatchString(err.Error()) {
			problems = append(problems, err.Error())
		}
	}}
	checked, _ = config.Check(path, l.positions, files, nil) // Error has received every error.
	for _, imported := range checked.Imports() {
		if isUsers && notForUsers.MatchString(imported.Path()) {
			problems = append(problems, fmt.Sprintf("%s: users can't import %s", path, imported.Path()))
		}
	}
	return checked, problems
}

// packagesAt returns the packages at some import paths, leaving out those that can't be loaded.
func (l *library) packagesAt(paths []string) (packages []*types.Package) {
	for _, path := range paths {
		if found, err := l.Import(path); err == nil {
			packages = append(packages, found)
		}
	}
	return packages
}

// ours returns the import paths that belong to this repository.
func ours(paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !strings.HasPrefix(path, module+"/") })
}
