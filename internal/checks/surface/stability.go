package surface

import (
	"slices"
	"strings"
)

// The last sentence of a package's comment says whether it is meant for new programs. The promise is the same.
const (
	Stable = "Stable: programs that use this package keep working in every later release."
	Own    = "Not for new code: programs that already use this package keep working in every later release."
)

// Stability returns the stability sentence that ends a package comment, or "".
func Stability(comment string) string {
	paragraphs := strings.Split(strings.TrimSpace(comment), "\n\n")
	last := strings.Join(strings.Fields(paragraphs[len(paragraphs)-1]), " ")
	if slices.Contains([]string{Stable, Own}, last) {
		return last
	}
	return ""
}
