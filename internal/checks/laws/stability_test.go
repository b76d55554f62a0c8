package laws

import (
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/checks/surface"
)

// comments are the comments of the packages that programs outside of this repository can import,
// by their folders. The files are texts by their names from the root.
func comments(t *testing.T, files map[string]string) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file, err := parser.ParseFile(token.NewFileSet(), name, files[name], parser.ParseComments|parser.PackageClauseOnly)
		if err != nil {
			t.Fatal(err)
		}
		if file.Name.Name != "main" && !strings.HasSuffix(name, "_test.go") && !strings.Contains("/"+name, "/internal/") {
			found[path.Dir(name)] += "\n\n" + file.Doc.Text()
		}
	}
	return found
}

// stabilityViolations finds packages that don't say what importing them leads to.
func stabilityViolations(comments map[string]string) []string {
	var found []string
	for _, folder := range slices.Sorted(maps.Keys(comments)) {
		if surface.Stability(comments[folder]) == "" {
			found = append(found, fmt.Sprintf("the comment of package %s must end with a paragraph that is one of:\n\t%s\n\t%s",
				folder, surface.Stable, surface.Own))
		}
	}
	return found
}

func TestEveryPackageSaysWhatImportingItLeadsTo(t *testing.T) {
	files := map[string]string{}
	walkFiles(t, func(name string, nested bool) {
		if !nested && path.Ext(name) == ".go" {
			files[name] = readFile(t, name)
		}
	})
	for _, violation := range stabilityViolations(comments(t, files)) {
		t.Error(violation)
	}
}

func TestAPackageThatDoesNotSayWhatImportingItLeadsToIsFound(t *testing.T) {
	const about = "// Package wal is a log.\n"
	for _, c := range []struct {
		name, file, text string
		want             []string
	}{
		{"it does", "wal/wal.go", about + "//\n// " + surface.Stable + "\npackage wal", nil},
		{"it does in a second file", "wal/z.go", "// " + surface.Own + "\npackage wal", nil},
		{"no comment", "wal/wal.go", "package wal", []string{"package wal must end"}},
		{"an ordinary comment", "wal/wal.go", about + "package wal", []string{"package wal must end"}},
		{"not at the end", "wal/wal.go", "// " + surface.Stable + "\n//\n" + about + "package wal", []string{"package wal must end"}},
		{"a command", "cmd/main.go", about + "package main", nil},
		{"no other module can import it", "internal/wal/wal.go", about + "package wal", nil},
		{"a part of another package", "storage/internal/wal/wal.go", about + "package wal", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectViolations(t, stabilityViolations(comments(t, map[string]string{c.file: c.text})), c.want...)
		})
	}
}
