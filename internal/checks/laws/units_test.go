package laws

import (
	"regexp"
	"strings"
	"testing"
)

func TestTheProductReadsDurationsOnlyWithPackageUnits(t *testing.T) {
	exempt := regexp.MustCompile(`^(bench|tools|examples|internal/units)/|/testdata/|_test\.go$`)
	walkFiles(t, func(name string, _ bool) {
		if !strings.HasSuffix(name, ".go") || exempt.MatchString(name) {
			return
		}
		if strings.Contains(readFile(t, name), "time.ParseDuration(") {
			t.Errorf("%s: got time.ParseDuration, which refuses 7d; want units.ParseDuration", name)
		}
	})
}
