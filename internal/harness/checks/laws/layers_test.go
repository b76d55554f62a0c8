package laws

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A tier is one section of docs/internals/layers.txt.
type tier struct {
	name  string
	depth int // 1 at the top
}

// tiers holds the tier of each listed folder.
type tiers map[string]tier

// parseTiers reads docs/internals/layers.txt: each tier's name with a colon, and then its folders.
func parseTiers(text string) (tiers, error) {
	listed := tiers{}
	var current tier
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			if name, isHeading := strings.CutSuffix(word, ":"); isHeading {
				current = tier{name: name, depth: current.depth + 1}
				continue
			}
			if current.depth == 0 {
				return nil, fmt.Errorf("%s comes before the first tier", word)
			}
			if first, twice := listed[word]; twice {
				return nil, fmt.Errorf("%s is listed already, under %s", word, first.name)
			}
			listed[word] = current
		}
	}
	return listed, nil
}

// folderOf returns the innermost listed folder that holds a package, or "." if there is none.
func (listed tiers) folderOf(name string) string {
	for name != "." && listed[name].depth == 0 {
		name = path.Dir(name)
	}
	return name
}

// A graph says which packages of the module a package imports outside its
// tests. The keys are all the packages there are.
type graph map[string]map[string]bool

func (g graph) add(from, to string) {
	if g[from] == nil {
		g[from] = map[string]bool{}
	}
	if to != "" {
		g[from][to] = true
	}
}

// reachable returns all that a package imports, directly or through others.
func (g graph) reachable(from string) map[string]bool {
	seen := map[string]bool{}
	var visit func(string)
	visit = func(name string) {
		for target := range g[name] {
			if !seen[target] {
				seen[target] = true
				visit(target)
			}
		}
	}
	visit(from)
	return seen
}

