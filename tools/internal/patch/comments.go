package patch

import (
	"go/scanner"
	"go/token"
	"slices"
	"strings"
)

// After a comment in a Go file is reworded, a hunk that quotes the comment no longer matches the file exactly. The
// functions below match such a hunk by its code alone, so that rewording a comment breaks no diff.

// codeOf returns the tokens of a line without its comment, or "" if the line is blank or only a comment. Spacing is
// ignored too, because gofmt may realign a line when a neighbouring comment changes. A directive such as //go:build
// counts as code.
func codeOf(line string) string {
	if strings.HasPrefix(line, "//go:") {
		return line
	}
	var tokens scanner.Scanner
	tokens.Init(token.NewFileSet().AddFile("", -1, len(line)), []byte(line), nil, 0)
	var code []string
	for {
		_, kind, text := tokens.Scan()
		switch {
		case kind == token.EOF:
			return strings.Join(code, " ")
		case text == "":
			code = append(code, kind.String())
		case text != "\n": // The scanner adds a semicolon at the end of a line.
			code = append(code, text)
		}
	}
}

func isComment(line string) bool { return codeOf(line) == "" && strings.TrimSpace(line) != "" }

// fitToComments returns a hunk that makes the same change to the code as h, but has the file's present comments and
// blank lines. It also returns the index of the line at which that hunk applies. The match is at or after the index
// from, and as close to the index guess as possible.
func fitToComments(lines []string, h *hunk, from, guess int) (fitted hunk, at int, found bool) {
	var code []string
	var places []int
	for i := from; i < len(lines); i++ {
		if line := codeOf(lines[i]); line != "" {
			code = append(code, line)
			places = append(places, i)
		}
	}
	var wanted hunk
	for _, line := range h.old() {
		if codeOf(line) != "" {
			wanted.edits = append(wanted.edits, edit{kept, codeOf(line)})
		}
	}
	nearest, _ := slices.BinarySearch(places, guess)
	first, found := locate(code, &wanted, 0, nearest)
	if !found || len(wanted.edits) == 0 {
		return hunk{}, 0, false
	}
	at = from
	if first > 0 {
		at = places[first-1] + 1
	}
	return refit(h, lines[at:]), at, true
}

// refit rebuilds the hunk h from the file's lines in rest, which must begin with the same code as h. Each comment in h
// stands for the whole comment that the file now has in that place, so a diff that removes a comment still removes it.
func refit(h *hunk, rest []string) (fitted hunk) {
	take := func(kind byte, while func(string) bool) {
		for len(rest) > 0 && while(rest[0]) {
			fitted.edits = append(fitted.edits, edit{kind, rest[0]})
			rest = rest[1:]
		}
	}
	isBlank := func(line string) bool { return strings.TrimSpace(line) == "" }
	for _, e := range h.edits {
		switch {
		case e.kind == added:
			fitted.edits = append(fitted.edits, e)
		case isBlank(e.text):
			take(e.kind, isBlank)
		case isComment(e.text):
			take(kept, isBlank)
			take(e.kind, isComment)
		default:
			take(kept, func(line string) bool { return codeOf(line) == "" })
			fitted.edits = append(fitted.edits, edit{e.kind, rest[0]})
			rest = rest[1:]
		}
	}
	return fitted
}
