package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

var withHAProxy = flag.Bool("haproxy", false, "run the tests that need haproxy on the PATH")

func (u *user) read(path string) string {
	u.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		u.Fatal(err)
	}
	return string(text)
}

func (u *user) awaitPort(address string) {
	u.Helper()
	u.until(address+" accepts connections", func() bool {
		connection, err := net.Dial("tcp", address)
		return err == nil && connection.Close() == nil
	})
}

func TestTheLogStaysJSONWhileTheTraceCollectorIsDown(t *testing.T) {
	slow.Test(t)
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "10")
	u := newUser(t)
	at := addressOf(u.port)
	u.serve("--directory", u.disk(1), "--segment-bytes", testSegmentBytes, "--address", at, "--peer-address", addressOf(u.port+1),
		"--log-format", "json", "--trace-collector", "http://"+addressOf(u.port+2))
	u.awaitPort(at)
	u.mustRun("context add one " + at)
	u.mustRun("cluster bootstrap 1=" + at)
	u.mustRun("kv put a 1")
	logs, err := filepath.Glob(filepath.Join(u.home, "serve*"))
	if err != nil || len(logs) != 1 {
		t.Fatalf("got the logs %q and %v, want one", logs, err)
	}
	u.until("a failed export is logged", func() bool { return strings.Contains(u.read(logs[0]), "traces export") })
	for line := range strings.Lines(u.read(logs[0])) {
		if strings.HasSuffix(line, "\n") && !json.Valid([]byte(line)) {
			t.Errorf("got the line %q, want JSON", line)
		}
	}
}

// startHAProxy runs HAProxy until the test ends, and waits until it listens on an address.
func (u *user) startHAProxy(configuration, address string) {
	u.Helper()
	const defaults = "global\n maxconn 100\ndefaults\n timeout connect 5s\n timeout client 1h\n timeout server 1h\n"
	path := filepath.Join(u.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(path, []byte(defaults+configuration), 0o600); err != nil {
		u.Fatal(err)
	}
	proxy := exec.CommandContext(u.Context(), "haproxy", "-db", "-f", path)
	proxy.Stderr = u.Output()
	if err := proxy.Start(); err != nil {
		u.Fatal(err)
	}
	u.Cleanup(func() { _ = proxy.Wait() }) // The test's context has killed it by then.
	u.awaitPort(address)
}

func TestTheManualsHAProxyServesBothProtocolsAndAWrongOneIsNamed(t *testing.T) {
	if !*withHAProxy {
		t.Skip("install haproxy, and pass -haproxy")
	}
	u := newUser(t)
	at, right, wrong := addressOf(u.port), addressOf(u.port+2), addressOf(u.port+3)
	if code, _, said := u.run("certificates --server 127.0.0.1 --client app --dir " + u.home); code != cli.ExitOK {
		t.Fatal(said)
	}
	ca, server, client := u.home+"/clients/app/ca.pem", u.home+"/servers/127.0.0.1/server.pem", u.home+"/clients/app/client.pem"
	use := func(name, address string) {
		u.mustRun(fmt.Sprintf("context add %s %s --ca %s --certificate %s", name, address, ca, client))
	}
	// Nothing listens at the advertised address, so that clients can't bypass the proxy.
	u.serve("--directory", u.disk(1), "--segment-bytes", testSegmentBytes, "--address", at, "--advertise", addressOf(u.port+9),
		"--peer-address", addressOf(u.port+1), "--ca", ca, "--certificate", server)
	u.awaitPort(at)
	use("direct", at)
	u.mustRun("cluster bootstrap 1=" + at)

	_, manual, _ := strings.Cut(u.read("../../docs/program/failover.md"), "```haproxy\n")
	manual, _, _ = strings.Cut(manual, "```")
	manual = strings.NewReplacer("10.0.0.1:7400", at, ":7400", right, "server.pem", server, "client.pem", client, "ca.pem", ca).Replace(manual)
	u.startHAProxy(manual, right)
	u.startHAProxy(strings.NewReplacer(right, wrong, "alpn h2\n", "alpn h2,http/1.1\n").Replace(manual), wrong)

	use("right", right)
	u.mustRun("kv put a passed")
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(u.read(ca)))
	own, err := tls.LoadX509KeyPair(client, client)
	if err != nil {
		t.Fatal(err)
	}
	settings := &tls.Config{RootCAs: trusted, Certificates: []tls.Certificate{own}}
	web := http.Client{Transport: &http.Transport{TLSClientConfig: settings, ForceAttemptHTTP2: true}}
	defer web.CloseIdleConnections()
	response, err := web.Get("https://" + right + "/v1/keys/a?raw")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if got, err := io.ReadAll(response.Body); string(got) != "passed" {
		t.Errorf("got %q and %v over HTTP, want the value", got, err)
	}

	use("wrong", wrong)
	if code, _, said := u.run("kv put a refused --timeout " + testTimeout.String()); code == cli.ExitOK || !strings.Contains(said, "ALPN") {
		t.Errorf("got exit code %d and %q, want a refusal that names ALPN", code, said)
	}
}
