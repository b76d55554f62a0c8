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
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/logging"
	"github.com/driftless-raft/driftless/internal/plainhttp"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/server"
)

// A Config holds the settings of an admin port, for [New], or of the metrics alone, for [Collector]. Only Server is
// required.
type Config struct {
	// Server is the cluster member to monitor. For a service, pass the result of
	// [github.com/driftless-raft/driftless/service.Service.Server]. Closing the admin port does not close the server.
	Server *server.Server

	// Address is the host and port to listen on. The default is a free port on the loopback interface, which
	// [Admin.Address] returns.
	Address string
	// Listener, if set, accepts the connections instead of a new listener at Address. The Admin owns it: [Admin.Close]
	// closes it, and so does [New] if it fails.
	Listener net.Listener
	// Hosts lists additional host names, without a port, that requests may have in their Host header, for example
	// because a reverse proxy passes the names on. The entry "*" allows all names.
	//
	// Without TLS, the Admin rejects any other name that a public web site could have, to keep web pages from reaching
	// the port by DNS rebinding. It always accepts the names in Address and in the server's advertised addresses.
	Hosts []string

	// Directory is where the port measures free disk space and reads the flight recorder's files. The default is the
	// server's data directory.
	Directory string
	// Version is the application's version, which the console and the metrics show.
	Version string
	// Level, if set, lets operators read and change the log level at /log/level. Pass the variable that the handler of
	// the server's logger uses. The port refuses a level above the one that the variable has when [New] is called, so
	// that nobody can hide requests from the log. If Level is nil, the log level is fixed.
	Level *slog.LevelVar
	// Certificates holds the TLS settings whose certificates are monitored for expiry. Each key names a use, such as
	// "clients" or "peers", and becomes a label of the metric. A certificate that expires soon, or is not valid, is
	// also reported as a problem in the server's status and log.
	//
	// GetCertificate and GetClientCertificate are called every two seconds, in a handshake within this process, so their
	// argument has a context of two seconds, but no server name and no TCP connection. If such a call panics, its
	// certificate is not monitored.
	Certificates map[string]*tls.Config
	// MaxClockErrorPPM is the clock drift that read leases tolerate, in parts per million. It is only exported as a
	// metric, so set it to the same value as [server.Config.MaxClockErrorPPM]. The default is 500.
	MaxClockErrorPPM uint32
	// StatusAt returns the status of the server with the given client address, or of this server if address is empty.
	// Set it to the method [github.com/driftless-raft/driftless/service.Service.StatusAt]. If StatusAt is nil, the
	// console shows only what Server itself knows, and the quota is not reported.
	StatusAt func(ctx context.Context, address string) (*api.StatusResponse, error)
	// RecorderAt returns a client for the flight recorder of the server with the given client address. Set it to the
	// method [github.com/driftless-raft/driftless/service.Service.RecorderAt]. If RecorderAt is nil, the console
	// explains incidents from the recordings in Directory alone.
	RecorderAt func(address string) (api.FlightRecorderClient, error)
	// Collectors are additional metrics to serve at /metrics, such as the application's own or those of a backup
	// schedule. The metrics of the server, the Go runtime and the process are always served.
	Collectors []prometheus.Collector
	// Logger receives the admin port's own log messages. By default, its warnings go to [slog.Default].
	Logger *slog.Logger
}

// An Admin serves the admin port of one server. Create it with [New], and stop it with [Admin.Close]. An Admin is safe
// for concurrent use.
type Admin struct {
	config   Config
	listener net.Listener
	http     *http.Server
	quietest slog.Level // It is the configured log level.
	observer *clusterObserver
	cancel   context.CancelFunc // It stops the observer.
	tasks    sync.WaitGroup

	recent    recentIncidents
	replaying sync.Mutex // It is held while the flight recorder is replayed.
}

const defaultClockErrorPPM = 500

func (c *Config) setDefaults() {
	c.shieldStatusAt()
	c.Directory = cmp.Or(c.Directory, hosting.ServerOf(c.Server).Directory())
	c.Logger = logging.WithHints(c.Logger)
	c.MaxClockErrorPPM = cmp.Or(c.MaxClockErrorPPM, defaultClockErrorPPM)
}

// New opens the admin port, and serves it in the background until [Admin.Close] is called. It returns an error if it
// can't listen, if [Config.Hosts] has an invalid name, or if one of [Config.Collectors] can't be registered, for
// example because it duplicates a metric.
func New(config *Config) (*Admin, error) {
	a := &Admin{config: *config, listener: config.Listener}
	a.config.setDefaults()
	a.observer = &clusterObserver{config: &a.config}
	if a.config.Level != nil {
		a.quietest = a.config.Level.Level()
	}
	registry, err := a.registry()
	if invalid := plainhttp.ValidateHosts(a.config.Hosts); invalid != nil {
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
	a.http = plainhttp.NewServer(a.keepOutWebSites(a.routes(registry)))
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

// Address returns the host and port on which the Admin listens.
func (a *Admin) Address() string { return a.listener.Addr().String() }

// Close closes the admin port, and waits for the requests in progress. If ctx is done first, Close closes their
// connections and returns an error that wraps the context's error. The server keeps running.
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
/log/level               GET it, or PUT debug, or the configured level to return
/debug/flight-recorder   the core's recorded inputs, for 'driftless explain'
/debug/pprof/            profiles
`

// Collector returns the server's metrics as a Prometheus collector, for an application that has its own registry and
// needs no admin port. The metrics are listed in docs/reference/metrics.md. Those of the Go runtime and the process are
// not included.
//
// Collector opens no port and needs no closing. It ignores the fields Address, Listener, Hosts, Level, RecorderAt and
// Collectors of the Config.
func Collector(config *Config) prometheus.Collector {
	own := *config
	own.setDefaults()
	return &collector{config: &own, observer: new(clusterObserver)}
}

func (a *Admin) registry() (*prometheus.Registry, error) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(&collector{config: &a.config, observer: a.observer}, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	for _, c := range a.config.Collectors {
		if err := registry.Register(shieldedCollector{c}); err != nil {
			return nil, fmt.Errorf("admin: one of Config.Collectors can't be registered: %w", err)
		}
	}
	return registry, nil
}

func (a *Admin) routes(registry *prometheus.Registry) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{EnableOpenMetrics: true}))
	mux.HandleFunc("GET /livez", a.alive)
	mux.HandleFunc("GET /startupz", a.alive) // A server that responds has read its log.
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

// listPathsIfUnknown responds to a request for an unknown path with the list of paths. A catch-all route for "/" can't
// do that, because it would also catch the requests with a wrong method, which should get status 405.
func listPathsIfUnknown(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, pattern := mux.Handler(&http.Request{Method: http.MethodGet, Host: r.Host, URL: r.URL}); pattern == "" {
			respond(w, http.StatusNotFound, "There is no such path. These exist:\n\n"+index)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// keepOutWebSites refuses requests whose Host header names another site, and keeps browsers from loading responses as scripts.
func (a *Admin) keepOutWebSites(next http.Handler) http.Handler {
	allowed := slices.Concat(a.config.Hosts, []string{a.config.Address}, hosting.ServerOf(a.config.Server).OwnAddresses())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		if err := plainhttp.CheckHost(allowed, r); err != nil && r.TLS == nil {
			respond(w, http.StatusForbidden, err.Error()+"\n")
			return
		}
		next.ServeHTTP(w, r)
	})
}

func respond(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text)) // The write fails only if the client is gone.
}
