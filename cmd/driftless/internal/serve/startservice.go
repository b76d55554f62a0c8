package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/logging"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/service"
)

// traceFlushTimeout limits the export of the remaining spans at shutdown.
const traceFlushTimeout = time.Second

// startService starts a service and, if they are configured, its admin port, tracing and backups. The returned function
// stops these three.
func (s *Settings) startService(configuration *service.Config, level *slog.LevelVar) (*service.Service, func(), error) {
	ends := func() {}
	if s.TraceCollector != "" {
		traces, err := admin.Traces(context.Background(), &admin.TracesConfig{
			Collector: s.TraceCollector, Server: s.clientAddress(), Version: cli.Version(),
		})
		if err != nil {
			return nil, nil, err
		}
		// OpenTelemetry's own handler would print a plain line for every failed batch, whatever the log's format.
		var warnings logging.RateLimited
		otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
			if warnings.Admits("", time.Hour) {
				configuration.Server.Logger.Warn("traces can't be exported", "error", err)
			}
		}))
		configuration.Tracing, configuration.TraceRate = traces, s.TraceRate
		ends = func() {
			ctx, cancel := context.WithTimeout(context.Background(), traceFlushTimeout)
			defer cancel()
			_ = traces.Shutdown(ctx) // spans that the collector does not accept are lost
		}
	}
	running, err := service.New(configuration)
	if err != nil {
		return nil, ends, err
	}
	backupMetrics, stopBackups := s.startBackups(running, configuration.Server.Logger)
	if s.AdminAddress == "" {
		return running, func() { stopBackups(); ends() }, nil
	}
	problemsOf(running).Reserve(problems.ExpiringCertificate)
	shown, err := admin.New(&admin.Config{
		Server: running.Server(), Address: s.AdminAddress, Version: cli.Version(), Level: level,
		Certificates:     map[string]*tls.Config{"clients": configuration.TLS, "peers": configuration.Server.TLS},
		MaxClockErrorPPM: s.ClockError, Logger: configuration.Server.Logger,
		StatusAt: running.StatusAt, RecorderAt: running.RecorderAt, Collectors: backupMetrics,
		Hosts: configuration.Hosts,
	})
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if err != nil {
		stopBackups()
		return nil, nil, errors.Join(err, running.Close(ended))
	}
	configuration.Server.Logger.Info("the admin port is listening", "at", shown.Address())
	return running, func() {
		_ = shown.Close(ended) // no request needs to be finished
		stopBackups()
		ends()
	}, nil
}
