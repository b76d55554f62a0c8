package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

func TestAServerFindsItsFilesFromAnotherWorkingDirectory(t *testing.T) {
	t.Parallel()
	u, directory := newUser(t), filepath.Join(clitest.NewCertificates(t), "servers", "127.0.0.1")
	clitest.WriteText(t, filepath.Join(directory, "f.yaml"), "directory: data\nca: ca.pem\ncertificate: server.pem\n")
	u.expect("config check "+filepath.Join(directory, "f.yaml"), cli.ExitOK, "valid")
}

func TestTheSettingsOfTheManualAreValid(t *testing.T) {
	t.Parallel()
	directory, text := filepath.Join(clitest.NewCertificates(t), "servers", "127.0.0.1"), ""
	for _, rest := range strings.Split(clitest.ReadText(t, "../../docs/operating.md"), "```yaml\n")[1:] {
		block, _, _ := strings.Cut(rest, "```")
		text += block
	}
	clitest.WriteText(t, filepath.Join(directory, "f.yaml"), text)
	if code, _, said := command(t, "config check "+filepath.Join(directory, "f.yaml")); code != cli.ExitOK || said != "" {
		t.Errorf("exit code %d, %s", code, said)
	}
}
