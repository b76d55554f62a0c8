package main

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

func TestAPlaygroundWhoseAddressIsTakenNamesTheWayOut(t *testing.T) {
	server := httptest.NewServer(nil)
	defer server.Close()
	code, _, said := command(t, "playground --plain --listen "+strings.TrimPrefix(server.URL, "http://"))
	if code != cli.ExitUsage || !strings.Contains(said, "--listen") {
		t.Errorf("exit code %d, %q", code, said)
	}
}
