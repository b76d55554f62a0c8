//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// layersFile assigns each package to a tier of the architecture, such as "harnesses" or "programs".
const layersFile = "docs/internals/layers.txt"

// probeFolder is a package that the server imports, but whose code runs only under tools/stacksim, so it is not mutated
// by default.
const probeFolder = "internal/probe"

// A node is a package in the import graph. It names other packages by their folders.
type node struct {
	imports     []string
	testImports []string
	hasTests    bool
}

// A layout says how the packages of a module import each other, and which of them are the product: the code that users
// run, as opposed to test harnesses, simulators, tools and examples.
type layout struct {
	packages map[string]node // maps a package's folder to its imports
	product  []string        // the sorted folders of the product's packages
}

// readLayout reads the import graph, and works out from that graph and from layersFile which packages belong to the
// product, so that this tool needs no list of packages to maintain.
func (m module) readLayout(ctx context.Context, tags string) (*layout, error) {
	tiers, err := os.ReadFile(filepath.Join(m.root, layersFile))
	if err != nil {
		return nil, err
	}
	out, err := output(ctx, m.root, "go", "list", "-e", "-tags="+tags,
		"-json=ImportPath,Imports,TestImports,XTestImports,TestGoFiles,XTestGoFiles", "./...")
	if err != nil {
		return nil, err
	}
	l := &layout{packages: map[string]node{}}
	for decoder := json.NewDecoder(strings.NewReader(out)); decoder.More(); {
		var p struct {
			ImportPath                                                    string
			Imports, TestImports, XTestImports, TestGoFiles, XTestGoFiles []string
		}
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("reading the output of go list: %w", err)
		}
		for _, folder := range m.folders(p.ImportPath) {
			l.packages[folder] = node{
				imports:     m.folders(p.Imports...),
				testImports: m.folders(slices.Concat(p.TestImports, p.XTestImports)...),
				hasTests:    len(p.TestGoFiles)+len(p.XTestGoFiles) > 0,
			}
		}
	}
	l.findProduct(parseTiers(string(tiers)))
	return l, nil
}

// folders returns the folders of those import paths that lie below the module's root.
func (m module) folders(importPaths ...string) (folders []string) {
	for _, importPath := range importPaths {
		if folder, below := strings.CutPrefix(importPath, m.path+"/"); below {
			folders = append(folders, folder)
		}
	}
	return folders
}

// parseTiers returns the tier of each folder that the text of layersFile lists.
func parseTiers(text string) map[string]string {
	tiers := map[string]string{}
	tier := ""
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			if name, isHeading := strings.CutSuffix(word, ":"); isHeading {
				tier = name
			} else {
				tiers[word] = tier
			}
		}
	}
	return tiers
}

// mayBeProduct reports whether a package is neither a harness, a simulator, a tool nor an example.
func mayBeProduct(tiers map[string]string, folder string) bool {
	listed := folder
	for listed != "." && tiers[listed] == "" {
		listed = path.Dir(listed)
	}
	switch tiers[listed] {
	case "harnesses", "simulation":
		return false
	case "programs":
		return listed == "cmd"
	}
	return folder != probeFolder
}

// findProduct sets l.product to the commands, the public packages and the packages that they import, as far as
// [mayBeProduct] accepts them. Internal packages that only tests and simulators use are thereby left out.
func (l *layout) findProduct(tiers map[string]string) {
	found := map[string]bool{}
	var visit func(folder string)
	visit = func(folder string) {
		if !found[folder] && mayBeProduct(tiers, folder) {
			found[folder] = true
			for _, imported := range l.packages[folder].imports {
				visit(imported)
			}
		}
	}
	for folder := range l.packages {
		if !slices.Contains(strings.Split(folder, "/"), "internal") {
			visit(folder)
		}
	}
	l.product = slices.Sorted(maps.Keys(found))
}

// usersOf returns the other packages of the product that have tests and import the given package, directly or
// indirectly, in their code or their tests. Packages with a shorter chain of imports come first, because their tests
// are the most likely to exercise the given package.
func (l *layout) usersOf(folder string) (users []string) {
	distances := map[string]int{}
	for _, user := range l.product {
		if user != folder && l.packages[user].hasTests {
			if distances[user] = l.distance(user, folder); distances[user] > 0 {
				users = append(users, user)
			}
		}
	}
	slices.SortStableFunc(users, func(a, b string) int {
		return cmp.Or(cmp.Compare(distances[a], distances[b]), cmp.Compare(closeness(b, folder), closeness(a, folder)))
	})
	return users
}

// distance returns the length of the shortest chain of imports from the package from, including its tests, to the
// package to. It returns 0 if there is no such chain.
func (l *layout) distance(from, to string) int {
	seen := map[string]bool{}
	level := slices.Concat(l.packages[from].imports, l.packages[from].testImports)
	for steps := 1; len(level) > 0; steps++ {
		if slices.Contains(level, to) {
			return steps
		}
		var next []string
		for _, folder := range level {
			if !seen[folder] {
				seen[folder] = true
				next = append(next, l.packages[folder].imports...)
			}
		}
		level = next
	}
	return 0
}

// closeness scores how near two packages are in the folder tree, by the number of leading path elements that they share.
// If user is a parent of folder, as service is of service/internal/port, it scores higher than any sibling, because a
// parent's tests also cover its internal packages.
func closeness(user, folder string) int {
	if strings.HasPrefix(folder, user+"/") {
		return len(folder)
	}
	a := strings.Split(user, "/")
	b := strings.Split(folder, "/")
	depth := 0
	for depth < min(len(a), len(b)) && a[depth] == b[depth] {
		depth++
	}
	return depth
}
