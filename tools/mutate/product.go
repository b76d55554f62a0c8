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

// layersFile gives each package its tier.
const layersFile = "docs/internals/layers.txt"

// probeFolder is imported by the product, but its code runs only in the simulator.
const probeFolder = "internal/probe"

// A node is a package in the import graph. It names other packages by their folders.
type node struct {
	imports     []string
	testImports []string
	hasTests    bool
}

// A layout says which packages of a module are the product, and how they import each other.
type layout struct {
	packages map[string]node // by folder
	product  []string        // folders, sorted
}

// readLayout derives the product from the tiers and the imports, so that nobody has to add a new package to a list.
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
	tiers, tier := map[string]string{}, ""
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

// findProduct takes the commands and the public packages, and what they import. That leaves out the internal packages
// which only tests and simulators use.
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

// usersOf returns the other packages of the product whose tests can reach a package. The nearest come first, because
// their tests are the most likely to be about that package.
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
		return cmp.Or(cmp.Compare(distances[a], distances[b]), cmp.Compare(kinship(b, folder), kinship(a, folder)))
	})
	return users
}

// distance counts the imports that lead from the tests of a package to another package. It is 0 if none do.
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
				seen[folder], next = true, append(next, l.packages[folder].imports...)
			}
		}
		level = next
	}
	return 0
}

// kinship is the depth of the innermost folder that holds two packages. The package of that folder itself, such as
// service for service/internal/port, counts as closer than any other, since it has the tests of the whole.
func kinship(user, folder string) int {
	if strings.HasPrefix(folder, user+"/") {
		return len(folder)
	}
	a, b, depth := strings.Split(user, "/"), strings.Split(folder, "/"), 0
	for depth < min(len(a), len(b)) && a[depth] == b[depth] {
		depth++
	}
	return depth
}
