package laws

import (
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// exampleOf returns the folder of the example to which a file or a package belongs, such as "examples/bank", or "".
func exampleOf(name string) string {
	parts := strings.Split(name, "/")
	if len(parts) < 2 || parts[0] != "examples" {
		return ""
	}
	return path.Join(parts[:2]...)
}

// exampleFiles returns the texts of all Go files of the examples, by their names from the root.
func exampleFiles(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	walkFiles(t, func(name string, _ bool) {
		if exampleOf(name) != "" && path.Ext(name) == ".go" {
			files[name] = readFile(t, name)
		}
	})
	return files
}

// copyViolations finds imports that a copy of an example could not use, or that would tie the copy to another example.
// It ignores build constraints, so that it also covers the files for boards.
func copyViolations(t *testing.T, files map[string]string) []string {
	t.Helper()
	var found []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file, err := parser.ParseFile(token.NewFileSet(), name, files[name], parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range file.Imports {
			importPath, _ := strconv.Unquote(spec.Path.Value)
			imported, isOurs := strings.CutPrefix(importPath, modulePath+"/")
			switch {
			case !isOurs:
			case slices.Contains(strings.Split(imported, "/"), "internal"):
				found = append(found, fmt.Sprintf("%s imports %s, which a copy in another module can't import", name, imported))
			case exampleOf(imported) != "" && exampleOf(imported) != exampleOf(name):
				found = append(found, fmt.Sprintf("%s imports %s, but each example must stand alone", name, imported))
			}
		}
	}
	return found
}

func TestExamplesImportOnlyWhatTheirCopiesCanImport(t *testing.T) {
	for _, violation := range copyViolations(t, exampleFiles(t)) {
		t.Error(violation)
	}
}

func TestAnImportThatBreaksACopyOfAnExampleIsFound(t *testing.T) {
	for _, c := range []struct {
		name, imported string
		want           []string
	}{
		{"a public package", "client", nil},
		{"a package of the same example", "examples/database/store", nil},
		{"an internal package", "internal/harness/slow", []string{"can't import"}},
		{"an internal package of the examples", "examples/internal/board", []string{"can't import"}},
		{"another example", "examples/bank", []string{"must stand alone"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := fmt.Sprintf("//go:build tinygo\n\npackage main\n\nimport %q", modulePath+"/"+c.imported)
			expectViolations(t, copyViolations(t, map[string]string{"examples/database/main_test.go": text}), c.want...)
		})
	}
}
