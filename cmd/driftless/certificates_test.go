package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// tlsSettings writes the settings of a server that uses [clitest.NewCertificates].
func (u *user) tlsSettings(directory string, id int) string {
	u.Helper()
	return clitest.WriteSettings(u.T, fmt.Sprintf("directory: %s\naddress: %s\npeer-address: %s\nsegment-bytes: 4194304\noperators: driftless-server,admin\n"+
		"ca: %[4]s/ca.pem\ncertificate: %[4]s/server.pem\npeer-ca: %[4]s/peer-ca.pem\npeer-certificate: %[4]s/peer.pem\n",
		u.disk(id), addressOf(u.port+100+id), addressOf(u.port+id), filepath.Join(directory, "servers", "127.0.0.1")))
}

// useTLS adds a context for servers with [user.tlsSettings], and creates their cluster.
func (u *user) useTLS(directory string, ids ...int) {
	u.Helper()
	places := ""
	for _, id := range ids {
		places += fmt.Sprintf(" %d=%s", id, addressOf(u.port+100+id))
	}
	u.mustRun(fmt.Sprintf("context add tls %s --ca %[2]s/ca.pem --certificate %[2]s/client.pem", addressOf(u.port+101), filepath.Join(directory, "clients", "admin")))
	u.awaitListener(addressOf(u.port + 100 + ids[0]))
	u.mustRun("cluster bootstrap" + places)
}

func TestAClusterRunsOnIssuedCertificatesAndOnRenewedOnes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u, directory := newUser(t), clitest.NewCertificates(t)
	u.serve("--config", u.tlsSettings(directory, 1))
	u.serve("--config", u.tlsSettings(directory, 2))
	u.useTLS(directory, 1, 2)
	u.mustRun("kv put a 1")
	before := map[string]string{}
	for _, name := range []string{"ca.pem", "ca.key", "peer-ca.pem", "peer-ca.key", "servers/127.0.0.1/server.pem", "servers/127.0.0.1/peer.pem", "clients/admin/client.pem"} {
		before[name] = clitest.ReadText(t, directory, name)
	}
	if code, _, said := command(t, "certificates --renew --dir "+directory); code != cli.ExitOK {
		t.Fatalf("exit code %d, %s", code, said)
	}
	for name, text := range before {
		if renewed := clitest.ReadText(t, directory, name) != text; renewed != strings.Contains(name, "/") {
			t.Errorf("%s: renewed is %v", name, renewed)
		}
		if info, err := os.Stat(filepath.Join(directory, name)); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	u.serve("--config", u.tlsSettings(directory, 3), "--join", addressOf(u.port+101), "--id", "3")
	u.awaitVoters(3)
}

func TestARenewalKeepsEachLifetimeUnlessAnotherIsGiven(t *testing.T) {
	t.Parallel()
	directory := clitest.NewCertificates(t)
	const year = 365 * 24 * time.Hour
	for _, step := range []struct {
		flags        string
		guest, admin time.Duration
	}{
		{"--client guest --valid-for 6s", 6 * time.Second, year},
		{"--renew", 6 * time.Second, year},
		{"--renew --client guest", 6 * time.Second, year},
		{"--renew --valid-for 2d", 48 * time.Hour, 48 * time.Hour},
		{"--client guest", year, 48 * time.Hour},
	} {
		began := time.Now().Truncate(time.Second)
		if code, _, said := command(t, "certificates --dir "+directory+" "+step.flags); code != cli.ExitOK {
			t.Fatalf("%s: exit code %d, %s", step.flags, code, said)
		}
		for name, want := range map[string]time.Duration{"guest": step.guest, "admin": step.admin} {
			file := filepath.Join(directory, "clients", name, "client.pem")
			pair, err := tls.LoadX509KeyPair(file, file)
			if err != nil {
				t.Fatal(err)
			}
			if got := pair.Leaf.NotAfter.Sub(began); (got - want).Abs() > testTimeout {
				t.Errorf("%s: %s is valid for %v, want %v", step.flags, name, got, want)
			}
		}
	}
}

func TestNewAuthoritiesAreAnnounced(t *testing.T) {
	t.Parallel()
	line := "certificates --client other --dir " + t.TempDir()
	for _, want := range []bool{true, false} {
		if _, _, said := command(t, line); strings.Contains(said, "created new CAs") != want {
			t.Errorf("got %q, want an announcement: %v", said, want)
		}
	}
}

