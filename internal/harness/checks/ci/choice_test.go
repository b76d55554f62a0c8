//go:build linux

package ci

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const root = "../../../.."

const stages = `@core raft wire
build | | true | 1000
    always
compat | | true | 100
    api
quick | | true tools/quick | 10
    deploy *_windows.go
huge | | true | 3601
    cluster
long | | true | 2000
    @core
longer | | true | 2500
    raft
`

// A repository has .ci/run, and a first commit that is long past.
type repository struct {
	t           *testing.T
	directory   string
	environment []string
}

func newRepository(t *testing.T, table string) *repository {
	t.Helper()
	r := &repository{t, t.TempDir(), []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}}
	r.run("git", "init", "--initial-branch=main")
	for _, script := range []string{".ci/run", ".ci/needs", ".ci/lengths"} {
		r.write(script, read(t, script))
	}
	r.write(".ci/stages", table)
	r.commit(-1000, "tools/quick", "deploy/old")
	return r
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (r *repository) write(path, text string) {
	r.t.Helper()
	r.run("mkdir", "-p", filepath.Dir(path))
	if err := os.WriteFile(filepath.Join(r.directory, path), []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *repository) commit(hour int, paths ...string) {
	r.t.Helper()
	for _, path := range paths {
		r.write(path, fmt.Sprint(hour))
	}
	r.run("git", "add", "--all")
	r.run("env", fmt.Sprintf("GIT_COMMITTER_DATE=@%d +0000", 1_700_000_000+hour*3600),
		"git", "-c", "user.name=test", "-c", "user.email=test", "commit", "--allow-empty", "--message=change")
}

func (r *repository) try(words ...string) (output string, exit int) {
	command := exec.CommandContext(r.t.Context(), words[0], words[1:]...)
	command.Dir, command.Env = r.directory, r.environment
	said, err := command.CombinedOutput()
	if err != nil {
		said = fmt.Append(said, err)
	}
	return string(said), command.ProcessState.ExitCode()
}

func (r *repository) run(words ...string) string {
	r.t.Helper()
	output, exit := r.try(words...)
	if exit != 0 {
		r.t.Fatalf("%q: %s", words, output)
	}
	return output
}

// Patterns for the names of stages in the output.
const (
	planned = `^(\w+) +\d+  `
	byPath  = planned + `\S*[./]`
	started = `^=== (\w+):`
	leftOut = `^(\w+) +-  left out: `
)

// ci runs .ci/run, and returns the stages that a pattern finds in its output.
func (r *repository) ci(pattern string, flags ...string) string {
	r.t.Helper()
	var names []string
	output := r.run(append([]string{"bash", ".ci/run"}, flags...)...)
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(output, -1) {
		names = append(names, match[1])
	}
	return strings.Join(names, " ")
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAPathChoosesItsStages(t *testing.T) {
	for path, want := range map[string]string{
		"docs/README.md": "", "api/a.go": "compat", "wire/deep/ü b.go": "long", "a/b_windows.go": "quick",
		"deployment/unlisted": "", "tools/quick": "quick",
	} {
		t.Run(path, func(t *testing.T) {
			r := newRepository(t, stages)
			r.commit(0, path)
			expect(t, r.ci(byPath, "--plan"), want)
		})
	}
}

func TestOnMainTheChangeIsTheLastDayUnlessABaseIsGiven(t *testing.T) {
	r := newRepository(t, stages)
	r.commit(-25, "api/a")
	r.commit(-23, "deploy/a")
	r.commit(0, "wire/a")
	expect(t, r.ci(byPath, "--plan"), "quick long")
	expect(t, r.ci(byPath, "--plan", "--base", "HEAD~1"), "long")
	expect(t, r.ci(byPath, "--plan", "--base", "HEAD~3"), "compat quick long")
}

func TestOnABranchTheChangeIsAllThatDiffersFromMain(t *testing.T) {
	r := newRepository(t, stages)
	r.commit(-1, "api/a")
	r.run("git", "switch", "--create", "topic")
	r.commit(0, "wire/a")
	expect(t, r.ci(byPath, "--plan"), "long")
}

func TestWithoutABranchTheChangeIsTheLastDay(t *testing.T) {
	r := newRepository(t, stages)
	r.commit(0, "api/a")
	r.run("git", "switch", "--detach")
	expect(t, r.ci(byPath, "--plan"), "compat")
}

func TestAMovedFileChangesBothPlaces(t *testing.T) {
	r := newRepository(t, stages)
	r.run("git", "mv", "deploy", "wire")
	r.commit(0)
	expect(t, r.ci(byPath, "--plan"), "quick long")
}

func TestWhatIsNotCommittedIsPartOfTheChange(t *testing.T) {
	r := newRepository(t, stages)
	r.commit(0)
	r.write("deploy/old", "edited")
	r.write("wire/new", "")
	expect(t, r.ci(byPath, "--plan"), "quick long")
}

func TestProseChoosesOnlyBuildLintAndTest(t *testing.T) {
	r := newRepository(t, read(t, ".ci/stages"))
	r.commit(0, "docs/concepts/glossary.md", "CHANGELOG.md")
	expect(t, r.ci(planned, "--plan"), "build lint test")
}

// withoutRoot has the scripts take the user for an ordinary one.
func (r *repository) withoutRoot() *repository {
	r.environment = append(r.environment, "BASH_FUNC_id%%=() { echo 1000; }")
	return r
}

func TestAStageIsLeftOutWithTheNameOfWhatItLacks(t *testing.T) {
	r := newRepository(t, "mounts | root | false | 1\n").withoutRoot()
	expect(t, r.ci(leftOut+"it needs root", "--all"), "mounts")
}

func TestEveryNeedOfAStageIsKnown(t *testing.T) {
	output, exit := newRepository(t, read(t, ".ci/stages")).try("bash", ".ci/run", "--plan", "--all")
	if exit != 0 {
		t.Errorf("got exit %d, want 0\n%s", exit, output)
	}
}

func TestOnlyAStageWithNeedsForbidsSkipping(t *testing.T) {
	r := newRepository(t, "plain | | echo plain=$CI | 1\nneedy | history | echo needy=$CI | 1\n")
	r.environment = append(r.environment, "CI=true")
	expect(t, r.ci(`^(\w+)=true`, "--all"), "needy")
}

func TestOnlyANightContinuesAfterAFailure(t *testing.T) {
	r := newRepository(t, "broken | | false | 1\n always\n"+stages)
	for line, want := range map[string]bool{"bash .ci/run": false, "bash .ci/run --night": true} {
		output, _ := r.try(strings.Fields(line)...)
		if got := strings.Contains(output, "=== build"); got != want {
			t.Errorf("%s: got continued %v, want %v\n%s", line, got, want, output)
		}
	}
}

const (
	seededStage = "sim | | echo ran $(seeds 10 100) | 1\n always\n"
	seedsRun    = `^ran (.*)`
)

func TestAChangeHasFixedSeeds(t *testing.T) {
	expect(t, newRepository(t, seededStage).ci(seedsRun), "1-10")
}

func TestEachNightHasOtherSeeds(t *testing.T) {
	r := newRepository(t, seededStage)
	if first, second := r.ci(seedsRun, "--night"), r.ci(seedsRun, "--night"); first == second {
		t.Errorf("got the seeds %q twice, want different ones", first)
	}
}

func TestThePrintedSeedRepeatsANight(t *testing.T) {
	r := newRepository(t, seededStage)
	printed, ran, _ := strings.Cut(r.ci(`^(?:ci: the first seed is|ran) (.*)`, "--night"), " ")
	expect(t, r.ci(seedsRun, "--stage", "sim", "--night", printed), ran)
}

func TestAPlanStartsNothing(t *testing.T) {
	expect(t, newRepository(t, stages).ci(started, "--plan"), "")
}

func TestTheTimeThatHasReallyPassedDecidesWhatIsLeftOut(t *testing.T) {
	for elapsed, want := range map[string]struct{ started, leftOut string }{
		"0":    {"build long longer", "huge"},
		"1200": {"build long", "huge longer"},
		"3600": {"build", "huge long longer"},
	} {
		r := newRepository(t, stages)
		r.commit(0, "raft/a", "cluster/a")
		r.environment = append(r.environment, "SECONDS="+elapsed) // bash's clock starts there
		expect(t, r.ci(started), want.started)
		expect(t, r.ci(leftOut), want.leftOut)
	}
}

func TestStagesThatAreAskedForHaveNoTimeLimit(t *testing.T) {
	r := newRepository(t, stages)
	expect(t, r.ci(started, "--stage", "huge"), "huge")
	expect(t, r.ci(started, "--all"), "build compat quick huge long longer")
}

func TestTheExitCodeTellsFailureFromWrongUsage(t *testing.T) {
	r := newRepository(t, stages+"broken | | false | 1\nmounts | root | true | 1\n").withoutRoot()
	for line, want := range map[string]int{
		"bash .ci/run --all": 1, "bash .ci/run --stage broken": 1, "bash .ci/run --stage mounts": 1,
		"bash .ci/run --base unknown": 2, "bash .ci/run --base": 2, "bash .ci/run --stage unknown": 2,
	} {
		if output, got := r.try(strings.Fields(line)...); got != want {
			t.Errorf("%s: got exit %d, want %d\n%s", line, got, want, output)
		}
	}
}

// newEquippedRepository has the real stages, on a machine that lacks nothing that they need.
func newEquippedRepository(t *testing.T) *repository {
	t.Helper()
	r := newRepository(t, read(t, ".ci/stages"))
	r.write(".ci/needs", "")
	return r
}

// kept finds the stages that a plan does not leave out, because such a stage has the reason after its path.
const kept = planned + `\S+$`

func TestAChangeOfTheCoreGetsItsOwnChecksHoweverLargeItIs(t *testing.T) {
	everything := []string{"raft/commit.go"}
	for _, line := range regexp.MustCompile(`(?m)^[ @].*`).FindAllString(read(t, ".ci/stages"), -1) {
		for path := range strings.FieldsSeq(line) {
			if info, err := os.Stat(filepath.Join(root, path)); err == nil && info.IsDir() {
				everything = append(everything, path+"/changed")
			}
		}
	}
	for _, paths := range [][]string{everything[:1], everything} {
		r := newEquippedRepository(t)
		r.commit(0, paths...)
		// As the first of the optional stages, they also start within the hour on a much slower machine.
		if got, want := r.ci(kept, "--plan"), "build lint test proof noheap bugs "; !strings.HasPrefix(got, want) {
			t.Errorf("%d changed files: got the stages %q, want them to begin with %q", len(paths), got, want)
		}
	}
}

func TestEveryPathOfAStageExists(t *testing.T) {
	for _, line := range regexp.MustCompile(`(?m)^[ @].*`).FindAllString(read(t, ".ci/stages"), -1) {
		for path := range strings.FieldsSeq(line) {
			_, err := os.Stat(filepath.Join(root, path))
			if err != nil && path != "always" && !strings.ContainsAny(path, "@*") {
				t.Errorf(".ci/stages: %v", err)
			}
		}
	}
}
