package behaviourhash

import (
	"slices"
	"testing"
)

func TestTheSameInputsHaveTheSameResults(t *testing.T) {
	for i := range plans {
		p := plans[i]
		p.runs = 1
		if one, other := p.run(), p.run(); one != other {
			t.Errorf("%s: %s, then %s", p.name, one, other)
		}
	}
	if slices.Contains([]string{hashScript("> cluster 3\n"), hashScript("> cluster 3\n> status\n")}, hashScript("")) {
		t.Error("what a script does makes no difference")
	}
}
