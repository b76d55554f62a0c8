package manualcode

import (
	_ "embed"
	"fmt"
	"go/ast"
	"go/parser"
	"regexp"
	"slices"
	"strings"
)

//go:embed context.txt
var contexts string

var (
	fencedBlock = regexp.MustCompile("(?ms)^[ >]*```+ *(\\w*)[^\n]*\n(.*?)^[ >]*```")
	wholeFile   = regexp.MustCompile(`(?m)^\s*package \w+$`)
	importLines = regexp.MustCompile(`(?m)^\s*import (\([^)]*\)|.*)`)
	omission    = regexp.MustCompile(`(?m)^[ \t]*…$`)
	selector    = regexp.MustCompile(`\b([a-z]\w*)\.([A-Z]\w*)`)
	// unused matches the errors that say nothing about a fragment, whose reader writes the rest.
	unused = regexp.MustCompile(`declared and not used|imported (as \w+ )?and not used`)
)

// checkPage checks the Go blocks and the inline names of a page.
func (c *checker) checkPage(page, text string) {
	var files []*ast.File
	hasFragment := false
	add := func(name, within string, from, to int) {
		hasFragment = hasFragment || !wholeFile.MatchString(within[from:to])
		file, err := c.parseBlock(fmt.Sprintf("/*line %s:%d:1*/", name, 1+strings.Count(within[:from], "\n")), within[from:to])
		if err != nil {
			c.Problems = append(c.Problems, err.Error())
			return
		}
		files = append(files, file)
	}
	for _, at := range fencedBlock.FindAllStringSubmatchIndex(text, -1) {
		if language := strings.ToLower(text[at[2]:at[3]]); language == "go" || language == "golang" {
			c.Blocks++
			add(page, text, at[4], at[5])
		}
	}
	if at := regexp.MustCompile(`(?ms)^== ` + regexp.QuoteMeta(page) + `\n(.*?)(^==|\z)`).FindStringSubmatchIndex(contexts); at != nil {
		add("internal/harness/checks/manualcode/context.txt", contexts, at[2], at[3])
	}
	checked, problems := c.typeCheck(page, files, true)
	if hasFragment {
		problems = slices.DeleteFunc(problems, unused.MatchString)
	}
	c.Problems = append(c.Problems, problems...)
	c.checkNames(page, fencedBlock.ReplaceAllString(text, ""), checked)
}

// parseBlock makes a file of a block. The position is a line directive, which makes errors refer to the page.
func (c *checker) parseBlock(position, block string) (file *ast.File, err error) {
	if wholeFile.MatchString(block) {
		return parser.ParseFile(c.positions, "", position+block, 0)
	}
	imports := strings.Join(importLines.FindAllString(block, -1), "\n")
	body := importLines.ReplaceAllStringFunc(omission.ReplaceAllString(block, ""), func(lines string) string {
		return strings.Repeat("\n", strings.Count(lines, "\n"))
	})
	head := position + "package main;" + c.addImports(imports, body) + "\n"
	for _, form := range []string{"%s", "var _ = fields{%s}", "func _() error {%s; return nil}"} {
		if file, err = parser.ParseFile(c.positions, "", head+fmt.Sprintf(form, position+body), 0); err == nil {
			break
		}
	}
	return file, err
}

// addImports adds the imports that a fragment lacks. Like goimports, it chooses among the packages with the same name
// by what the fragment selects from them.
func (c *checker) addImports(imports, body string) string {
	for _, match := range selector.FindAllStringSubmatch(body, -1) {
		name, candidates := match[1], ours(c.named[match[1]])
		if regexp.MustCompile(`(?m)(^|import)\s*(` + name + ` "|"(\S*/)?` + name + `")`).MatchString(imports) {
			continue
		}
		for _, p := range c.packagesAt(slices.Concat(candidates, c.named[name])) {
			if p.Scope().Lookup(match[2]) != nil {
				candidates = []string{p.Path()}
				break
			}
		}
		if len(candidates) > 0 {
			imports = fmt.Sprintf("import %s %q;%s", name, candidates[0], imports)
		}
	}
	return imports
}
