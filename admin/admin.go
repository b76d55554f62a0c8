package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hostcheck"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/server"
)

// A Config describes an admin port. Only Server is required.
type Config struct {
	Server *server.Server

	// Address is the host and port to listen on. By default any free port of the loopback interface.
	Address string
	// Listener replaces the one at Address. The Admin closes it.
	Listener net.Listener
	// Hosts are further names that requests may have in their Host header if the port is on the loopback interface,
	// where names that a web site could have are refused by default. "*" allows all.
	Hosts []string

	// Directory is the server's data directory. Empty: no disk metrics and no flight recorder are served.
	Directory string
	// Version is the program's version.
	Version string
	// Level lets operators change the log level. Nil: it is fixed.
	Level *slog.LevelVar
	// Certificates are the TLS settings whose expiry is reported, by their use, such as "clients" and "peers". A
	// certificate that expires soon, or is not valid, also becomes a problem in the server's status and log.
	Certificates map[string]*tls.Config
	// MaxClockErrorPPM repeats the server's setting, by default 500.
	MaxClockErrorPPM uint32
	// StatusAt asks the server at a client address for its status, or this server if the address is empty: pass
	// the method StatusAt of its service. Nil: the console shows only what Server knows, and no quota is reported.
	StatusAt func(ctx context.Context, address string) (*api.StatusResponse, error)
	// RecorderAt is the method of that name. Nil: the console explains incidents from Directory alone.
	RecorderAt func(address string) (api.FlightRecorderClient, error)
	// Collectors are further metrics to serve.
	Collectors []prometheus.Collector
	// Logger receives the log; by default nothing is logged.
	Logger *slog.Logger
}

// An Admin serves a server's admin port until it is closed.
type Admin struct {
	config   Config
	listener net.Listener
	http     http.Server
	observer *clusterObserver
	cancel   context.CancelFunc // ends the observer
	tasks    sync.WaitGroup

	recent    recentIncidents
	replaying sync.Mutex // held while the flight recorder is replayed
}

const (
	defaultClockErrorPPM = 500
	headerTimeout        = 10 * time.Second
)

// New starts to serve the admin port.
func New(config *Config) (*Admin, error) {
	a := &Admin{config: *config, listener: config.Listener}
	a.observer = &clusterObserver{config: &a.config, began: make(chan struct{})}
	if a.config.Logger == nil {
		a.config.Logger = slog.New(slog.DiscardHandler)
	}
	if a.config.MaxClockErrorPPM == 0 {
		a.config.MaxClockErrorPPM = defaultClockErrorPPM
	}
	registry, err := a.registry()
	if invalid := hostcheck.Validate(a.config.Hosts); invalid != nil {
		err = fmt.Errorf("admin: Config.Hosts: %w", invalid)
	}
	if err != nil {
		if a.listener != nil {
			err = errors.Join(err, a.listener.Close())
		}
		return nil, err
	}
	if a.listener == nil {
		if a.config.Address == "" {
			a.config.Address = "127.0.0.1:0"
		}
		a.listener, err = net.Listen("tcp", a.config.Address)
		if err != nil {
			return nil, fmt.Errorf("admin: can't listen: %w", err)
		}
	}
	a.http.Handler, a.http.ReadHeaderTimeout = a.checkHost(a.routes(registry)), headerTimeout
	a.http.ErrorLog = slog.NewLogLogger(a.config.Logger.Handler(), slog.LevelDebug)
	var ctx context.Context
	ctx, a.cancel = context.WithCancel(context.Background())
	a.tasks.Go(func() { a.observer.run(ctx) })
	a.tasks.Go(func() {
		if err := a.http.Serve(a.listener); !errors.Is(err, http.ErrServerClosed) {
			a.config.problems().LoggingTo(a.config.Logger).Set(problems.NoAdminPort, "", err)
		}
	})
	return a, nil
}

// Address returns the address that the Admin listens on.
func (a *Admin) Address() string { return a.listener.Addr().String() }

// Close stops serving. It waits for open requests until the context ends.
func (a *Admin) Close(ctx context.Context) error {
	err := a.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, a.http.Close())
	}
	a.cancel()
	a.tasks.Wait()
	return err
}

const index = `/console/                the server and its cluster as a page, for browsers
/metrics                 for Prometheus: docs/reference/metrics.md explains them
/livez                   200 as long as the server runs
/readyz                  200 if it has a leader and has applied all that was committed 2 s ago
/startupz                200 once it has read its log
/log/level               GET it, or PUT debug, info, warn or error
/debug/flight-recorder   the core's recorded inputs, for 'driftless explain'
/debug/pprof/            profiles
`

// Collector returns the server's metrics for a program's own registry, in place of an admin port.
func Collector(config *Config) prometheus.Collector {
	own := *config
	own.MaxClockErrorPPM, own.Logger = cmp.Or(own.MaxClockErrorPPM, defaultClockErrorPPM), cmp.Or(own.Logger, slog.New(slog.DiscardHandler))
	return &collector{config: &own, observer: new(clusterObserver)}
}

func (a *Admin) registry() (*prometheus.Registry, error) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(&collector{config: &a.config, observer: a.observer}, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	for _, c := range a.config.Collectors {
		if err := registry.Register(c); err != nil {
			return nil, fmt.Errorf("admin: one of Config.Collectors can't be registered: %w", err)
		}
	}
	return registry, nil
}

func (a *Admin) routes(registry *prometheus.Registry) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{EnableOpenMetrics: true}))
	mux.HandleFunc("GET /livez", a.alive)
	mux.HandleFunc("GET /startupz", a.alive) // a server that answers has read its log
	mux.HandleFunc("GET /readyz", a.ready)
	mux.HandleFunc("GET /log/level", a.level)
	mux.HandleFunc("PUT /log/level", a.setLevel)
	mux.HandleFunc("GET /debug/flight-recorder", a.flightRecorder)
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	a.console(mux)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Accept"), "text/html") {
			http.Redirect(w, r, "/console/", http.StatusSeeOther)
			return
		}
		respond(w, http.StatusOK, index)
	})
	return listPathsIfUnknown(mux)
}

// listPathsIfUnknown answers a request for an unknown path with the index. A route for "/" would hide the answers 405.
func listPathsIfUnknown(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, pattern := mux.Handler(&http.Request{Method: http.MethodGet, Host: r.Host, URL: r.URL}); pattern == "" {
			respond(w, http.StatusNotFound, "There is no such path. These exist:\n\n"+index)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// checkHost refuses requests whose Host header names another site.
func (a *Admin) checkHost(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := hostcheck.Check(a.listener.Addr(), a.config.Hosts, r); err != nil && r.TLS == nil {
			respond(w, http.StatusForbidden, err.Error()+"\n")
			return
		}
		next.ServeHTTP(w, r)
	})
}

func respond(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text)) // it fails only if the client is gone
}