func TestAnAuthorityIsNeverReplaced(t *testing.T) {
	t.Parallel()
	for _, lost := range [][]string{{"ca.key"}, {"peer-ca.pem"}, {"ca.key", "ca.pem"}} {
		directory := clitest.NewCertificates(t)
		for _, name := range lost {
			if err := os.Remove(filepath.Join(directory, name)); err != nil {
				t.Fatal(err)
			}
		}
		code, _, said := command(t, "certificates --client other --dir "+directory)
		if code != cli.ExitRefused || !strings.Contains(said, lost[0]) || cli.Exists(filepath.Join(directory, lost[0])) {
			t.Errorf("without %v: exit code %d, %s", lost, code, said)
		}
	}
	for flags, why := range map[string]string{
		"": "specify which certificates to issue", "--renew": "no certificates to renew", "--server a:7400": "without a port", "--server a,": "without a port",
		"--server ../a": "DNS name", "--client ../a": "letters", "--client driftless-server": "and not", "--client a --valid-for 0s": "at least",
	} {
		checkUsageError(t, "certificates --dir "+t.TempDir()+" "+flags, why)
	}
}

func TestCertificatesThatCannotWorkAreRefused(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name  string
		valid time.Duration
		uses  []x509.ExtKeyUsage
		why   string
	}{
		{"server", -time.Minute, nil, "server.pem expired at"},
		{"peer", -time.Minute, nil, "peer.pem expired at"},
		{"server", time.Hour, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, "server.pem lacks the extended key usage serverAuth"},
		{"peer", time.Hour, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, "peer.pem lacks the extended key usage serverAuth"},
		{"peer", time.Hour, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, "peer.pem lacks the extended key usage clientAuth"},
	} {
		u, directory := newUser(t), clitest.NewCertificates(t)
		clitest.Reissue(t, directory, test.name, test.valid, test.uses...)
		lines := []string{"config check ", "serve --with-parent --config "} // which ends at once if it does start
		if test.name == "peer" {
			join := "--id 1 --join " + addressOf(u.port+102)
			lines = []string{"config check --strict ", "serve --with-parent " + join + " --config "}
		}
		for _, line := range lines {
			if code, _, said := u.run(line + u.tlsSettings(directory, 1)); code != cli.ExitUsage || !strings.Contains(said, test.why) {
				t.Errorf("%s: exit code %d, %s; want %q", line, code, said, test.why)
			}
		}
	}
}

func TestOnlyAStrictCheckRefusesACertificateThatServesButCannotForward(t *testing.T) {
	t.Parallel()
	u, directory := newUser(t), clitest.NewCertificates(t)
	clitest.Reissue(t, directory, "server", time.Hour, x509.ExtKeyUsageServerAuth)
	for line, want := range map[string]int{"config check ": cli.ExitOK, "config check --strict ": cli.ExitUsage} {
		if code, _, said := u.run(line + u.tlsSettings(directory, 1)); code != want || !strings.Contains(said, "clientAuth") {
			t.Errorf("%s: got exit code %d, %s; want %d and a warning", line, code, said, want)
		}
	}
}

func TestAServerThatMayStayAloneIsNotRefusedForItsPeerCertificate(t *testing.T) {
	t.Parallel()
	u, directory := newUser(t), clitest.NewCertificates(t)
	clitest.Reissue(t, directory, "peer", time.Hour, x509.ExtKeyUsageServerAuth)
	for _, line := range []string{"config check ", "serve --with-parent --config "} {
		if code, _, said := u.run(line + u.tlsSettings(directory, 1)); code != cli.ExitOK {
			t.Errorf("%s: got exit code %d, %s; want 0", line, code, said)
		}
	}
}

func TestADamagedAuthorityInABundleIsWarnedOf(t *testing.T) {
	t.Parallel()
	u, directory := newUser(t), filepath.Join(clitest.NewCertificates(t), "servers", "127.0.0.1")
	authority := clitest.ReadText(t, filepath.Join(directory, "ca.pem"))
	clitest.WriteText(t, filepath.Join(directory, "ca.pem"), "\ufeff"+authority+authority[:100])
	clitest.WriteText(t, filepath.Join(directory, "f.yaml"), "directory: /data\nca: ca.pem\ncertificate: server.pem\n")
	const want = "ca.pem has 1 certificate that can't be read"
	if code, _, said := u.run("config check " + filepath.Join(directory, "f.yaml")); code != cli.ExitOK || !strings.Contains(said, want) {
		t.Errorf("got exit code %d, %s; want 0 and %q", code, said, want)
	}
}

// A single server needs neither clientAuth nor a valid certificate for peers.
func TestAServerThatCanWorkStartsDespiteItsCertificates(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u, directory := newUser(t), clitest.NewCertificates(t)
	file := u.tlsSettings(directory, 1)
	end := u.serve("--config", file)
	u.useTLS(directory, 1)
	u.mustRun("kv put a 1")
	end()
	clitest.Reissue(t, directory, "server", time.Hour, x509.ExtKeyUsageServerAuth)
	clitest.Reissue(t, directory, "peer", -time.Minute)
	u.serve("--config", file)
	u.until("the server answers", func() bool { _, out, _ := u.run("kv get a"); return out == "1" })
}
