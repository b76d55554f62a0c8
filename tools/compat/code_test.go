package main

import (
	"strings"
	"testing"
)

func TestOnlyAListedBreakWithAReasonIsAccepted(t *testing.T) {
	for list, want := range map[string]int{
		"# a comment\n":             2,
		"README.md | | a reason":    0,
		"README.md | x.Y | reason":  1,
		"README.md | x.Y |":         3, // The line is a problem too.
		"examples | x.Y | a reason": 3,
	} {
		if got := withoutAccepted([]string{"README.md: undefined: x.Y", "README.md: undefined: x.Z"}, list); len(got) != want {
			t.Errorf("%q: got\n%s\nwant %d problems", list, strings.Join(got, "\n"), want)
		}
	}
}
