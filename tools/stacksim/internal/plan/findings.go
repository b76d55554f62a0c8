package plan

import (
	"fmt"
	"maps"
	"slices"
)

// A Finding is a fault of the product that seeds find, and that is not mended yet. A run leaves out the one draw that
// shows it, unless it is asked to try that. So no rule is loosened, and no other failure hides behind a known one.
// The repair of a finding removes its constant.
type Finding string

// findings say which seeds can show each finding.
var findings = map[Finding]func(Plan) bool{}

// Findings returns all that are known.
func Findings() []Finding { return slices.Sorted(maps.Keys(findings)) }

// Tries reports whether the run draws what shows a known finding.
func (p Plan) Tries(f Finding) bool { return p.Known == f }

// MayShow reports whether the plan has what a finding needs.
func (p Plan) MayShow(f Finding) bool { return findings[f](p) }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (f *Finding) UnmarshalText(text []byte) error {
	*f = Finding(text)
	if *f != "" && findings[*f] == nil {
		return fmt.Errorf("%q is no known finding: there are %s", text, Findings())
	}
	return nil
}
