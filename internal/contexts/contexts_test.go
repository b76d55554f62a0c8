package contexts

import (
	"os"
	"path/filepath"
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
