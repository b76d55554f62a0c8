// Package manualcode type-checks the Go code that users copy, so that no change of the API breaks it unnoticed:
//
//   - every Go block in README.md and docs, except in docs/internals, and in the guides beside the public packages;
//   - every package.Name and Type.Member that those pages show as inline code;
//   - the folder examples and the files example*_test.go, both for computers and for boards.
//
// This package's test checks the working tree's own code, and tools/compat checks that of the previous release.
//
// The blocks of a page form one package. A block is a whole file, declarations, statements, or fields of a struct. All
// but whole files get their imports automatically, and may have unused variables and lines that are only "…".
// context.txt declares what a page uses without showing it.
package manualcode

import (
	"context"
	"io/fs"
	"path"
	"regexp"
	"slices"
)

var (
	usersPage   = regexp.MustCompile(`^(README|(docs|examples|adapters|embedded)/.*|(server|simtest|statemachine|storage)/README)\.md$`)
	exampleFile = regexp.MustCompile(`^examples/.*\.go$|/example\w*_test\.go$`)
	notForUsers = regexp.MustCompile(`(^|/)(internals?|testdata|\.\w+)(/|$)`)
)

// A Report says how much was checked, and what is wrong.
type Report struct {
	Blocks, Names, ExampleFiles int
	Problems                    []string // Each begins with the name of its file.
}

// A checker checks the code of one checkout.
type checker struct {
	Report
	*library
}

// Check checks the code in source against the API in the folder tree. Both are checkouts of this repository.
func Check(ctx context.Context, source fs.FS, tree string) (*Report, error) {
	packages, err := listPackages(ctx, tree)
	if err != nil {
		return nil, err
	}
	c := &checker{library: packages}
	examples := map[string]map[string]string{}
	err = fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && notForUsers.MatchString(name) {
			return fs.SkipDir
		}
		if err != nil || !usersPage.MatchString(name) && !exampleFile.MatchString(name) {
			return err
		}
		text, err := fs.ReadFile(source, name)
		switch folder := path.Dir(name); {
		case usersPage.MatchString(name):
			c.checkPage(name, string(text))
		case examples[folder] == nil:
			examples[folder] = map[string]string{name: string(text)}
		default:
			examples[folder][name] = string(text)
		}
		return err
	})
	c.checkExamples(examples)
	slices.Sort(c.Problems)
	c.Problems = slices.Compact(c.Problems)
	return &c.Report, err
}
