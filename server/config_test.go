package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/wire"
)

func TestSettingsHaveTheDocumentedDefaults(t *testing.T) {
	c := Config{Directory: "data"}
	if err := c.setDefaultsAndCheck(); err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintln(c.Address, c.ElectionTimeout, c.Heartbeat, c.CommandBytes, c.MaxClockErrorPPM, c.SnapshotRate>>20, c.JournalBytes>>20)
	if want := "127.0.0.1:0 500ms 100ms 1048576 500 64 64\n"; got != want || c.Logger == nil || c.host.clock == nil {
		t.Errorf("got %s, logger %v, clock %v; want %s", got, c.Logger, c.host.clock, want)
	}
}

func TestSettingsAreAcceptedExactlyWithinTheirRanges(t *testing.T) {
	const timeouts = "server: ElectionTimeout is %s, and must be at least three times Heartbeat, %s, and at most an hour"
	for i, test := range []struct {
		config Config
		want   string
	}{
		{Config{ElectionTimeout: 3 * time.Second, Heartbeat: time.Second}, ""},
		{Config{ElectionTimeout: 3*time.Second - 1, Heartbeat: time.Second}, fmt.Sprintf(timeouts, "2.999999999s", "1s")},
		{Config{ElectionTimeout: time.Hour}, ""},
		{Config{ElectionTimeout: time.Hour + 1}, fmt.Sprintf(timeouts, "1h0m0.000000001s", "12m0s")},
		{Config{ElectionTimeout: 4}, fmt.Sprintf(timeouts, "4ns", "0s")},
		{Config{Heartbeat: -1}, "server: Heartbeat is -1ns, and must be positive"},
		{Config{MaxClockErrorPPM: 999_999}, ""},
		{Config{MaxClockErrorPPM: 1_000_000}, "server: MaxClockErrorPPM is 1000000, and must be below 1,000,000"},
		{Config{CommandBytes: 1}, ""},
		{Config{CommandBytes: 8 << 20}, ""},
		{Config{CommandBytes: -1}, "server: CommandBytes is -1, and must be from 1 to 8,388,608"},
		{Config{CommandBytes: 8<<20 + 1}, "server: CommandBytes is 8388609, and must be from 1 to 8,388,608"},
		{Config{SnapshotRate: 256 << 10}, ""},
		{Config{SnapshotRate: 256<<10 - 1}, "server: SnapshotRate is 262143, and must be at least 262,144 bytes a second"},
	} {
		test.config.Directory = "data"
		if err := test.config.setDefaultsAndCheck(); (err != nil || test.want != "") && fmt.Sprint(err) != test.want {
			t.Errorf("case %d: got %v, want %q", i, err, test.want)
		}
	}
	if err := new(Config).setDefaultsAndCheck(); fmt.Sprint(err) != `server: Directory is "", and must be the path of a directory` {
		t.Errorf("without a directory: %v", err)
	}
}

func TestTLSIsAcceptedOnlyIfClientCertificatesAreVerified(t *testing.T) {
	connection := func(tls.ConnectionState) error { return nil }
	certificate := func([][]byte, [][]*x509.Certificate) error { return nil }
	perClient := func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, errors.ErrUnsupported }
	for i, test := range []struct {
		settings *tls.Config
		accepted bool
	}{
		{&tls.Config{ClientAuth: tls.RequireAndVerifyClientCert}, true},
		{&tls.Config{ClientAuth: tls.RequireAnyClientCert, VerifyConnection: connection}, true},
		{&tls.Config{ClientAuth: tls.RequireAnyClientCert, VerifyPeerCertificate: certificate}, true},
		{&tls.Config{GetConfigForClient: perClient}, true},
		{&tls.Config{ClientAuth: tls.RequireAnyClientCert}, false},
		{&tls.Config{ClientAuth: tls.RequestClientCert, VerifyConnection: connection}, false},
	} {
		err := (&Config{Directory: "data", TLS: test.settings}).setDefaultsAndCheck()
		if refused, is := errors.AsType[*ConfigError](err); is == test.accepted || is && refused.Field != "TLS.ClientAuth" {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

func TestAFrameHoldsTheLongestCommandAndAtLeastAMebibyte(t *testing.T) {
	for command, want := range map[int]uint32{1: 1 << 20, 8 << 20: 8<<20 + applier.CommandHeaderBytes} {
		c := Config{CommandBytes: command}
		if fits, _ := wire.Fit(c.frameBytes()); c.settings().MaxMessageBytes != want || fits < want {
			t.Errorf("commands of %d bytes: messages have %d, and %d fit into a frame", command, c.settings().MaxMessageBytes, fits)
		}
	}
}
