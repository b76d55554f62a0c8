package serve

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
)

func TestAServerShowsItsMetricsAtItsAdminAddress(t *testing.T) {
	given := map[int]bool{}
	port, err := localstate.FreePort(17500, given)
	if err != nil {
		t.Fatal(err)
	}
	files := filepath.Join(clitest.NewCertificates(t), "servers", "127.0.0.1")
	s := parseServe(t, "--directory", t.TempDir(), "--address", "127.0.0.1:0", "--peer-address", "127.0.0.1:0",
		"--ca", filepath.Join(files, "ca.pem"), "--certificate", filepath.Join(files, "server.pem"),
		"--peer-ca", filepath.Join(files, "peer-ca.pem"), "--peer-certificate", filepath.Join(files, "peer.pem"),
		"--segment-bytes", "4194304", "--admin-address", localstate.Address(port), "--trace-collector", "http://"+localstate.Address(1))
	logger, level := s.logger(t.Output())
	configuration, err := s.configuration(logger)
	if err != nil {
		t.Fatal(err)
	}
	running, stopAdmin, err := s.startService(configuration, level)
	if err != nil {
		t.Fatal(err)
	}
	defer stopAdmin()
	defer func() {
		if err := running.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}()
	if configuration.Tracing == nil || configuration.TraceRate != 1 {
		t.Errorf("traces: %v of %v", configuration.TraceRate, configuration.Tracing)
	}
	if said := clitest.Page(t, localstate.Address(port), "/livez"); said != "ok\n" {
		t.Errorf("got %q", said)
	}
	exposed := clitest.Page(t, localstate.Address(port), "/metrics")
	for _, use := range []string{"clients", "peers"} {
		if !strings.Contains(exposed, `driftless_certificate_expiry_timestamp_seconds{use="`+use+`"}`) {
			t.Errorf("no metric says when the certificate for %s expires", use)
		}
	}
}
