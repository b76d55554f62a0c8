// Package patch applies unified diffs in memory, for tools that build the repository with a bug in it. It writes no
// file.
package patch

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Patch is a unified diff of some files.
type Patch []filePatch

// A filePatch changes one file, whose old and new names are from and to. An added file has no old name, and a removed
// file has no new name.
type filePatch struct {
	from, to string
	hunks    []hunk
}

// A hunk replaces a range of lines. The field first is the number that the range's first line had when the diff was
// made.
type hunk struct {
	first int
	edits []edit
}

// An edit is one line of a hunk. Its kind is the character with which the diff begins the line.
type edit struct {
	kind byte
	text string
}

const (
	kept    = ' '
	removed = '-'
	added   = '+'
)

// old returns the lines that the hunk replaces.
func (h *hunk) old() []string { return h.linesWithout(added) }

// new returns the lines that the hunk puts in place of the old lines.
func (h *hunk) new() []string { return h.linesWithout(removed) }

func (h *hunk) linesWithout(kind byte) (lines []string) {
	for _, e := range h.edits {
		if e.kind != kind {
			lines = append(lines, e.text)
		}
	}
	return lines
}

var hunkHead = regexp.MustCompile(`^@@ -(\d+)(?:,(\d+))? \+(\d+)(?:,(\d+))? @@`)

// Parse reads a unified diff.
func Parse(lines []string) (Patch, error) {
	var p Patch
	for i := 0; i < len(lines); {
		line := lines[i]
		switch {
		case strings.HasPrefix(line, "--- ") && i+1 < len(lines) && strings.HasPrefix(lines[i+1], "+++ "):
			p = append(p, filePatch{from: fileName(line[4:], "a/"), to: fileName(lines[i+1][4:], "b/")})
			i += 2
		case hunkHead.MatchString(line):
			if len(p) == 0 {
				return nil, fmt.Errorf("line %q comes before the name of a file", line)
			}
			h, length, err := parseHunk(lines[i:])
			if err != nil {
				return nil, err
			}
			f := &p[len(p)-1]
			f.hunks = append(f.hunks, h)
			i += length
		default:
			i++ // Skip other lines, such as git's extended headers.
		}
	}
	if len(p) == 0 {
		return nil, errors.New("there is no unified diff in it")
	}
	return p, nil
}

// fileName returns the file name in a "---" or "+++" line, without the date and without a prefix such as "a/". It
// returns "" for /dev/null.
func fileName(text, prefix string) string {
	name, _, _ := strings.Cut(text, "\t")
	name = strings.TrimSpace(name)
	if name == "/dev/null" {
		return ""
	}
	return strings.TrimPrefix(strings.TrimPrefix(name, "./"), prefix)
}

// parseHunk reads a hunk and returns its length in lines. It trusts the counts in the
// hunk's header, so content that looks like a header is not mistaken for one.
func parseHunk(lines []string) (hunk, int, error) {
	head := hunkHead.FindStringSubmatch(lines[0])
	number := func(text string) int {
		if text == "" {
			return 1
		}
		n, _ := strconv.Atoi(text)
		return n
	}
	h := hunk{first: number(head[1])}
	before := number(head[2])
	after := number(head[4])
	at := 1
	for ; at < len(lines) && (len(h.old()) < before || len(h.new()) < after); at++ {
		line := lines[at]
		switch {
		case line == "": // An editor has trimmed the leading space of an empty context line.
			h.edits = append(h.edits, edit{kept, ""})
		case line[0] == kept, line[0] == removed, line[0] == added:
			h.edits = append(h.edits, edit{line[0], line[1:]})
		case line[0] == '\\': // This is the marker "\ No newline at end of file".
		default:
			return h, 0, fmt.Errorf("%q is not a valid hunk line", line)
		}
	}
	if len(h.old()) != before || len(h.new()) != after {
		return h, 0, fmt.Errorf("the hunk %q has %d and %d lines", lines[0], len(h.old()), len(h.new()))
	}
	return h, at, nil
}

// FirstFile returns the new name of the first file.
func (p Patch) FirstFile() string { return p[0].to }

// Apply returns the patched contents of each changed file, by its name relative to root. The contents of a removed file
// are nil.
func (p Patch) Apply(root string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for i := range p {
		f := &p[i]
		name := f.to
		if name == "" {
			name = f.from
		}
		if name == "" || !filepath.IsLocal(name) {
			return nil, fmt.Errorf("%q is not a file in the repository", name)
		}
		if strings.HasSuffix(name, "_test.go") {
			return nil, fmt.Errorf("%s is a test: a diff changes what is tested", name)
		}
		text, err := f.apply(root, files)
		if err != nil {
			return nil, err
		}
		files[name] = text
	}
	return files, nil
}

// ApplyFile reads the diff in the named file, and applies it as [Patch.Apply] does.
func ApplyFile(diff, root string) (map[string][]byte, error) {
	text, err := os.ReadFile(diff)
	if err != nil {
		return nil, err
	}
	p, err := Parse(strings.Split(string(text), "\n"))
	if err != nil {
		return nil, err
	}
	return p.Apply(root)
}

// apply returns the patched contents of one file. If an earlier part of the diff has already changed that file, apply
// starts from the contents in changed.
func (f *filePatch) apply(root string, changed map[string][]byte) ([]byte, error) {
	var lines []string
	if f.from != "" {
		text, twice := changed[f.from]
		if !twice {
			var err error
			if text, err = os.ReadFile(filepath.Join(root, f.from)); err != nil {
				return nil, fmt.Errorf("it changes a file that is not there: %w", err)
			}
		}
		lines = strings.Split(string(text), "\n")
	}
	shift := 0
	from := 0
	for _, h := range f.hunks {
		first := h.first
		guess := first - 1 + shift
		at, found := locate(lines, &h, from, guess)
		if !found && strings.HasSuffix(f.from, ".go") {
			h, at, found = fitToComments(lines, &h, from, guess)
		}
		if !found {
			return nil, fmt.Errorf("it no longer applies to %s, near line %d: its code must match, apart from comments", f.from, first)
		}
		before := h.old()
		after := h.new()
		lines = slices.Replace(lines, at, at+len(before), after...)
		shift += len(after) - len(before) + at - guess
		from = at + len(after)
	}
	if f.to == "" {
		return nil, nil
	}
	return []byte(strings.Join(lines, "\n")), nil
}

// locate returns the index at which lines contains a hunk's old lines. Of the matches at or after the index from, it
// chooses the closest to guess.
func locate(lines []string, h *hunk, from, guess int) (int, bool) {
	old := h.old()
	if len(old) == 0 { // The hunk only inserts lines, and has no context to search for.
		return min(max(guess+1, from, 0), len(lines)), true
	}
	best := 0
	found := false
	for at := from; at+len(old) <= len(lines); at++ {
		if slices.Equal(lines[at:at+len(old)], old) && (!found || distance(at, guess) < distance(best, guess)) {
			best = at
			found = true
		}
	}
	return best, found
}

func distance(a, b int) int { return max(a-b, b-a) }
