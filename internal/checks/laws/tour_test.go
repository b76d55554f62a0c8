package laws

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A tour's page links files; the names in backticks behind a Go file's link, up to the next
// one, are declared in that file. Private ones may change without a test that fails.
var (
	link   = regexp.MustCompile(`\]\(([^)#]+)[^)]*\)`)
	quoted = regexp.MustCompile("`([^`]+)`")
)

// tourViolations holds a page in docs against the repository below root, and finds what
// links to nothing, and the core's files that it passes by.
func tourViolations(root, page string) []string {
	var found []string
	var seen []string
	for i, line := range strings.Split(page, "\n") {
		links := link.FindAllStringSubmatchIndex(line, -1)
		for j, at := range links {
			name := line[at[2]:at[3]]
			if strings.Contains(name, "://") {
				continue
			}
			file := filepath.Join(root, "docs", "internals", name)
			seen = append(seen, file)
			if _, err := os.Stat(file); err != nil {
				found = append(found, fmt.Sprintf("line %d: there is no %s", i+1, name))
				continue
			}
			behind := line[at[1]:]
			if j+1 < len(links) {
				behind = line[at[1]:links[j+1][0]]
			}
			if !strings.HasPrefix(behind, ": ") {
				continue
			}
			declared := declarations(file)
			for _, name := range quoted.FindAllStringSubmatch(behind, -1) {
				if ast.IsExported(name[1]) && !declared[name[1]] {
					found = append(found, fmt.Sprintf("line %d: %s does not declare %s", i+1, filepath.Base(file), name[1]))
				}
			}
		}
	}
	core, _ := filepath.Glob(filepath.Join(root, "raft", "*.go"))
	for _, file := range core {
		if !strings.HasSuffix(file, "_test.go") && filepath.Base(file) != "deprecated.go" && !slices.Contains(seen, file) {
			found = append(found, fmt.Sprintf("the tour passes by raft/%s", filepath.Base(file)))
		}
	}
	return found
}

// declarations are the names that a Go file declares: functions, methods, types, constants
// and variables.
func declarations(name string) map[string]bool {
	names := map[string]bool{}
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
	if err != nil {
		return names // what is looked for is not in it
	}
	for _, declaration := range file.Decls {
		switch d := declaration.(type) {
		case *ast.FuncDecl:
			names[d.Name.Name] = true
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				switch s := spec.(type) {
				case *ast.TypeSpec:
					names[s.Name.Name] = true
				case *ast.ValueSpec:
					for _, name := range s.Names {
						names[name.Name] = true
					}
				}
			}
		}
	}
	return names
}

func TestTheTourLeadsPastEveryFileOfTheCoreAndToNothingThatIsNotThere(t *testing.T) {
	for _, violation := range tourViolations(moduleRoot(t), readFile(t, "docs/internals/tour.md")) {
		t.Errorf("docs/internals/tour.md: %s", violation)
	}
}

func TestATourThatLeadsNowhereIsFound(t *testing.T) {
	root := t.TempDir()
	for name, text := range map[string]string{
		"docs/internals/tour.md": "", "raft/commit.go": "package raft\n\nfunc advance() {}\n", "raft/commit_test.go": "package raft\n\nfunc TestIt() {}\n",
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const code, tests = "- Code: [commit.go](../../raft/commit.go): `advance`", "; [commit_test.go](../../raft/commit_test.go): `TestIt`"
	for page, want := range map[string][]string{
		code + tests:                             nil,
		code + ", `Retreat`" + tests:             {"commit.go does not declare Retreat"},
		code + ", `retreat`" + tests:             nil,
		code + tests + ", `TestThat`":            {"commit_test.go does not declare TestThat"},
		code + "; [gone.go](../../raft/gone.go)": {"there is no ../../raft/gone.go"},
		"Nothing but words.":                     {"passes by raft/commit.go"},
	} {
		expectViolations(t, tourViolations(root, page), want...)
	}
}

func TestTheToursStoriesAreThePlaygrounds(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(moduleRoot(t), "viewer", "playground", "stories", "*.txt"))
	if err != nil || len(files) == 0 {
		t.Fatal("the playground has no stories", err)
	}
	tour := readFile(t, "docs/internals/tour.md")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		first, _, _ := strings.Cut(string(text), "\n")
		if title := strings.TrimPrefix(first, "title "); !strings.Contains(tour, "*"+title+"*") {
			t.Errorf("docs/internals/tour.md has no place for the story %q", title)
		}
	}
}
