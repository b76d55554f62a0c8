package laws

import (
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// directRequirements returns "GO.MOD MODULE VERSION" for what a go.mod requires without `// indirect`, and for the
// modules of the tools it pins, which the go command marks indirect. Modules of this repository are not dependencies.
func directRequirements(t *testing.T, goMod string) (direct []string) {
	t.Helper()
	var module struct {
		Require []struct {
			Path, Version string
			Indirect      bool
		}
		Tool []struct{ Path string }
	}
	if err := json.Unmarshal(goCommand(t, "mod", "edit", "-json", goMod), &module); err != nil {
		t.Fatal(err)
	}
	for _, required := range module.Require {
		isTool := false
		for _, tool := range module.Tool {
			isTool = isTool || tool.Path == required.Path || strings.HasPrefix(tool.Path, required.Path+"/")
		}
		ours := required.Path == modulePath || strings.HasPrefix(required.Path, modulePath+"/")
		if !ours && (isTool || !required.Indirect) {
			direct = append(direct, goMod+" "+required.Path+" "+required.Version)
		}
	}
	return direct
}

var (
	dependencyHeading = regexp.MustCompile("^## `(.+)`\n")
	dependencyRow     = regexp.MustCompile("^\\| `([^`]+)` \\| (\\S+) \\|( [^|]+ \\|){3}\n")
)

func TestEveryDependencyHasAReason(t *testing.T) {
	var required, documented []string
	walkFiles(t, func(name string, _ bool) {
		if path.Base(name) == "go.mod" {
			required = append(required, directRequirements(t, name)...)
		}
	})
	goMod := ""
	for line := range strings.Lines(readFile(t, "DEPENDENCIES.md")) {
		if heading := dependencyHeading.FindStringSubmatch(line); heading != nil {
			goMod = heading[1]
		} else if row := dependencyRow.FindStringSubmatch(line); row != nil {
			documented = append(documented, goMod+" "+row[1]+" "+row[2])
		}
	}
	for _, one := range slices.Concat(required, documented) {
		if got, want := slices.Contains(documented, one), slices.Contains(required, one); got != want {
			t.Errorf("%s: got a complete row in DEPENDENCIES.md: %t, want %t", one, got, want)
		}
	}
}
