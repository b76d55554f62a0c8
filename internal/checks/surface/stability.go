package surface

import (
	"slices"
	"strings"
)

// The last sentence of a package's comment says what becomes of programs that import it.
const (
	Stable       = "Stable: programs that use this package keep working in every later release."
	Experimental = "Experimental: programs written for 0.6.0 keep working; what was added since may still change."
	Own          = "The project's own: programs written for 0.6.0 keep working; build nothing new on it."
)

// Stability returns the stability sentence that ends a package comment, or "".
func Stability(comment string) string {
	paragraphs := strings.Split(strings.TrimSpace(comment), "\n\n")
	last := strings.Join(strings.Fields(paragraphs[len(paragraphs)-1]), " ")
	if slices.Contains([]string{Stable, Experimental, Own}, last) {
		return last
	}
	return ""
}
