package main

import (
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

func TestShellsAreOfferedWhatThereIs(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	if code, _, err := command(t, "context add prod here:1"); code != cli.ExitOK {
		t.Fatal(err)
	}
	for words, want := range map[string]string{
		"complete -- ki":                 "",
		"complete -- k":                  "kv\n",
		"complete -- kv pu":              "put\n",
		"complete -- cluster re":         "replace\nremove\nrestore\nrecover\n",
		"complete -- kv put --ti":        "--timeout\n",
		"complete -- context use p":      "prod\n",
		"complete -- context use --j":    "--json\n",
		"complete -- kv get --context p": "prod\n",
		"complete -- kv put key val --j": "--json\n",
	} {
		if code, out, _ := command(t, words); code != cli.ExitOK || out != want {
			t.Errorf("driftless %s: exit code %d, %q; want %q", words, code, out, want)
		}
	}
}
