package laws

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fencedCode   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCode   = regexp.MustCompile("`[^`\n]*`")
	markdownLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headingLine  = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchors = regexp.MustCompile(`[^\pL\pN_ -]`)
	// pageMention is a page's name from the root, as comments, messages, scripts and alerts give it.
	pageMention = regexp.MustCompile(`\bdocs/[a-z/-]+\.md(#[a-z0-9-]+)?`)
	ofARelease  = regexp.MustCompile(`/released/|/testdata/.*\d\.\d\.\d|/(compat/breaks|manualcode/context)\.txt$`)
)

// anchorsOf returns the anchors that GitHub gives to a page's headings.
func anchorsOf(page string) []string {
	var anchors []string
	for _, heading := range headingLine.FindAllStringSubmatch(fencedCode.ReplaceAllString(page, ""), -1) {
		anchors = append(anchors, strings.ReplaceAll(notInAnchors.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-"))
	}
	return anchors
}

// targetsOf returns what a file links to or mentions within the repository, by names from the root.
func targetsOf(name, text string) []string {
	targets := pageMention.FindAllString(text, -1)
	if path.Ext(name) != ".md" {
		return targets
	}
	prose := inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "")
	for _, link := range markdownLink.FindAllStringSubmatch(prose, -1) {
		switch target := link[1]; {
		case target[0] == '#':
			targets = append(targets, name+target)
		case !strings.Contains(target, ":"):
			targets = append(targets, path.Join(path.Dir(name), target))
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

// linkViolations finds links to files and headings that do not exist. The files are texts by their names from the root.
func linkViolations(files map[string]string, exists func(name string) bool) (found []string) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for _, target := range targetsOf(name, files[name]) {
			file, anchor, _ := strings.Cut(target, "#")
			if !exists(file) {
				found = append(found, fmt.Sprintf("%s: there is no %s", name, file))
			} else if anchor != "" && !slices.Contains(anchorsOf(files[file]), anchor) {
				found = append(found, fmt.Sprintf("%s: %s has no heading #%s", name, file, anchor))
			}
		}
	}
	return found
}

func TestAllLinksLeadSomewhere(t *testing.T) {
	files := map[string]string{}
	walkFiles(t, func(name string, _ bool) {
		// This package's tests make up pages, and what was released can't be corrected.
		if path.Dir(name) != "internal/harness/checks/laws" && !ofARelease.MatchString(name) && !strings.Contains(name, "node_modules/") {
			files[name] = readFile(t, name)
		}
	})
	root := os.DirFS(moduleRoot(t))
	exists := func(name string) bool {
		_, err := fs.Stat(root, name)
		return err == nil
	}
	for _, violation := range linkViolations(files, exists) {
		t.Error(violation)
	}
}

func TestTheIndexLeadsToEveryPage(t *testing.T) {
	listed := targetsOf("docs/README.md", readFile(t, "docs/README.md"))
	walkFiles(t, func(name string, _ bool) {
		if isPage, _ := path.Match("docs/*/*.md", name); isPage && !slices.Contains(listed, name) {
			t.Errorf("docs/README.md has no link to %s", name)
		}
	})
}

func TestALinkThatLeadsNowhereIsFound(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       []string
	}{
		{"docs/b.md", "# Top\n[a](a.md#driftless-sim-34), [top](#top), [web](https://example.com/x.md#y)", nil},
		{"docs/b.md", "`f[T](x)`\n```go\nf[T](x)\n```", nil},
		{"docs/b.md", "[c](c.md)", []string{"there is no docs/c.md"}},
		{"docs/b.md", "[up](#top)", []string{"docs/b.md has no heading #top"}},
		{"README.md", "[a](docs/a.md#comment)", []string{"docs/a.md has no heading #comment"}},
		{"main.go", "// See docs/a.md, and docs/c.md.", []string{"there is no docs/c.md"}},
		{"rules.yaml", "url: https://example.com/docs/a.md#gone", []string{"has no heading #gone"}},
	} {
		files := map[string]string{"docs/a.md": "## `driftless sim`, §3.4\n```sh\n# comment\n```\n", c.name: c.text}
		expectViolations(t, linkViolations(files, func(name string) bool { return files[name] != "" }), c.want...)
	}
}
