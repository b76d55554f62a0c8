//go:build linux

package main

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/tools/mutate/internal/switches"
)

// switchesSource is the source of package switches. The overlay copies it to the module's top-level internal folder,
// where every package may import it.
//
//go:embed internal/switches/switches.go
var switchesSource string

const switchesFolder, switchesName = "internal/switches", "_switches"

// An edit replaces a range of a file's text, or inserts text if the range is empty. An edit never adds a line, so that
// the line numbers in a test's failure match the original source.
type edit struct {
	from, to token.Pos
	text     string // § stands for package switches, and ¶ for the mutation's number
	closes   bool   // whether the text closes a bracket that another edit has opened
}

func around(node ast.Node, before, after string) []edit {
	return []edit{{node.Pos(), node.Pos(), before, false}, {node.End(), node.End(), after, true}}
}

// writeOverlay numbers the mutations, and writes copies of the source files with all those mutations into a directory.
// It returns the path of the file to pass to the go command's -overlay flag.
func (m module) writeOverlay(directory string, mutations []*mutation) (string, error) {
	if len(mutations) > switches.NumberMax {
		return "", fmt.Errorf("%d mutations are more than the %d of one build: name fewer packages", len(mutations), switches.NumberMax)
	}
	byFile := map[*sourceFile][]*mutation{}
	for i, one := range mutations {
		one.number = i + 1
		byFile[one.file] = append(byFile[one.file], one)
	}
	texts := map[string]string{filepath.Join(m.root, switchesFolder, "switches.go"): switchesSource}
	for file, inFile := range byFile {
		texts[file.path] = file.rewrite(m.path+"/"+switchesFolder, inFile)
	}
	replace := map[string]string{}
	for path, text := range texts {
		replace[path] = filepath.Join(directory, strings.ReplaceAll(strings.TrimPrefix(path, m.root+"/"), "/", "+"))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	overlay := filepath.Join(directory, "overlay.json")
	return overlay, writeJSON(overlay, map[string]any{"Replace": replace})
}

func writeJSON(file string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o600)
}

// rewrite returns the file's text with a switch for each of the mutations. They must be in the order in which the
// finder listed them, so that nested edits open and close correctly.
func (f *sourceFile) rewrite(switchesPath string, mutations []*mutation) string {
	end := f.syntax.Name.End()
	var closing []edit
	others := []edit{{from: end, to: end, text: fmt.Sprintf("; import %s %q", switchesName, switchesPath)}}
	for _, m := range mutations {
		for _, e := range m.edits {
			e.text = strings.NewReplacer("§", switchesName, "¶", strconv.Itoa(m.number)).Replace(e.text)
			if e.closes {
				closing = append(closing, e)
			} else {
				others = append(others, e)
			}
		}
	}
	slices.Reverse(closing) // If two mutations end at the same position, the inner mutation must close first.
	edits := slices.Concat(closing, others)
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var text strings.Builder
	done := 0
	for _, e := range edits {
		text.WriteString(f.text[done:f.positions.Offset(e.from)] + e.text)
		done = f.positions.Offset(e.to)
	}
	return text.String() + f.text[done:]
}
