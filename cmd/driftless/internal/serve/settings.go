package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"time"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/cmd/driftless/certificate"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/hostcheck"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/storage/wal"
)

// Settings configure a server. Each is a flag, an environment variable and a field of the settings file, under one
// name.
type Settings struct {
	Directory    string `group:"Data" placeholder:"DIR" help:"Data directory for the log and its snapshots. Created if missing; used by one server at a time."`
	SegmentBytes uint32 `group:"Data" default:"67108864" placeholder:"BYTES" help:"Size of a log segment (${default}): 4 MiB to 1 GiB, a multiple of 64 KiB."`

	Address       string            `group:"Addresses" default:"127.0.0.1:7400" placeholder:"HOST:PORT" help:"Address to listen on for clients (${default})."`
	Advertise     string            `group:"Addresses" placeholder:"HOST:PORT" help:"Address that clients use to reach this server, if it differs from --address."`
	PeerAddress   string            `group:"Addresses" default:"127.0.0.1:7300" placeholder:"HOST:PORT" help:"Address to listen on for the cluster's other servers (${default})."`
	PeerAdvertise string            `group:"Addresses" placeholder:"HOST:PORT" help:"Address that they use to reach this server, if it differs from --peer-address."`
	Peers         map[uint32]string `group:"Addresses" mapsep:"," placeholder:"ID=HOST:PORT,…" help:"Peer addresses of other servers until they connect. Needed only when all servers have moved."`
	Origins       []string          `group:"Addresses" placeholder:"URL,URL" help:"Web origins whose pages may use the HTTP routes (CORS), such as https://example.com, or * for all. None unless set."`
	Hosts         []string          `group:"Addresses" placeholder:"NAME,NAME" help:"Further host names that HTTP requests to plaintext loopback ports may have, as from a reverse proxy; * for all."`

	CA              string `group:"Certificates" name:"ca" placeholder:"FILE" help:"CA certificate (PEM) that client certificates are checked against. Reloaded when the file changes, like all certificates."`
	Certificate     string `group:"Certificates" placeholder:"FILE" help:"Certificate that this server presents to clients. It also presents it when it forwards requests."`
	Key             string `group:"Certificates" placeholder:"FILE" help:"Its private key, if in a separate file."`
	PeerCA          string `group:"Certificates" name:"peer-ca" placeholder:"FILE" help:"CA certificate that the other servers' certificates are checked against. Use another authority than --ca, or set --peer-name."`
	PeerCertificate string `group:"Certificates" placeholder:"FILE" help:"Certificate that this server presents to the other servers."`
	PeerKey         string `group:"Certificates" placeholder:"FILE" help:"Its private key, if in a separate file."`
	PeerName        string `group:"Certificates" placeholder:"NAME" help:"DNS name that each --peer-certificate must contain, and no client certificate may."`
	Plaintext       bool   `group:"Certificates" help:"Serve without certificates on an address that other machines can reach: they can then read and write everything."`

	Operators []string `group:"Certificates" placeholder:"NAME,NAME" help:"Common names or DNS names of the certificates that may change members, leader or release, and take snapshots, backups and restores; include the servers' own. Every client may if unset."`
	Access    string   `group:"Certificates" placeholder:"FILE" help:"Rules that say which certificate may read or write which keys. Reloaded when the file changes. Every client may use all keys if unset."`

	ElectionTimeout time.Duration `group:"Time" default:"500ms" placeholder:"TIME" help:"Shortest time without a leader before a server starts an election (${default}). Use the same on all servers."`
	Heartbeat       time.Duration `group:"Time" placeholder:"TIME" help:"Interval of the leader's heartbeats: at most a third of --election-timeout (a fifth of it). Use the same on all servers."`
	LeaseReads      bool          `group:"Time" help:"On Linux, let the leader answer lease reads without asking the other servers. All must have the same --election-timeout and --heartbeat. Relies on clocks: see 'driftless check clock'."`
	TrustVMClock    bool          `group:"Time" name:"trust-vm-clock" help:"Use --lease-reads in a virtual machine, too: safe only if its clock never stops while it is paused or migrated."`
	ClockError      uint32        `group:"Time" default:"500" placeholder:"PPM" help:"Largest clock drift to allow for, in parts per million (${default}). What a time service can slew is added."`

	Join     string `group:"Membership" placeholder:"HOST:PORT" help:"Client address of a member of the cluster to join, as --id, if the data directory is empty."`
	ID       uint32 `group:"Membership" name:"id" placeholder:"ID" help:"Member ID to join as: above 0, and no member's unless --replace is set."`
	Replace  bool   `group:"Membership" help:"Replace the member that has this ID. That is one that is lost for good, or this server before it lost its disk."`
	JoinOnce bool   `group:"Membership" help:"Ignore --join and --replace once they have succeeded, even after a lost disk. So they may stay in a settings file."`
	Learner  bool   `group:"Membership" help:"Join as a learner, without a vote."`
	Wait     bool   `group:"Membership" help:"Keep trying to join, also when restarted after a removal. For programs that start servers: it waits while there is no cluster at --join or the ID is in use."`

	QuotaBytes     int64   `group:"Limits" placeholder:"BYTES" help:"Size of the store, as in a backup, beyond which writes that add data are refused (about 40% of the memory), such as 2GiB. A negative number sets no limit."`
	SnapshotRate   int     `group:"Limits" default:"67108864" placeholder:"BYTES" help:"Maximum rate at which a snapshot is sent to another server, in bytes per second (${default})."`
	JournalBytes   int64   `group:"Limits" default:"67108864" placeholder:"BYTES" help:"Approximate maximum size of the recording in the data directory, for 'driftless explain' (${default}). A negative number turns recording off."`
	Events         int     `group:"Limits" default:"10000" placeholder:"N" help:"Number of recent changes kept for watches that resume, within 64 MiB (${default})."`
	AdminAddress   string  `group:"Observability" placeholder:"HOST:PORT" help:"Address for the console, metrics, health checks and diagnostics. It has no authentication. Off unless set."`
	TraceCollector string  `group:"Observability" placeholder:"URL" help:"Collector that traces are sent to, by OTLP over gRPC, such as http://127.0.0.1:4317. Off unless set."`
	TraceRate      float64 `group:"Observability" default:"1" placeholder:"N" help:"Maximum number of requests per second to trace of those without a trace context (${default})."`

	backupSettings `embed:""`

	LogFormat string     `group:"Logs" default:"text" enum:"text,json" placeholder:"FORMAT" help:"Format of the log on standard error: text or json (${default})."`
	LogLevel  slog.Level `group:"Logs" default:"INFO" placeholder:"LEVEL" help:"Lowest level that is logged: debug, info, warn or error (${default})."`

	certificates certificates.Set  // set by configuration
	rules        *rulesReview      // set by configuration; nil: there are no rules
	warnings     []string          // about the settings file
	fromFile     map[string]string // the fields of that file that nothing overrides
	namesAccess  bool              // a flag, a variable or that file has the setting access, if only without a value
}

