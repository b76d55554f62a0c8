package client

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAContextOfTheCommandLineBecomesAConfiguration(t *testing.T) {
	state := t.TempDir()
	t.Setenv("XDG_STATE_HOME", state)
	t.Setenv("DRIFTLESS_CONTEXT", "plain")
	directory := filepath.Join(state, "driftless", "contexts")
	os.MkdirAll(directory, 0o750)
	for name, content := range map[string]string{
		"plain.json":    `{"servers": ["a", "b"]}`,
		"plain.cluster": "ff",
		"secure.json":   fmt.Sprintf(`{"servers": ["a"], "ca": %q}`, filepath.Join(state, "missing.pem")),
	} {
		if err := os.WriteFile(filepath.Join(directory, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if config, err := LoadContext(""); err != nil || formatResults(config.Servers, config.Cluster, config.TLS) != "[a b] 255 <nil>" {
		t.Errorf("got %+v, %v", config, err)
	}
	for name, want := range map[string]string{"other": `driftless: there is no context "other"`, "secure": "driftless: context secure: a certificate"} {
		if _, err := LoadContext(name); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
