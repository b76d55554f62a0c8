package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

//go:embed exceptions.txt
var exceptions string

// These are the reasons that the report gives for not running a test of a release.
const (
	unchangedTest = "their package's external tests and test data are unchanged, so go test runs them"
	privateTest   = "they need an internal package, a hook for tests, or another process"
	skippedTest   = "they skip themselves"
	exceptedTest  = "tools/compat/exceptions.txt names the test that takes their place"
)

// testName matches the functions that go test runs, and TestMain.
var testName = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`)

// A suite is a release's tests, prepared as an overlay so that they run against today's source.
type suite struct {
	overlay  map[string]string   // the replacements for go test -overlay
	folders  []string            // the packages that have tests to run, as paths from the repository's root
	notRun   map[string][]string // the tests that are left out, grouped by the reason
	excepted []string            // the tests that exceptions.txt excludes
	count    int                 // the number of the release's external tests, including those that are left out
}

// oldTests runs the release's tests that use only its exported API against today's code. An incompatible change
// therefore can't be hidden by editing a test, while private code remains free to change.
func (comp *comparison) oldTests(ctx context.Context) error {
	if comp.old.name == "0.6.0" || comp.old.name == "0.7.0" {
		return nil // For these releases, internal/checks/surface tests sample programs instead.
	}
	comp.logf("its own tests")
	excepted, differences := readExceptions(exceptions, comp.old.name, comp.new.source)
	s := &suite{overlay: map[string]string{}, notRun: map[string][]string{}, excepted: excepted}
	if err := comp.collectTests(ctx, s); err != nil {
		return err
	}
	results, err := comp.runSuite(ctx, s)
	if err != nil {
		return err
	}
	ran := 0
	for _, name := range slices.Sorted(maps.Keys(results)) {
		switch r := results[name]; r.action {
		case "skip":
			s.notRun[skippedTest] = append(s.notRun[skippedTest], name)
			continue
		case "fail":
			differences = append(differences, fmt.Sprintf("%s fails: %.1000s", name, strings.TrimSpace(r.output)))
		}
		ran++
	}
	comp.report.Results = append(comp.report.Results, result{
		Release: comp.old.name, What: fmt.Sprintf("%d of the %d external tests of its exported packages", ran, s.count),
		Differences: differences, NotRun: s.notRun,
	})
	return nil
}

// readExceptions returns the tests of a release that the list excludes. It also returns a complaint for each exception
// that does not name an existing test as the replacement.
func readExceptions(list, release, today string) (excepted, complaints []string) {
	for line := range strings.Lines(list) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || words[0] != release:
		case len(words) == 3 && hasTest(today, words[2]):
			excepted = append(excepted, words[1])
		default:
			complaints = append(complaints, "this exception names no test of today's: "+strings.TrimSpace(line))
		}
	}
	return excepted, complaints
}

// hasTest reports whether a source tree contains the test with a name such as storage/wal.TestX.
func hasTest(source, name string) bool {
	folder, _, _ := strings.Cut(name, ".")
	files, _ := filepath.Glob(filepath.Join(source, folder, "*_test.go"))
	return slices.ContainsFunc(files, func(file string) bool {
		text, _ := os.ReadFile(file) // An unreadable file counts as not containing the test.
		return slices.Contains(testsIn(folder, text), name)
	})
}

func testsIn(folder string, texts ...[]byte) (names []string) {
	for _, text := range texts {
		for _, match := range testName.FindAllSubmatch(text, -1) {
			if name := string(match[1]); name != "TestMain" {
				names = append(names, folder+"."+name)
			}
		}
	}
	return names
}

func (comp *comparison) collectTests(ctx context.Context, s *suite) error {
	released, err := listPackages(ctx, comp.old.source, "./...")
	if err != nil {
		return comp.baselineError(err)
	}
	released = slices.DeleteFunc(released, func(p *goPackage) bool {
		return p.Name == "main" || isInternal(p.ImportPath) || len(p.XTestGoFiles) == 0
	})
	var needed []string
	for _, p := range released {
		needed = append(needed, p.XTestImports...)
	}
	exported, err := newPruner(ctx, comp.old.source, needed)
	if err != nil {
		return comp.baselineError(err)
	}
	for _, p := range released {
		if err := comp.addPackage(ctx, s, exported, p); err != nil {
			return fmt.Errorf("the tests of %s: %w", p.ImportPath, err)
		}
	}
	return nil
}

func (comp *comparison) addPackage(ctx context.Context, s *suite, exported *pruner, p *goPackage) error {
	folder := path.Clean("." + strings.TrimPrefix(p.ImportPath, modulePath))
	files, err := readFiles(p.Dir, p.XTestGoFiles)
	if err != nil {
		return err
	}
	all := testsIn(folder, slices.Collect(maps.Values(files))...)
	s.count += len(all)
	isExcepted := func(function string) bool { return slices.Contains(s.excepted, folder+"."+function) }
	if err := exported.prune(files, isExcepted); err != nil {
		return err
	}
	left := testsIn(folder, slices.Collect(maps.Values(files))...)
	for _, name := range slices.Sorted(slices.Values(all)) {
		if slices.Contains(s.excepted, name) {
			s.notRun[exceptedTest] = append(s.notRun[exceptedTest], name)
		} else if !slices.Contains(left, name) {
			s.notRun[privateTest] = append(s.notRun[privateTest], name)
		}
	}
	if len(left) == 0 {
		return nil
	}
	diff := []string{"git", "diff", "--name-only", "--no-renames", "--diff-filter=a", comp.old.commit, "--", folder + "/testdata"}
	for name := range files {
		diff = append(diff, path.Join(folder, name))
	}
	changed, err := output(ctx, comp.new.source, nil, diff...)
	if err != nil || changed == "" {
		s.notRun[unchangedTest] = append(s.notRun[unchangedTest], left...)
		return err
	}
	s.folders = append(s.folders, "./"+folder)
	present, err := filepath.Glob(filepath.Join(comp.new.source, folder, "*_test.go"))
	for _, name := range present {
		s.overlay[name] = ""
	}
	for name, text := range files {
		pruned := filepath.Join(comp.folder, "tests", folder, name)
		s.overlay[filepath.Join(comp.new.source, folder, name)] = pruned
		err = errors.Join(err, writeFile(pruned, text))
	}
	return err
}

// A testResult is the result of a test, or of a package that failed outside of its tests, for example by not compiling.
type testResult struct{ action, output string }

// runSuite builds the release's tests with today's code. It runs them in the release's own folders, so that they find
// their own test data.
func (comp *comparison) runSuite(ctx context.Context, s *suite) (map[string]*testResult, error) {
	overlay := filepath.Join(comp.folder, "tests", "overlay.json")
	text, _ := json.Marshal(map[string]any{"Replace": s.overlay}) // Encoding a map of strings can't fail.
	if err := writeFile(overlay, text); err != nil || len(s.folders) == 0 {
		return nil, err
	}
	// Some tests compare this page with the metrics that the code exports. Today's code may export more metrics, so the
	// tests get today's page.
	const page = "docs/reference/metrics.md"
	metrics, err := os.ReadFile(filepath.Join(comp.new.source, page))
	if err := errors.Join(err, writeFile(filepath.Join(comp.old.source, page), metrics)); err != nil {
		return nil, err
	}
	environment := append([]string{"CI=", "OLD=" + comp.old.source, "NEW=" + comp.new.source}, withoutWorkspace...)
	printed, err := output(ctx, comp.new.source, environment, append([]string{
		"go", "test", "-json", "-vet=off", "-count=1", "-overlay", overlay,
		"-exec", `sh -c 'cd "$OLD${PWD#"$NEW"}" && exec "$0" "$@"'`,
	}, s.folders...)...)
	results, hasFailed := readTestEvents(printed)
	if hasFailed { // A failed test explains why go test exited with an error, and is reported in the results.
		err = nil
	}
	return results, err
}

// routineLine matches the progress lines of go test and the lines of a server's log. They are dropped, because they
// would bury the message of a failed test.
var routineLine = regexp.MustCompile(`^\s*(=== |--- PASS|time=)`)

// readTestEvents reads the output of go test -json.
func readTestEvents(text string) (results map[string]*testResult, hasFailed bool) {
	results = map[string]*testResult{}
	outputs := map[string]string{}
	hasFailedTest := map[string]bool{}
	for line := range strings.Lines(text) {
		var e struct{ Action, Package, Test, Output string }
		_ = json.Unmarshal([]byte(line), &e) // A line that is not JSON leaves the event empty, and is ignored.
		folder := strings.TrimPrefix(e.Package, modulePath+"/")
		test, _, isSubtest := strings.Cut(e.Test, "/")
		name := strings.TrimSuffix(folder+"."+test, ".")
		if !routineLine.MatchString(e.Output) {
			outputs[name] += e.Output
		}
		switch {
		case isSubtest || !slices.Contains([]string{"pass", "fail", "skip"}, e.Action):
		case test != "":
			results[name] = &testResult{e.Action, outputs[name]}
			hasFailedTest[folder] = hasFailedTest[folder] || e.Action == "fail"
		case e.Action == "fail":
			hasFailed = true
			if !hasFailedTest[folder] {
				// The compiler's errors are in outputs[""], because their events have no Package field.
				results[name] = &testResult{e.Action, outputs[""] + outputs[name]}
			}
		}
	}
	return results, hasFailed
}
