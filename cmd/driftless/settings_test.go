package main

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

// parseServe parses a command line of `driftless serve` and returns its settings.
func parseServe(t *testing.T, arguments ...string) *settings {
	t.Helper()
	k, err := commandLine(streams{out: os.Stdout, err: os.Stderr})
	if err == nil {
		_, err = k.Parse(append([]string{"serve"}, arguments...))
	}
	if err != nil {
		t.Fatal(err)
	}
	return &k.Model.Target.Addr().Interface().(*commands).Serve.settings
}

func writeSettings(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "f.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFlagsPrecedeVariablesAndThoseTheFileAndThatTheDefaults(t *testing.T) {
	file := writeSettings(t, "directory: file\nid: 1\nelection-timeout: 7s\nheartbeat: 1s\nplaintext: yes\njoin: a:1\npeers:\n  1: a:1\n  2: b:2\n")
	t.Setenv("DRIFTLESS_ID", "2")
	t.Setenv("DRIFTLESS_ELECTION_TIMEOUT", "8s")
	s := parseServe(t, "--config", file, "--election-timeout", "9s")
	if s.ElectionTimeout != 9*time.Second || s.ID != 2 || s.Heartbeat != time.Second || filepath.Base(s.Directory) != "file" || !s.Plaintext || s.Events != 10000 {
		t.Errorf("%+v", s)
	}
	if len(s.Peers) != 2 || s.Peers[2] != "b:2" {
		t.Errorf("peers: %v", s.Peers)
	}
}

func TestTheExampleHoldsEverySettingAndChangesNothing(t *testing.T) {
	code, example, _ := command(t, "config example")
	if code != exitOK {
		t.Fatalf("exit code %d", code)
	}
	k, err := commandLine(streams{out: os.Stdout, err: os.Stderr})
	if err != nil {
		t.Fatal(err)
	}
	defaults := parseServe(t, "--directory", "d")
	same := parseServe(t, "--config", writeSettings(t, example), "--directory", "d")
	if !reflect.DeepEqual(same, defaults) {
		t.Errorf("with the example: %+v\nwithout: %+v", same, defaults)
	}
	for _, flag := range commandNode(k, "serve").Flags {
		if isSetting(flag) && !strings.Contains(example, "\n"+flag.Name+": ") && !strings.Contains(example, "\n#"+flag.Name+":") {
			t.Errorf("%s is missing", flag.Name)
		}
	}
}

func TestInvalidSettingsAreRefusedWithAReason(t *testing.T) {
	for text, why := range map[string]string{
		"heart-beat: 1s":                                    "f.yaml:1: heart-beat: unknown setting: did you mean heartbeat?",
		"directory: d\nbogosity: 1":                         "f.yaml:2: bogosity: unknown setting",
		"config: x":                                         "config: unknown setting",
		"heartbeat: soon":                                   "heartbeat: expected duration",
		"directory: d\ntrace-rate: -1":                      "trace-rate is -1, and must be 0 or more",
		"directory: a\ndirectory: b":                        "directory: duplicate setting",
		"directory: [a, b]":                                 "directory: it must be text",
		"- directory":                                       "one a line",
		"directory: 'a":                                     "f.yaml",
		"directory: d\n---\noperators: a":                   "line 3 belongs to another document",
		"directory: d\n...\nca: a\n":                        "line 3 belongs to another document",
		"directory: d\n---\n- 'a":                           "f.yaml",
		"peers: {x: a}":                                     "peers",
		"peers: {1: {2: 3}}":                                "it must contain",
		"id: 1\ndirectory: d":                               "require join",
		"join: a:1\ndirectory: d":                           "join requires id",
		"directory: d\nheartbeat: 400ms":                    "election-timeout (500ms) must be at least three times heartbeat (400ms)",
		"directory: d\nsegment-bytes: 7":                    "segment-bytes is 7",
		"events: 1":                                         "directory is missing",
		"directory: d\naddress: here":                       "a host and a port",
		"directory: d\naddress: 0.0.0.0:1\nplaintext: true": "listens on all interfaces",
		"directory: d\naddress: 10.0.0.1:1":                 "no certificate is set",
		"directory: d\nca: a":                               "must be set together",
		"directory: d\nca: a\ncertificate: b\npeer-ca: a\npeer-certificate: c": "every client could pose as a server",
		"directory: d\nca: a\ncertificate: b":                                  "a certificate can't be read",
		"directory: d\noperators: a":                                           "operators requires ca",
		"directory: d\nelection-timeout: 2h":                                   "at most an hour",
		"directory: d\nclock-error: 1000000":                                   "clock-error is 1000000",
		"directory: d\nsnapshot-rate: 1000":                                    "snapshot-rate is 1000",
		"directory: d\nevents: -1":                                             "events is -1",
		"directory: d\nadvertise: 10.0.0.1":                                    "advertise is \"10.0.0.1\"",
		"directory: d\npeers: {1: here}":                                       "peers: 1 is \"here\"",
		"directory: d\nadmin-address: 7500":                                    "admin-address is \"7500\"",
		"directory: d\ntrace-collector: 10.0.0.1:4317":                         "trace-collector is \"10.0.0.1:4317\"",
		"directory: d\norigins: [nonsense]":                                    "origins: \"nonsense\" is not a web origin",
		"directory: d\nhosts: ['a:80']":                                        "hosts: \"a:80\" is not a host name",
		"directory: d\nlog-format: xml":                                        "log-format",
	} {
		path := writeSettings(t, text)
		for _, line := range []string{"config check " + path, "serve --config " + path} {
			checkUsageError(t, line, why)
		}
	}
	checkUsageError(t, "serve --config none.yaml", "none.yaml")
}

func TestTheNearestWordIsFound(t *testing.T) {
	for pair, want := range map[string]int{"a a": 0, "kitten sitting": 3, "ab ba": 2, "a abc": 2, "abc a": 2} {
		from, to, _ := strings.Cut(pair, " ")
		if got := editDistance(from, to); got != want {
			t.Errorf("%s: %d, want %d", pair, got, want)
		}
	}
}

func TestALineOfDashesBesideOneDocumentChangesNothing(t *testing.T) {
	for _, text := range []string{"---\ndirectory: d\n", "directory: d\n---\n", "directory: d\n...\n# the end\n"} {
		if s := parseServe(t, "--config", writeSettings(t, text)); filepath.Base(s.Directory) != "d" {
			t.Errorf("%q: %+v", text, s)
		}
	}
}
