package result

import (
	"fmt"
	"maps"
	"slices"
)

// A Finding is a known fault of the product that is not mended yet. A run that meets exactly that case counts it, and
// passes unless its plan is strict about it.
type Finding string

// The findings.
const (
	BoundToTheDead Finding = "bound-to-the-dead"
)

// Findings has the rule that each breaks. docs/internals/stacksim.md describes them.
var Findings = map[Finding]Rule{BoundToTheDead: Recovers}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (f *Finding) UnmarshalText(text []byte) error {
	if *f = Finding(text); Findings[*f] == "" {
		return fmt.Errorf("%q is no known finding: there are %s", text, slices.Sorted(maps.Keys(Findings)))
	}
	return nil
}
