package main

import (
	"slices"
	"testing"
)

func TestAChangeIsAcceptedOnlyByALineOfItsOwnWithAReason(t *testing.T) {
	changes := []string{"a.F: removed", "a.G: removed"}
	for list, want := range map[string][]string{
		"":                                      changes,
		"# why\na.F: removed\na.G: removed\n":   nil,
		"# why\na.F: removed\n\na.G: removed\n": {"a.G: removed"},
		"# why\na.…\n":                          {"a.G: removed"},
		"# why\na.F: …\na.G: …\na.H: removed\n": {"accepted, but no longer so: a.H: removed"},
	} {
		if got := unexplained(changes, list); !slices.Equal(got, want) {
			t.Errorf("with the list %q: got %q, want %q", list, got, want)
		}
	}
}
