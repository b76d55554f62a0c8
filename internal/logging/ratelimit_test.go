package logging_test

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/logging"
)

func TestTheSameWarningIsLoggedOnceAnHour(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var output bytes.Buffer
		var warnings logging.RateLimited
		logger := slog.New(slog.NewTextHandler(&output, nil))
		for range 1000 {
			warnings.Warn(logger, "refused", "a", errors.New("no certificate"))
		}
		warnings.Warn(logger, "refused", "b", errors.New("no certificate"))
		if lines := strings.Count(output.String(), "refused"); lines != 2 {
			t.Errorf("%d lines about two clients", lines)
		}
		time.Sleep(time.Hour)
		warnings.Warn(logger, "refused", "a", errors.New("no certificate"))
		if lines := strings.Count(output.String(), "refused"); lines != 3 {
			t.Errorf("%d lines after an hour", lines)
		}
	})
}

func TestAWarningAboutAnotherPortIsTheSame(t *testing.T) {
	var output bytes.Buffer
	var warnings logging.RateLimited
	for port := range 100 {
		warnings.Warn(slog.New(slog.NewTextHandler(&output, nil)), "refused", "a",
			fmt.Errorf("no handshake: %w", &net.OpError{Op: "read", Net: "tcp", Addr: &net.TCPAddr{Port: port}, Err: syscall.ECONNRESET}))
	}
	if lines := strings.Count(output.String(), "refused"); lines != 1 {
		t.Errorf("%d lines about one port scanner", lines)
	}
}

func TestAWarningAboutAnExpiredCertificateIsTheSameAtAnyTime(t *testing.T) {
	var output bytes.Buffer
	var warnings logging.RateLimited
	expired := &x509.Certificate{Raw: []byte{0}}
	for second := range int64(100) {
		_, err := expired.Verify(x509.VerifyOptions{Roots: x509.NewCertPool(), CurrentTime: time.Unix(second, 0)})
		warnings.Warn(slog.New(slog.NewTextHandler(&output, nil)), "refused", "a", fmt.Errorf("no handshake: %w", err))
	}
	if lines := strings.Count(output.String(), "expired"); lines != 1 {
		t.Errorf("got %d lines about one certificate, want 1", lines)
	}
}

func TestDifferentWarningsAreLimitedToo(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var output bytes.Buffer
		var warnings logging.RateLimited
		logger := slog.New(slog.NewTextHandler(&output, nil))
		for i := range 3000 {
			warnings.Warn(logger, "refused", "a", fmt.Errorf("the certificate of %d", i))
		}
		if lines := strings.Count(output.String(), "refused"); lines > 1000 {
			t.Errorf("%d lines within an hour", lines)
		}
		time.Sleep(time.Hour)
		warnings.Warn(logger, "refused", "b", errors.New("no certificate"))
		if !strings.Contains(output.String(), "from=b") {
			t.Error("after an hour a new warning is still dropped")
		}
	})
}
