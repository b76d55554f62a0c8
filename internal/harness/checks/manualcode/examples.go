package manualcode

import (
	"go/ast"
	"go/parser"
	"io"
	"maps"
	"slices"
	"strings"
)

// checkExamples checks examples, which are given as the texts of their files by folder and by name.
func (c *checker) checkExamples(examples map[string]map[string]string) {
	// A subfolder comes first, so that an example imports its own copy of that package, and not the tree's.
	for _, folder := range slices.Backward(slices.Sorted(maps.Keys(examples))) {
		files := examples[folder]
		c.ExampleFiles += len(files)
		for _, tags := range [][]string{{"slow"}, boardTags} {
			rules := buildContext(tags)
			rules.JoinPath = func(parts ...string) string { return parts[1] }
			rules.OpenFile = func(name string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(files[name])), nil }
			packages := map[string][]*ast.File{}
			for _, name := range slices.Sorted(maps.Keys(files)) {
				file, err := parser.ParseFile(c.positions, name, files[name], 0)
				isTest := strings.HasSuffix(name, "_test.go")
				if err != nil {
					c.Problems = append(c.Problems, err.Error())
				} else if matches, _ := rules.MatchFile("", name); matches && (tags[0] == "slow" || !isTest) {
					packages[file.Name.Name] = append(packages[file.Name.Name], file)
				}
			}
			for _, name := range slices.Sorted(maps.Keys(packages)) {
				checked, problems := c.typeCheck(folder, packages[name], true)
				c.Problems = append(c.Problems, problems...)
				if !strings.HasSuffix(name, "_test") {
					c.loaded[module+"/"+folder] = checked
				}
			}
		}
	}
}
