package main

import (
	"slices"
	"testing"
)

func TestAnOutcomeThatHasChangedOrIsMissingIsADifference(t *testing.T) {
	got := changedOutcomes("a/Put: ok 1\na/Get: ok\na/Close: ok", "a/Put: ok 2\na/Close: ok")
	want := []string{`a/Put: was "ok 1", is "ok 2"`, `a/Get: was "ok", is ""`}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACorrectionHoldsOnlyForItsReleasesAndWithAReason(t *testing.T) {
	names := []string{"0.8.0", "0.9.0", "0.10.0"}
	changes := []string{"a/Put: changed"}
	for list, want := range map[string][]string{
		"# why\n0.9.0 a/Put: changed\n":        nil,
		"# why\n0.8.0-0.10.0 a/Put: changed\n": nil,
		"# why\n0.8.0 a/Put: changed\n":        changes,
		"# why\n0.10.0 a/Put: changed\n":       changes,
		"0.9.0 a/Put: changed\n":               changes,
		"# why\n0.9.0-0.11.0 a/Put: changed\n": {"a/Put: changed", "accepted, but no longer so: 0.9.0-0.11.0 a/Put: changed"},
	} {
		if got := unexplained(changes, correctionsOf(list, "0.9.0", names)); !slices.Equal(got, want) {
			t.Errorf("with the list %q: got %q, want %q", list, got, want)
		}
	}
}
