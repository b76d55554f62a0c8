package laws

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// A coreChange is a row of raft/CHANGES.md: why the core is not the one that was
// frozen.
type coreChange struct {
	fingerprint, finding, shown, test string
}

// coreChanges reads the rows of the table, whose first cell is a fingerprint.
func coreChanges(page string) []coreChange {
	var rows []coreChange
	row := regexp.MustCompile("^\\| `([0-9a-f]{16})` \\|(.*)\\|(.*)\\|(.*)\\|$")
	for line := range strings.Lines(page) {
		if cells := row.FindStringSubmatch(strings.TrimSpace(line)); cells != nil {
			rows = append(rows, coreChange{
				cells[1], strings.TrimSpace(cells[2]), strings.TrimSpace(cells[3]), strings.Trim(cells[4], " `"),
			})
		}
	}
	return rows
}

// thawed says what is wrong with a core of a fingerprint, given the frozen one and the
// changes since; nothing if the last of them stands for it.
func thawed(now, frozen string, changes []coreChange, tests map[string]bool) error {
	if len(changes) == 0 && now == frozen {
		return nil
	}
	if len(changes) == 0 || changes[len(changes)-1].fingerprint != now {
		return fmt.Errorf("the core is %s, but %s is frozen: a change of what it does needs a row of its own at the end of raft/CHANGES.md", now, frozen)
	}
	for _, c := range changes {
		switch {
		case c.finding == "" || c.shown == "":
			return fmt.Errorf("raft/CHANGES.md: %s does not say what was found, or which seed or scenario shows it", c.fingerprint)
		case !tests[c.test]:
			return fmt.Errorf("raft/CHANGES.md: %s names the regression test %q, which there is not", c.fingerprint, c.test)
		}
	}
	return nil
}

// testNames are the names of all tests in the repository, as go test knows them.
func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	function := regexp.MustCompile(`(?m)^func (Test\w+|Fuzz\w+)\(`)
	err := filepath.WalkDir(filepath.Join("..", "..", "..", ".."), func(path string, _ os.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, found := range function.FindAllStringSubmatch(string(source), -1) {
			names[found[1]] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// frozenCore returns the fingerprint of the first core that raft/CHANGES.md names, and the changes since.
func frozenCore(t *testing.T) (fingerprint string, changes []coreChange) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "..", "raft", "CHANGES.md"))
	if err != nil {
		t.Fatal(err)
	}
	first := regexp.MustCompile("Before the first change, the fingerprint was `([0-9a-f]{16})`").FindSubmatch(page)
	if first == nil {
		t.Fatal("raft/CHANGES.md does not name the fingerprint from before the first change")
	}
	return string(first[1]), coreChanges(string(page))
}

// What the core does changes for a finding only, and the evidence is gathered again.
func TestTheFrozenCoreChangesOnlyForAFindingWithARegressionTest(t *testing.T) {
	frozen, changes := frozenCore(t)
	if err := thawed(raft.Fingerprint, frozen, changes, testNames(t)); err != nil {
		t.Error(err)
	}
}

// coresFile holds the rows of raft/CHANGES.md for programs that replay recordings.
const coresFile = "../../../../internal/trace/corechanges_list.go"

func TestProgramsKnowTheListedCores(t *testing.T) {
	frozen, changes := frozenCore(t)
	var text strings.Builder
	text.WriteString("package trace\n\n// listedCores are the cores of raft/CHANGES.md, the oldest first. The list is written by\n" +
		"// `go test ./internal/harness/checks/laws -run Core -update`.\nvar listedCores = []listedCore{\n")
	for _, c := range append([]coreChange{{fingerprint: frozen}}, changes...) {
		fmt.Fprintf(&text, "\t{%q, %q},\n", c.fingerprint, c.finding)
	}
	text.WriteString("}\n")
	if *update {
		if err := os.WriteFile(coresFile, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	known, err := os.ReadFile(coresFile)
	if err != nil {
		t.Fatal(err)
	}
	if string(known) != text.String() {
		t.Error("internal/trace/corechanges_list.go lacks what raft/CHANGES.md lists: go test ./internal/harness/checks/laws -run Core -update")
	}
}

func TestACoreThatDiffersFromTheFrozenOneIsRefusedWithoutItsRow(t *testing.T) {
	tests := map[string]bool{"TestIt": true}
	row := "| `00000000000000bb` | a finding | seed 7 | `TestIt` |\n"
	for _, c := range []struct {
		name, now, page string
		holds           bool
	}{
		{"unchanged", "00000000000000aa", "", true},
		{"changed without a row", "00000000000000bb", "", false},
		{"changed with a row", "00000000000000bb", row, true},
		{"changed again without another", "00000000000000cc", row, false},
		{"changed back without another", "00000000000000aa", row, false},
		{"without a seed", "00000000000000bb", "| `00000000000000bb` | a finding |  | `TestIt` |\n", false},
		{"with a test that is not there", "00000000000000bb", "| `00000000000000bb` | a finding | seed 7 | `TestThat` |\n", false},
	} {
		if err := thawed(c.now, "00000000000000aa", coreChanges(c.page), tests); (err == nil) != c.holds {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
