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
		"complete -- sta":                "status\n",
		"complete -- ge":                 "get\n",
		"complete -- get --sta":          "--stale\n",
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

func TestShellsAreOfferedTheClustersKeysAndMembers(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv transact --put db/host=1 --put db/port=1 --put day=1 --put d$(date)=1 --put d*=1")
	for words, want := range map[string]string{
		"get d":                    "day\ndb/\n",
		"kv del --timeout 1s db/":  "db/host\ndb/port\n",
		"revert file --key da":     "day\n",
		"get --context = one da":   "day\n",
		"get --context=missing da": "",
		"put day d":                "",
		"cluster remove 1":         "1\n",
		"cluster replace 1":        "1=\n",
	} {
		var got string
		u.until("an offer for "+words, func() bool { // A busy machine can miss the time limit.
			_, got, _ = u.run("complete -- " + words)
			return got != "" || want == ""
		})
		if got != want {
			t.Errorf("%s: got %q, want %q", words, got, want)
		}
	}
}
