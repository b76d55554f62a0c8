package laws

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// manualWordsMax limits all pages together, so a page that grows must take its words from another.
const manualWordsMax = 34_000

// pageWordsMax limits each page in docs. Words are counted as by wc -w.
var pageWordsMax = map[string]int{
	"architecture.md":         700,
	"aws.md":                  500,
	"backups.md":              1220,
	"boards.md":               1250,
	"cli.md":                  4350,
	"compatibility.md":        665,
	"contract.md":             700,
	"dependencies.md":         1180,
	"durability.md":           650,
	"embedded.md":             1100,
	"errors.md":               950,
	"evidence.md":             600,
	"explaining.md":           300,
	"explorer.md":             400,
	"faults.md":               900,
	"first-program.md":        1000,
	"hashicorp.md":            400,
	"kubernetes.md":           1560,
	"languages.md":            550,
	"limits.md":               250,
	"logs.md":                 1110,
	"metrics.md":              800,
	"mutations.md":            350,
	"nor.md":                  820,
	"observability.md":        550,
	"operating.md":            1100,
	"other-libraries.md":      600,
	"performance.md":          550,
	"playground.md":           300,
	"reads.md":                500,
	"real-faults.md":          500,
	"runbooks.md":             720,
	"security.md":             650,
	"service.md":              900,
	"soak.md":                 350,
	"spec.md":                 900,
	"state-machines.md":       550,
	"storage-port.md":         250,
	"testing-your-machine.md": 850,
	"tour.md":                 1450,
	"trace.md":                750,
	"wal.md":                  960,
}

// budgetViolations compares the numbers of words, by page, with their limits.
func budgetViolations(words, limits map[string]int, totalMax int) (found []string) {
	total := 0
	for _, page := range slices.Sorted(maps.Keys(words)) {
		total += words[page]
		if words[page] > limits[page] {
			found = append(found, fmt.Sprintf("docs/%s has %d words, and may have %d: shorten it, or change pageWordsMax", page, words[page], limits[page]))
		}
	}
	for _, page := range slices.Sorted(maps.Keys(limits)) {
		if _, exists := words[page]; !exists {
			found = append(found, fmt.Sprintf("docs/%s is gone: remove it from pageWordsMax", page))
		}
	}
	if total > totalMax {
		found = append(found, fmt.Sprintf("the manual has %d words, and may have %d", total, totalMax))
	}
	return found
}

func TestTheManualStaysShort(t *testing.T) {
	words := map[string]int{}
	walkFiles(t, func(name string, _ bool) {
		if page, inManual := strings.CutPrefix(name, "docs/"); inManual && path.Ext(page) == ".md" {
			words[page] = len(strings.Fields(readFile(t, name)))
		}
	})
	for _, violation := range budgetViolations(words, pageWordsMax, manualWordsMax) {
		t.Error(violation)
	}
}

func TestAManualThatGrowsIsFound(t *testing.T) {
	limits := map[string]int{"a.md": 10, "b.md": 10}
	expectViolations(t, budgetViolations(map[string]int{"a.md": 10, "b.md": 5}, limits, 15))
	expectViolations(t, budgetViolations(map[string]int{"a.md": 11, "b.md": 1}, limits, 15), "a.md has 11 words")
	expectViolations(t, budgetViolations(map[string]int{"a.md": 10, "b.md": 6}, limits, 15), "the manual has 16 words")
	expectViolations(t, budgetViolations(map[string]int{"a.md": 1, "c.md": 1}, limits, 15), "c.md has 1 words, and may have 0", "b.md is gone")
}