// layerViolations compares what is imported with what is allowed.
func layerViolations(listed tiers, imports graph) []string {
	var found []string
	unused := maps.Clone(listed)
	for _, from := range slices.Sorted(maps.Keys(imports)) {
		folder := listed.folderOf(from)
		delete(unused, folder)
		own, known := listed[folder]
		if !known {
			found = append(found, fmt.Sprintf("%s has no tier: add it to docs/internals/layers.txt", from))
			continue
		}
		for _, to := range slices.Sorted(maps.Keys(imports[from])) {
			if other, known := listed[listed.folderOf(to)]; known && other.depth < own.depth {
				found = append(found, fmt.Sprintf("%s imports %s: in docs/internals/layers.txt, %s is below %s",
					from, to, own.name, other.name))
			}
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(unused)) {
		found = append(found, fmt.Sprintf("%s holds no package: remove it from docs/internals/layers.txt", folder))
	}
	return append(found, separationViolations(imports)...)
}

// separationViolations finds implementations that reach the simulator or one
// another, even through a package that the list would let them import.
func separationViolations(imports graph) []string {
	apart := []string{"server", "client", "embedded", "sim"}
	implementation := func(name string) string {
		top, _, _ := strings.Cut(name, "/")
		if !slices.Contains(apart, top) {
			return ""
		}
		return top
	}
	var found []string
	for _, from := range slices.Sorted(maps.Keys(imports)) {
		own := implementation(from)
		if own == "" || own == "sim" {
			continue
		}
		for _, to := range slices.Sorted(maps.Keys(imports.reachable(from))) {
			if other := implementation(to); other != "" && other != own {
				found = append(found, fmt.Sprintf("%s reaches %s: server, client and embedded never import sim or each other", from, to))
			}
		}
	}
	return found
}

// importsInSource reads the arrows from the files themselves, whatever their
// build tags, so that none can hide behind an unknown tag.
func importsInSource(t *testing.T) graph {
	t.Helper()
	imports := graph{}
	root := moduleRoot(t)
	walkFiles(t, func(name string, nested bool) {
		if nested || path.Ext(name) != ".go" {
			return
		}
		from := path.Dir(name)
		imports.add(from, "")
		if strings.HasSuffix(name, "_test.go") {
			return
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, filepath.FromSlash(name)), nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range file.Imports {
			target, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			if to, inside := strings.CutPrefix(target, modulePath+"/"); inside {
				imports.add(from, to)
			}
		}
	})
	return imports
}

// importsByGoCommand asks the go command for the same, for one set of tags.
func importsByGoCommand(t *testing.T, tags string) graph {
	t.Helper()
	imports := graph{}
	decoder := json.NewDecoder(bytes.NewReader(goCommand(t, "list", "-json=ImportPath,Imports", "-tags", tags, "./...")))
	for {
		var listed struct {
			ImportPath string
			Imports    []string
		}
		err := decoder.Decode(&listed)
		if errors.Is(err, io.EOF) {
			return imports
		}
		if err != nil {
			t.Fatal(err)
		}
		from := strings.TrimPrefix(listed.ImportPath, modulePath+"/")
		imports.add(from, "")
		for _, target := range listed.Imports {
			if to, inside := strings.CutPrefix(target, modulePath+"/"); inside {
				imports.add(from, to)
			}
		}
	}
}

func TestImportsPointDownOnly(t *testing.T) {
	layers, err := parseTiers(readFile(t, "docs/internals/layers.txt"))
	if err != nil {
		t.Fatalf("docs/internals/layers.txt: %v", err)
	}
	imports := importsInSource(t)
	for _, tags := range []string{"", boardTag} {
		for from, targets := range importsByGoCommand(t, tags) {
			imports.add(from, "")
			for to := range targets {
				imports.add(from, to)
			}
		}
	}
	for _, violation := range layerViolations(layers, imports) {
		t.Error(violation)
	}
}

func TestTheCoreImportsNothing(t *testing.T) {
	for _, tags := range []string{"", boardTag} {
		deps := strings.Fields(string(goCommand(t, "list", "-deps", "-tags", tags, "./raft")))
		if len(deps) != 1 || deps[0] != modulePath+"/raft" {
			t.Errorf("go list -deps -tags %q ./raft should print one line, the package itself; it prints %d:\n%s",
				tags, len(deps), strings.Join(deps, "\n"))
		}
	}
}

// The command "go mod tidy" also reads the tests of the packages that a program imports. Beside an older library, such as
// dragonboat, that command then finds gRPC's error details in two modules, and fails.
func TestTheTestsOfAStateMachinesPackagesNeedNoGRPC(t *testing.T) {
	for _, name := range []string{"./raft", "./statemachine", "./sim", "./simtest", "./linearizability"} {
		deps := strings.Fields(string(goCommand(t, "list", "-deps", "-test", name)))
		if slices.Contains(deps, "google.golang.org/grpc") {
			t.Errorf("got gRPC among the dependencies of %s or its tests, want none", name)
		}
	}
}

func TestALayerViolationIsFoundByName(t *testing.T) {
	const list = "top: server client sim helper wal/tool\nmiddle:\n\twal # a comment\ncore: raft\n"
	complete := func() graph {
		return graph{
			"server": {"wal": true}, "client": {}, "sim": {"raft": true}, "helper": {},
			"wal": {}, "wal/tool": {"helper": true}, "raft": {},
		}
	}
	cases := []struct {
		name   string
		change func(graph)
		want   []string
	}{
		{"what is listed is allowed", func(graph) {}, nil},
		{"an arrow up", func(g graph) { g.add("raft", "wal") }, []string{"raft imports wal"}},
		{"an arrow up from a subfolder", func(g graph) { g.add("wal/file", "helper") }, []string{"wal/file imports"}},
		{"a package without a tier", func(g graph) { g.add("util", "") }, []string{"util has no tier"}},
		{"a folder that is gone", func(g graph) { delete(g, "client") }, []string{"client holds no package"}},
		{
			"an implementation that imports the simulator", func(g graph) { g.add("client", "sim") },
			[]string{"client reaches sim"},
		},
		{
			"an implementation that reaches the simulator through another package",
			func(g graph) { g.add("server", "helper"); g.add("helper", "sim") },
			[]string{"server reaches sim"},
		},
		{
			"a part of one implementation that imports another", func(g graph) { g.add("server/api", "client") },
			[]string{"server/api reaches client"},
		},
	}
	layers, err := parseTiers(list)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			imports := complete()
			c.change(imports)
			expectViolations(t, layerViolations(layers, imports), c.want...)
		})
	}
}

func TestAListOfLayersThatContradictsItselfIsRefused(t *testing.T) {
	for list, want := range map[string]string{
		"top: raft\ncore: raft\n": "raft is listed already, under top",
		"# top:\nraft\n":          "raft comes before the first tier",
	} {
		if _, err := parseTiers(list); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got error %v, want one that says %q", list, err, want)
		}
	}
}

// expectViolations compares violations with the beginnings they should have,
// one by one and in order.
func expectViolations(t *testing.T, got []string, want ...string) {
	t.Helper()
	matches := len(got) == len(want)
	for i := 0; matches && i < len(got); i++ {
		matches = strings.Contains(got[i], want[i])
	}
	if !matches {
		t.Errorf("got the violations\n  %s\nwant\n  %s", strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}
