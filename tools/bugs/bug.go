package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/tools/internal/patch"
)

// A bug is one seeded bug: a diff, and the fields of the header that precedes the diff.
type bug struct {
	file        string
	name        string
	kind        kind
	expected    []string // the checks (oracles) of which at least one must detect the bug; if empty, any check may
	description string
	source      string // where the bug happened, or which known bug it is a variant of
	seed        uint64 // a failing seed for --explain to try first, or 0
	symptom     string // the client-visible invariant that --explain shows; if empty, the first invariant that is violated
	test        string // the test that detects a bug which the simulator can't; if empty, any test of the package
	patch       patch.Patch
}

// A kind says whether a bug breaks safety or liveness.
type kind string

const (
	unspecified kind = "" // the header names neither kind
	safety      kind = "safety"
	liveness    kind = "liveness"
)

// readBugs reads the diffs in a directory, in the order of their names. For each diff that can't be read, it returns an
// error that names the file.
func readBugs(directory string) (bugs []*bug, failures []error) {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return nil, []error{err}
	}
	for _, entry := range entries {
		extension := filepath.Ext(entry.Name())
		if entry.IsDir() || (extension != ".diff" && extension != ".patch") {
			continue
		}
		b, err := readBug(filepath.Join(directory, entry.Name()))
		if err != nil {
			failures = append(failures, err)
			continue
		}
		bugs = append(bugs, b)
	}
	return bugs, failures
}

// readBug reads one diff and its header. If the header has no name, the bug is named after the file.
func readBug(file string) (*bug, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	b := &bug{file: file}
	head, diff := splitHeader(string(text))
	b.parseHeader(head)
	if b.patch, err = patch.Parse(diff); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if b.name == "" {
		b.name = strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
	}
	return b, nil
}

// splitHeader separates the header from the diff.
func splitHeader(text string) (head, diff []string) {
	lines := strings.Split(strings.TrimSuffix(strings.ReplaceAll(text, "\r\n", "\n"), "\n"), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "--- ") || strings.HasPrefix(line, "diff ") || strings.HasPrefix(line, "Index: ") {
			return lines[:i], lines[i:]
		}
	}
	return lines, nil
}

// parseHeader parses the lines before the diff. It ignores unknown lines, which diffs
// from other tools may have.
func (b *bug) parseHeader(lines []string) {
	values := map[string]string{}
	key := ""
	for _, line := range lines {
		if text, commented := strings.CutPrefix(line, "#"); commented {
			line = strings.TrimPrefix(text, " ")
		}
		continues := strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t")
		name, value, found := strings.Cut(line, ":")
		name = strings.ToLower(strings.TrimSpace(name))
		switch {
		case strings.TrimSpace(line) == "":
			key = ""
		case found && keyOf[name] != "" && !continues:
			key = keyOf[name]
			values[key] = strings.TrimSpace(value)
		case !continues:
			key = ""
		case key != "":
			values[key] = strings.TrimSpace(values[key] + " " + strings.TrimSpace(line))
		}
	}
	b.name = values["name"]
	b.description = values["bug"]
	b.source = values["source"]
	b.test = values["test"]
	b.symptom = values["symptom"]
	b.expected = oracleNames(values["expected"])
	b.kind = kindOf(strings.ToLower(values["kind"]))
	b.seed, _ = strconv.ParseUint(values["seed"], 10, 64) // A missing or invalid seed becomes 0, which means none.
}

// keyOf maps the accepted header names to the canonical ones.
var keyOf = map[string]string{
	"name": "name", "title": "name",
	"kind": "kind", "class": "kind", "type": "kind", "breaks": "kind", "property": "kind", "category": "kind",
	"expected": "expected", "expect": "expected", "oracle": "expected", "oracles": "expected",
	"expected oracles": "expected", "expected-oracles": "expected", "expected_oracles": "expected",
	"bug": "bug", "sentence": "bug", "description": "bug", "summary": "bug", "what": "bug",
	"seed": "seed", "symptom": "symptom", "test": "test",
	"source": "source", "sources": "source", "origin": "source", "reference": "source", "see": "source",
}

// kindOf parses the kind header.
func kindOf(text string) kind {
	switch {
	case strings.Contains(text, "safe"):
		return safety
	case strings.Contains(text, "live"):
		return liveness
	}
	return unspecified
}

// oracleNames splits a list of oracles, and spells each name as the simulator does: in lower case, with hyphens.
func oracleNames(list string) []string {
	var names []string
	for name := range strings.FieldsFuncSeq(list, func(r rune) bool { return strings.ContainsRune(",;|[]{}", r) }) {
		name = strings.ToLower(strings.Trim(name, " \t\"'`."))
		name = strings.NewReplacer(" ", "-", "_", "-").Replace(name)
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
