package main

import (
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

func TestInvalidSettingsAreRefusedWithAReason(t *testing.T) {
	for text, why := range map[string]string{
		"heart-beat: 1s":                                    "f.yaml:1: heart-beat: unknown setting: did you mean heartbeat?",
		"directory: d\nbogosity: 1":                         "f.yaml:2: bogosity: unknown setting",
		"config: x":                                         "config: unknown setting",
		"heartbeat: soon":                                   `heartbeat: "soon" must be a duration`,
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
		"directory: d\nca: a\ncertificate: b":               "a certificate can't be read",
		"directory: d\noperators: a":                        "operators requires ca",
		"directory: d\naccess: a":                           "access requires operators",
		"directory: d\nelection-timeout: 2h":                "at most an hour",
		"directory: d\nclock-error: 1000000":                "clock-error is 1000000",
		"directory: d\nsnapshot-rate: 1000":                 "snapshot-rate is 1000",
		"directory: d\nevents: -1":                          "events is -1",
		"directory: d\nadvertise: 10.0.0.1":                 "advertise is \"10.0.0.1\"",
		"directory: d\npeers: {1: here}":                    "peers: 1 is \"here\"",
		"directory: d\nadmin-address: 7500":                 "admin-address is \"7500\"",
		"directory: d\ntrace-collector: 10.0.0.1:4317":      "trace-collector is \"10.0.0.1:4317\"",
		"directory: d\norigins: [nonsense]":                 "origins: \"nonsense\" is not a web origin",
		"directory: d\nhosts: ['a:80']":                     "hosts: \"a:80\" is not a host name",
		"directory: d\nlog-format: xml":                     "log-format",
	} {
		path := clitest.WriteSettings(t, text)
		for _, line := range []string{"config check " + path, "serve --config " + path} {
			checkUsageError(t, line, why)
		}
	}
	checkUsageError(t, "serve --config none.yaml", "none.yaml")
}
