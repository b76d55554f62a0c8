package overlay

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUnsupportedGoVersionErrorNamesTheToolchain(t *testing.T) {
	for _, other := range []string{"go1.25.3", "go1.28.0", "go1.28rc1", "devel"} {
		_, err := Files(t.TempDir(), other)
		if want := "GOTOOLCHAIN=" + Toolchain; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %s", other, err, want)
		}
	}
}

func TestPatchReleasesOfTestedGoVersionsAreSupported(t *testing.T) {
	for _, release := range []string{"go1.26.0", Toolchain, "go1.27.0", newestToolchain} {
		if !Supports(release) {
			t.Errorf("%s does not fit", release)
		}
	}
}

func TestEditWithoutAMatchIsAnError(t *testing.T) {
	goroot := t.TempDir()
	path := filepath.Join(goroot, "src", edits[0].file)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := Files(goroot, Toolchain); err == nil || !strings.Contains(err.Error(), "has 0 matches") {
		t.Errorf("got %v, want an error about the missing place", err)
	}
}
