package main

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the version of internal/version/VERSION into the chart and the manifests")

// places are where the version is written beside internal/version/VERSION: in what people install from a
// clone, without any program that could ask for it.
var places = map[string]*regexp.Regexp{
	chart + "/Chart.yaml": regexp.MustCompile(`(?m)^(version: |appVersion: v)(.*)$`),
	plainManifests:        regexp.MustCompile(`(app\.kubernetes\.io/version: "v|image: "driftless:v)([^"]*)"`),
}

func TestEveryPlaceSaysTheVersion(t *testing.T) {
	number := strings.TrimSpace(string(read(t, "../../internal/version/VERSION")))
	for name, place := range places {
		text := string(read(t, "../../"+name))
		found := place.FindAllStringSubmatch(text, -1)
		if len(found) < 2 {
			t.Errorf("%s names no version where %v looks for it", name, place)
		}
		for _, f := range found {
			if f[2] == number {
				continue
			}
			if !*update {
				t.Fatalf("%s says %s, and internal/version/VERSION %s: go test ./tools/release -run Version -update", name, f[2], number)
			}
			text = strings.ReplaceAll(text, f[0], strings.Replace(f[0], f[2], number, 1))
		}
		if *update {
			if err := os.WriteFile("../../"+name, []byte(text), 0o644); err != nil { //nolint:gosec // release files are public
				t.Fatal(err)
			}
		}
	}
}

func TestTheChangelogHasASectionForAVersionOnceItIsReleased(t *testing.T) {
	number := strings.TrimSpace(string(read(t, "../../internal/version/VERSION")))
	_, changes, _ := strings.Cut(string(read(t, "../../CHANGELOG.md")), "\n## [Unreleased]\n")
	unreleased, _, _ := strings.Cut(changes, "\n## ")
	next, dev := strings.CutSuffix(number, "-dev")
	released := strings.Contains(changes, "\n## ["+next+"]")
	switch {
	case dev && released:
		t.Errorf("%s has been released: write the next number into internal/version/VERSION", next)
	case !dev && !released:
		t.Errorf("CHANGELOG.md has no section [%s]", number)
	case !dev && strings.TrimSpace(unreleased) != "":
		t.Errorf("there are changes after %s: write the next number with -dev into internal/version/VERSION", number)
	}
}

// The stage install checks that the commit exists, and has all that the adapters use.
func TestTheAdaptersRequireAVersionThatNeedsNoTag(t *testing.T) {
	got := regexp.MustCompile(`/driftless v\S+`).FindString(string(read(t, "../../adapters/go.mod")))
	if !regexp.MustCompile(` v0\.0\.0-\d{14}-[0-9a-f]{12}$`).MatchString(got) {
		t.Errorf("adapters/go.mod requires %q, want v0.0.0-TIME-HASH: see go doc ./tools/release", got)
	}
}

func read(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}
