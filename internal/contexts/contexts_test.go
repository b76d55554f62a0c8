package contexts

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestAContextWithAnUnknownFieldIsRefused(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	path, err := Path("misspelt")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(`{"servers": ["a.invalid:1"], "cacert": "ca.pem"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Load("misspelt"); err == nil || !strings.Contains(err.Error(), "cacert") {
		t.Errorf("got %v, want an error that names the field cacert", err)
	}
}

func TestAMissingHomeDirectoryIsReportedWithAdvice(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems keep the contexts elsewhere")
	}
	t.Setenv("XDG_STATE_HOME", "")
	t.Setenv("HOME", "")
	const want = "set HOME or XDG_STATE_HOME"
	if _, err := StateDirectory(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