// validate returns an error for invalid settings, with a remedy.
func (s *Settings) validate() error {
	switch {
	case s.Directory == "":
		return errors.New("directory is missing: set the data directory, as in --directory data")
	case s.Join != "" && s.ID == 0:
		return errors.New("join requires id, a member ID that is not in use: 'driftless cluster status' lists the members")
	case s.Join == "" && s.JoinOnce:
		return errors.New("join-once requires join")
	case s.Join == "" && (s.ID != 0 || s.Replace || s.Learner || s.Wait):
		return errors.New("id, replace, learner and wait require join")
	case (s.Certificate == "") != (s.CA == ""):
		return errors.New("ca and certificate must be set together")
	case len(s.Operators) > 0 && s.CA == "":
		return errors.New("operators requires ca and certificate")
	case s.Access != "" && len(s.Operators) == 0:
		return errors.New("access requires operators, with the servers' own name, as in operators: [driftless-server, admin]")
	case (s.PeerCertificate == "") != (s.PeerCA == ""):
		return errors.New("peer-ca and peer-certificate must be set together")
	case s.CA != "" && s.CA == s.PeerCA && s.PeerName == "":
		return errors.New(sharedAuthority)
	case 3*s.Heartbeat > s.ElectionTimeout || s.ElectionTimeout <= 0 || s.Heartbeat < 0:
		return fmt.Errorf("election-timeout (%v) must be at least three times heartbeat (%v)", s.ElectionTimeout, s.Heartbeat)
	case s.SegmentBytes < 4<<20 || s.SegmentBytes > 1<<30 || s.SegmentBytes%(64<<10) != 0:
		return fmt.Errorf("segment-bytes is %d, and must be a multiple of 65,536 from 4,194,304 to 1,073,741,824", s.SegmentBytes)
	}
	return errors.Join(
		s.checkRanges(), s.checkAddresses(), s.checkBackups(s.Directory),
		s.checkListener("address", s.Address, "advertise", s.Advertise, s.Certificate != ""),
		s.checkListener("peer-address", s.PeerAddress, "peer-advertise", s.PeerAdvertise, s.PeerCertificate != ""),
	)
}

// checkRanges checks the ranges of numbers. For optional ones, 0 means the default.
func (s *Settings) checkRanges() error {
	switch {
	case s.ElectionTimeout > time.Hour:
		return fmt.Errorf("election-timeout is %v, and must be at most an hour", s.ElectionTimeout)
	case s.ClockError >= 1_000_000:
		return fmt.Errorf("clock-error is %d, and must be less than 1,000,000 parts per million", s.ClockError)
	case s.SnapshotRate != 0 && s.SnapshotRate < 256<<10:
		return fmt.Errorf("snapshot-rate is %d, and must be at least 262,144 bytes a second", s.SnapshotRate)
	case s.Events < 0:
		return fmt.Errorf("events is %d, and must not be negative", s.Events)
	case !(s.TraceRate >= 0):
		return fmt.Errorf("trace-rate is %v, and must be 0 or more requests a second", s.TraceRate)
	}
	return nil
}

