// Package clitest makes the files that the tests of several commands need.
package clitest

import (
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/userfile"
)

// ReadText returns the text of a file.
func ReadText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// WriteText writes a file, and its directory if need be.
func WriteText(t *testing.T, path, text string) {
	t.Helper()
	if err := userfile.Replace(path, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

// NewCertificates runs `driftless certificates` for a server on this machine and a client named admin.
func NewCertificates(t *testing.T) (directory string) {
	t.Helper()
	directory = filepath.Join(t.TempDir(), "certificates")
	var issue certificates.Command
	s := cli.Streams{Out: io.Discard, Err: os.Stderr}
	k, err := cli.NewParser(&issue, s)
	if err == nil {
		_, err = k.Parse([]string{"--dir", directory, "--server", "127.0.0.1, localhost", "--client", "admin"})
	}
	if err == nil {
		err = issue.Run(s)
	}
	if err != nil {
		t.Fatal(err)
	}
	return directory
}

// Reissue replaces server.pem or peer.pem of [NewCertificates].
func Reissue(t *testing.T, directory, name string, valid time.Duration, uses ...x509.ExtKeyUsage) {
	t.Helper()
	signer := filepath.Join(directory, map[string]string{"server": "ca", "peer": "peer-ca"}[name])
	authority, err := certificate.LoadAuthority(signer+".pem", signer+".key")
	if err != nil {
		t.Fatal(err)
	}
	text, err := authority.IssueFor(valid, uses, certificates.ServerCommonName, "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	WriteText(t, filepath.Join(directory, "servers", "127.0.0.1", name+".pem"), string(text))
}

// Page fetches a path from an admin port, and returns the body of the response.
func Page(t *testing.T, address, path string) string {
	t.Helper()
	response, err := http.Get("http://" + address + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close() //nolint:errcheck // it is only read
	said, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(said)
}

// WriteSettings writes a settings file, and returns its path.
func WriteSettings(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "f.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
