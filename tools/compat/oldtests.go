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

// Reasons why a test of a release does not run here.
const (
	unchangedTest  = "their package's tests and test data are unchanged, so go test runs them"
	uncompiledTest = "they need an internal package, a private name that is gone, or another process"
	taggedTest     = "they need a build tag such as slow, or another system"
	skippedTest    = "they skip themselves"
	exceptedTest   = "tools/compat/exceptions.txt names the test that shows their expectation to be wrong"
)

// uncompiledMax keeps a renamed private name from taking many tests out of the check unnoticed. --json lists them. Raise
// a number only if today's tests still check what those did.
var uncompiledMax = map[string]int{"0.8.0": 854, "0.9.0": 939, "0.10.0": 707, "0.11.0": 852}

// testName matches the functions that go test runs, and TestMain.
var testName = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`)

// A suite is the tests of a release, laid over today's source.
type suite struct {
	overlay  map[string]string   // as for go test -overlay
	folders  []string            // of the packages that have tests to run, from the repository's root
	notRun   map[string][]string // by the reason
	excepted []string
	count    int
}

// oldTests runs the tests that the release had for its exported packages against today's code. So editing a test does
// not make a break pass.
func (t *comparison) oldTests(ctx context.Context) error {
	if t.old.name == "0.6.0" || t.old.name == "0.7.0" {
		return nil // internal/checks/surface keeps their programs, and runs them.
	}
	t.logf("its own tests")
	excepted, differences := readExceptions(exceptions, t.old.name, t.new.source)
	s := &suite{overlay: map[string]string{}, notRun: map[string][]string{}, excepted: excepted}
	if err := t.collectTests(ctx, s); err != nil {
		return err
	}
	if lost, most := len(s.notRun[uncompiledTest]), uncompiledMax[t.old.name]; lost > most {
		differences = append(differences, fmt.Sprintf("%d tests no longer compile, and uncompiledMax allows %d", lost, most))
	}
	results, err := t.runSuite(ctx, s)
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
	t.report.Results = append(t.report.Results, result{
		Release: t.old.name, What: fmt.Sprintf("%d of the %d tests of its exported packages", ran, s.count),
		Differences: differences, NotRun: s.notRun,
	})
	return nil
}

// readExceptions returns the excepted tests of a release, and a complaint for each exception that lacks its evidence.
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

// hasTest reports whether a source has a test such as storage/wal.TestX.
func hasTest(source, name string) bool {
	folder, _, _ := strings.Cut(name, ".")
	files, _ := filepath.Glob(filepath.Join(source, folder, "*_test.go"))
	return slices.ContainsFunc(files, func(file string) bool {
		text, _ := os.ReadFile(file) // A file that can't be read is no evidence.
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

func (t *comparison) collectTests(ctx context.Context, s *suite) error {
	released, err := listPackages(ctx, t.old.source, "./...")
	if err != nil {
		return t.baselineError(err)
	}
	released = slices.DeleteFunc(released, func(p *goPackage) bool { return p.Name == "main" || isInternal(p.ImportPath) })
	var needed []string
	for _, p := range released {
		needed = slices.Concat(needed, []string{p.ImportPath}, p.TestImports, p.XTestImports)
	}
	today, err := newCompiler(ctx, t.new.source, needed)
	if err != nil {
		return err
	}
	for _, p := range released {
		if err := t.addPackage(ctx, s, today, p); err != nil {
			return fmt.Errorf("the tests of %s: %w", p.ImportPath, err)
		}
	}
	return nil
}

func (t *comparison) addPackage(ctx context.Context, s *suite, today *compiler, p *goPackage) error {
	folder := path.Clean("." + strings.TrimPrefix(p.ImportPath, modulePath))
	ignored, err := readFiles(p.Dir, p.IgnoredGoFiles)
	if err != nil {
		return err
	}
	tagged := testsIn(folder, slices.Collect(maps.Values(ignored))...)
	s.notRun[taggedTest], s.count = append(s.notRun[taggedTest], tagged...), s.count+len(tagged)
	files, err := readFiles(p.Dir, slices.Concat(p.TestGoFiles, p.XTestGoFiles))
	if err != nil || len(files) == 0 {
		return err
	}
	all := testsIn(folder, slices.Collect(maps.Values(files))...)
	s.count += len(all)
	isExcepted := func(function string) bool { return slices.Contains(s.excepted, folder+"."+function) }
	if err := today.prune(p, files, isExcepted); err != nil {
		return err
	}
	left := testsIn(folder, slices.Collect(maps.Values(files))...)
	for _, name := range slices.Sorted(slices.Values(all)) {
		if slices.Contains(s.excepted, name) {
			s.notRun[exceptedTest] = append(s.notRun[exceptedTest], name)
		} else if !slices.Contains(left, name) {
			s.notRun[uncompiledTest] = append(s.notRun[uncompiledTest], name)
		}
	}
	if len(left) == 0 {
		return nil
	}
	changed, err := output(ctx, t.new.source, nil, "git", "diff", "--name-only", "--no-renames", "--diff-filter=a",
		t.old.commit, "--", ":(glob)"+folder+"/*_test.go", folder+"/testdata")
	if err != nil || changed == "" {
		s.notRun[unchangedTest] = append(s.notRun[unchangedTest], left...)
		return err
	}
	s.folders = append(s.folders, "./"+folder)
	present, err := filepath.Glob(filepath.Join(t.new.source, folder, "*_test.go"))
	for _, name := range present {
		s.overlay[name] = ""
	}
	for name, text := range files {
		pruned := filepath.Join(t.folder, "tests", folder, name)
		s.overlay[filepath.Join(t.new.source, folder, name)] = pruned
		err = errors.Join(err, writeFile(pruned, text))
	}
	return err
}

// A testResult is that of a test, or of a package that has failed outside of its tests.
type testResult struct{ action, output string }

// runSuite runs each test in the release's own folder, where it finds its data.
func (t *comparison) runSuite(ctx context.Context, s *suite) (map[string]*testResult, error) {
	overlay := filepath.Join(t.folder, "tests", "overlay.json")
	text, _ := json.Marshal(map[string]any{"Replace": s.overlay}) // Strings can't fail.
	if err := writeFile(overlay, text); err != nil || len(s.folders) == 0 {
		return nil, err
	}
	// Tests compare these pages with lists in the product, which may grow.
	for _, page := range []string{"docs/reference/errors.md", "docs/reference/metrics.md"} {
		text, err := os.ReadFile(filepath.Join(t.new.source, page))
		if err := errors.Join(err, writeFile(filepath.Join(t.old.source, page), text)); err != nil {
			return nil, err
		}
	}
	environment := append([]string{"CI=", "OLD=" + t.old.source, "NEW=" + t.new.source}, withoutWorkspace...)
	said, err := output(ctx, t.new.source, environment, append([]string{
		"go", "test", "-json", "-vet=off", "-count=1", "-overlay", overlay,
		"-exec", `sh -c 'cd "$OLD${PWD#"$NEW"}" && exec "$0" "$@"'`,
	}, s.folders...)...)
	results, hasFailed := readTestEvents(said)
	if hasFailed { // That explains the exit code.
		err = nil
	}
	return results, err
}

// routineLine matches those of go test and of a server's log, which would hide why a test has failed.
var routineLine = regexp.MustCompile(`^\s*(=== |--- PASS|time=)`)

// readTestEvents reads the output of go test -json.
func readTestEvents(text string) (results map[string]*testResult, hasFailed bool) {
	results = map[string]*testResult{}
	outputs, hasFailedTest := map[string]string{}, map[string]bool{}
	for line := range strings.Lines(text) {
		var e struct{ Action, Package, Test, Output string }
		_ = json.Unmarshal([]byte(line), &e) // Other lines are no events.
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
				results[name] = &testResult{e.Action, outputs[""] + outputs[name]} // The compiler's events name no package.
			}
		}
	}
	return results, hasFailed
}
