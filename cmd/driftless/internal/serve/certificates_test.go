package serve

import (
	"bytes"
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/problems"
)

func TestTheLogWarnsOfCertificatesAndAuthoritiesBeforeTheyExpire(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		directory := clitest.NewCertificates(t)
		s := &Settings{CA: filepath.Join(directory, "ca.pem"), Certificate: filepath.Join(directory, "servers", "127.0.0.1", "server.pem")}
		var log bytes.Buffer
		logger := slog.New(slog.NewTextHandler(&log, nil))
		if _, err := s.configuration(logger); err != nil {
			t.Fatal(err)
		}
		expect := func(after, during time.Duration, lines int, want string) {
			t.Helper()
			time.Sleep(after)
			ctx, end := context.WithTimeout(t.Context(), during)
			defer end()
			log.Reset()
			s.certificates.ReportProblems(ctx, problems.New(logger))
			if strings.Count(log.String(), "\n") != lines || !strings.Contains(log.String(), want) {
				t.Errorf("at %v: want %d lines with %q, got\n%s", time.Now(), lines, want, &log)
			}
		}
		expect(334*day, time.Hour, 0, "")
		expect(day-2*time.Hour, 26*time.Hour, 2, `WARN msg="a certificate expires soon"`)
		expect(29*day-2*time.Hour, 2*time.Hour, 3, `ERROR msg="a certificate is not valid"`)
		clitest.Reissue(t, directory, "server", 20*365*day)
		expect(0, time.Hour, 0, "")
		expect(9*365*day-day, time.Hour, 2, "ca.pem expires at")
	})
}

// writeCertificate writes NAME.pem for some hosts, and its new authority as NAME-ca.pem.
func writeCertificate(t *testing.T, name string, hosts ...string) {
	t.Helper()
	authority, err := certificate.NewAuthority("the same name for all")
	if err != nil {
		t.Fatal(err)
	}
	text, err := authority.Issue(name, hosts...)
	if err != nil {
		t.Fatal(err)
	}
	clitest.WriteText(t, name+".pem", string(text))
	clitest.WriteText(t, name+"-ca.pem", string(authority.PEM()))
}

func TestOnlyCertificatesThatWouldBeRefusedAreMismatches(t *testing.T) {
	t.Chdir(t.TempDir())
	writeCertificate(t, "server", "127.0.0.2", "*.peers.svc")
	writeCertificate(t, "peer", "peers.svc")
	writeCertificate(t, "foreign")
	clitest.WriteText(t, "both.pem", clitest.ReadText(t, "foreign-ca.pem")+clitest.ReadText(t, "server-ca.pem"))
	const usual = "--directory=d --ca=server-ca.pem --certificate=server.pem --peer-ca=peer-ca.pem --peer-certificate=peer.pem "
	for name, row := range map[string]struct{ flags, want string }{
		"its own address":   {flags: "--address=127.0.0.2:1"},
		"no address yet":    {},
		"the chart":         {flags: "--address=:7400 --advertise=store-1.peers.svc:7400 --peer-name=peers.svc"},
		"two CAs":           {flags: "--ca=both.pem"},
		"another address":   {"--address=127.0.0.3:1", "is for *.peers.svc, 127.0.0.2, so clients that connect to 127.0.0.3"},
		"another name":      {"--address=127.0.0.2:1 --advertise=store:1", "connect to store"},
		"another peer-name": {"--peer-name=others.svc", "peer-name others.svc"},
		"another ca":        {"--certificate=foreign.pem", "foreign.pem is not signed by a CA in server-ca.pem"},
		"another peer-ca":   {"--peer-certificate=foreign.pem", "foreign.pem is not signed by a CA in peer-ca.pem"},
	} {
		s := parseServe(t, strings.Fields(usual+row.flags)...)
		if _, err := s.configuration(slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		mistakes, doubts := s.certificates.Mismatches(s.certifiedHost(), s.PeerName, false)
		got := strings.Join(append(mistakes, doubts...), "\n")
		if !strings.Contains(got, row.want) || row.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

func TestACertificateWithOnlyANameForAnIPAddressIsADoubt(t *testing.T) {
	t.Chdir(t.TempDir())
	for host, want := range map[string]bool{"store.example": true, "127.0.0.2": false} {
		writeCertificate(t, host, host)
		s := parseServe(t, "--directory=d", "--address=127.0.0.3:1", "--ca="+host+"-ca.pem", "--certificate="+host+".pem")
		if _, err := s.configuration(slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		if got := s.review(false); len(got.mistakes)+len(got.doubts) != 1 || (len(got.doubts) == 1) != want {
			t.Errorf("%s: got %+q, want one finding, as a doubt: %t", host, got, want)
		}
	}
}
