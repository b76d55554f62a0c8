package main

import (
	"path/filepath"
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