// checkAddresses checks the syntax of addresses.
func (s *Settings) checkAddresses() error {
	given := map[string]string{"advertise": s.Advertise, "peer-advertise": s.PeerAdvertise, "join": s.Join, "admin-address": s.AdminAddress}
	for id, address := range s.Peers {
		given[fmt.Sprintf("peers: %d", id)] = address
	}
	for field, address := range given {
		if address != "" && !operator.IsAddress(address) {
			return fmt.Errorf("%s is %q, and must be a host and a port, as in 10.0.0.1:7400", field, address)
		}
	}
	if err := hostcheck.ValidateOrigins(s.Origins); err != nil {
		return fmt.Errorf("origins: %w", err)
	}
	if err := hostcheck.Validate(s.Hosts); err != nil {
		return fmt.Errorf("hosts: %w", err)
	}
	if at, err := url.Parse(s.TraceCollector); s.TraceCollector != "" && (err != nil || at.Host == "") {
		return fmt.Errorf("trace-collector is %q, and must be a URL, as in http://127.0.0.1:4317", s.TraceCollector)
	}
	return nil
}

// checkListener checks an address to listen on.
func (s *Settings) checkListener(field, address, advertiseField, advertised string, secure bool) error {
	if !operator.IsAddress(address) {
		return fmt.Errorf("%s is %q, and must be a host and a port, as in 10.0.0.1:7400", field, address)
	}
	host, _, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	switch {
	case (host == "" || ip != nil && ip.IsUnspecified()) && advertised == "":
		return fmt.Errorf("%s %q listens on all interfaces: set %s to the address that others use", field, address, advertiseField)
	case !secure && !s.Plaintext && !isLoopback(host):
		return fmt.Errorf("%s %q can be reached from other machines, and no certificate is set: see --help, or set plaintext to serve without one", field, address)
	}
	return nil
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// logger returns the configured logger, and the variable that changes its level.
func (s *Settings) logger(out io.Writer) (*slog.Logger, *slog.LevelVar) {
	level := new(slog.LevelVar)
	level.Set(s.LogLevel)
	options := &slog.HandlerOptions{Level: level}
	if s.LogFormat == "json" {
		return slog.New(admin.WithTraces(slog.NewJSONHandler(out, options))), level
	}
	return slog.New(admin.WithTraces(slog.NewTextHandler(out, options))), level
}

// configuration converts the settings, and loads the certificates.
func (s *Settings) configuration(logger *slog.Logger) (*service.Config, error) {
	c := &service.Config{
		Address: s.Address, Events: s.Events, Operators: s.Operators, Origins: s.Origins, Hosts: s.Hosts,
		QuotaBytes: s.QuotaBytes, Access: s.Access,
		Server: server.Config{
			Directory: s.Directory, Address: s.PeerAddress, Advertise: s.PeerAdvertise, ClientAddress: s.Advertise, Peers: map[raft.ID]string{},
			ElectionTimeout: s.ElectionTimeout, Heartbeat: s.Heartbeat, LeaseReads: s.LeaseReads, MaxClockErrorPPM: s.ClockError,
			TrustVMClock: s.TrustVMClock,
			SnapshotRate: s.SnapshotRate, JournalBytes: s.JournalBytes, Version: cli.Version(), Storage: wal.Options{SegmentBytes: s.SegmentBytes}, Logger: logger,
		},
	}
	for id, address := range s.Peers {
		c.Server.Peers[raft.ID(id)] = address
	}
	if s.Certificate != "" {
		files := certificate.Files{Authority: s.CA, Certificate: s.Certificate, Key: s.Key}
		loaded, err := certificates.Open(files, certificates.ForClients)
		if err != nil {
			return nil, err
		}
		c.TLS, c.ForwardTLS = loaded.Reloader.ServerConfig(), loaded.Reloader.ClientConfig
		s.certificates = append(s.certificates, loaded)
	}
	if s.PeerCertificate != "" {
		files := certificate.Files{Authority: s.PeerCA, Certificate: s.PeerCertificate, Key: s.PeerKey, Name: s.PeerName}
		loaded, err := certificates.Open(files, certificates.ForPeers)
		if err != nil {
			return nil, err
		}
		c.Server.TLS = loaded.Reloader.PeerConfig()
		s.certificates = append(s.certificates, loaded)
	}
	return c, s.checkProtection()
}

// clientAddress returns the address at which clients reach the server.
func (s *Settings) clientAddress() string { return cmp.Or(s.Advertise, s.Address) }
