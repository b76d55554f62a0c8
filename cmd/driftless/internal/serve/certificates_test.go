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
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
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
			s.certificates.LogProblems(ctx, logger)
			if strings.Count(log.String(), "\n") != lines || !strings.Contains(log.String(), want) {
				t.Errorf("at %v: want %d lines with %q, got\n%s", time.Now(), lines, want, &log)
			}
		}
		expect(334*day, time.Hour, 0, "")
		expect(day-2*time.Hour, 26*time.Hour, 2, `WARN msg="a certificate expires soon"`)
		expect(29*day-2*time.Hour, 2*time.Hour, 2, `ERROR msg="a certificate is not valid"`)
		clitest.Reissue(t, directory, "server", 20*365*day)
		expect(0, time.Hour, 0, "")
		expect(9*365*day-day, time.Hour, 2, "ca.pem expires at")
	})
}
