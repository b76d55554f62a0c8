//go:build slow

package laws

import (
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const copyModulePath = "example.com/copy"

func TestEveryExamplePassesItsTestsInAModuleOfItsOwn(t *testing.T) {
	files := exampleFiles(t)
	examples := map[string]bool{}
	for name := range files {
		examples[exampleOf(name)] = true
	}
	if len(examples) == 0 {
		t.Fatal("no example was found")
	}
	for _, example := range slices.Sorted(maps.Keys(examples)) {
		t.Run(path.Base(example), func(t *testing.T) {
			folder := copyExample(t, example, files)
			goInCopy(t, folder, "mod", "edit", "-module="+copyModulePath,
				"-require="+modulePath+"@v0.0.0", "-replace="+modulePath+"="+moduleRoot(t))
			goInCopy(t, folder, "test", "-tags=slow", "./...")
		})
	}
}

// copyExample copies an example into a temporary folder, and changes the imports of the example's own packages to the
// copy. An example without a go.mod gets the product's go.mod and go.sum, so that the test needs no other versions of
// the dependencies than the product does.
func copyExample(t *testing.T, example string, files map[string]string) string {
	t.Helper()
	folder := t.TempDir()
	if err := os.CopyFS(folder, os.DirFS(filepath.Join(moduleRoot(t), example))); err != nil {
		t.Fatal(err)
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range files {
		if relative, inExample := strings.CutPrefix(name, example+"/"); inExample {
			write(relative, strings.ReplaceAll(text, modulePath+"/"+example, copyModulePath))
		}
	}
	if _, err := os.Stat(filepath.Join(folder, "go.mod")); err != nil {
		write("go.mod", readFile(t, "go.mod"))
		write("go.sum", readFile(t, "go.sum"))
	}
	return folder
}

// goInCopy runs the go command in the folder of a copied example.
func goInCopy(t *testing.T, folder string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = folder
	// A few seeds show that a simulation runs. Without CI, the test of examples/board is skipped if TinyGo is missing.
	cmd.Env = append(os.Environ(), "GOWORK=off", "DRIFTLESS_SEEDS=1-5", "CI=")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
