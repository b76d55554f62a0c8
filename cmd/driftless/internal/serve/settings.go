package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/plainhttp"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/storage/wal"
)

// Settings configure a server. Each is a flag, an environment variable and a field of the settings file, under one
// name.
type Settings struct {
	Directory    string `group:"Data" placeholder:"DIR" help:"Data directory for the Raft log and snapshots. It is created if missing, and servers can't share it."`
	SegmentBytes uint32 `group:"Data" default:"67108864" placeholder:"BYTES" help:"Size of a log segment (default: ${default}): 4 MiB to 1 GiB, a multiple of 64 KiB."`

	Address       string            `group:"Addresses" default:"127.0.0.1:7400" placeholder:"HOST:PORT" help:"Address to listen on for clients (default: ${default})."`
	Advertise     string            `group:"Addresses" placeholder:"HOST:PORT" help:"Address that clients use to reach this server, if it differs from --address."`
	PeerAddress   string            `group:"Addresses" default:"127.0.0.1:7300" placeholder:"HOST:PORT" help:"Address to listen on for peers, the cluster's other servers (default: ${default})."`
	PeerAdvertise string            `group:"Addresses" placeholder:"HOST:PORT" help:"Address that peers use to reach this server, if it differs from --peer-address."`
	Peers         map[uint32]string `group:"Addresses" mapsep:"," placeholder:"ID=HOST:PORT,…" help:"Peer addresses to use for the other servers until they connect. Needed only when every server's address has changed."`
	Origins       []string          `group:"Addresses" placeholder:"URL,URL" help:"Web origins allowed to call the HTTP API (CORS), such as https://example.com, or * for all (default: none)."`
	Hosts         []string          `group:"Addresses" placeholder:"NAME,NAME" help:"Additional Host headers to accept on plaintext ports, for example from a reverse proxy, or * for all."`

	CA              string `group:"Certificates" name:"ca" placeholder:"FILE" help:"CA certificate (PEM) for verifying clients with mutual TLS. Like all certificates, it is reloaded when the file changes."`
	Certificate     string `group:"Certificates" placeholder:"FILE" help:"Certificate that this server presents to clients, and to other servers when it forwards requests."`
	Key             string `group:"Certificates" placeholder:"FILE" help:"Private key for --certificate, if it is in a separate file."`
	PeerCA          string `group:"Certificates" name:"peer-ca" placeholder:"FILE" help:"CA certificate for verifying peers. Use a CA that is unrelated to --ca, or set --peer-name."`
	PeerCertificate string `group:"Certificates" placeholder:"FILE" help:"Certificate that this server presents to its peers."`
	PeerKey         string `group:"Certificates" placeholder:"FILE" help:"Private key for --peer-certificate, if it is in a separate file."`
	PeerName        string `group:"Certificates" placeholder:"NAME" help:"DNS name that every --peer-certificate must contain. Client certificates must not contain it."`
	Plaintext       bool   `group:"Certificates" help:"Allow serving without TLS on an address that other machines can reach. Anyone who connects can read and write all data."`

	Operators []string `group:"Certificates" placeholder:"NAME,NAME" help:"Common names or DNS names of the certificates allowed to change membership, transfer leadership, finalize upgrades, take snapshots, back up and restore (default: all clients). Include the servers' names."`
	Access    string   `group:"Certificates" placeholder:"FILE" help:"File of access rules (ACLs) that specify which keys each certificate may read or write. It is reloaded when it changes. If unset or none, every client can use all keys. A server that has had rules needs none to start without them."`

	ElectionTimeout time.Duration `group:"Time" default:"500ms" placeholder:"TIME" help:"Minimum time without a leader before a server starts an election (default: ${default}). Use the same value on all servers."`
	Heartbeat       time.Duration `group:"Time" placeholder:"TIME" help:"Interval between heartbeats, at most a third of --election-timeout (default: a fifth). Use the same value on all servers."`
	LeaseReads      bool          `group:"Time" help:"Let the leader serve lease reads without contacting a quorum (Linux only). All servers need the same --election-timeout and --heartbeat. Safety depends on clocks: see 'driftless check clock'."`
	TrustVMClock    bool          `group:"Time" name:"trust-vm-clock" help:"Allow --lease-reads in a virtual machine. This is safe only if the VM's clock keeps counting during pauses and migrations."`
	ClockError      uint32        `group:"Time" default:"500" placeholder:"PPM" help:"Maximum clock drift that read leases tolerate, in parts per million (default: ${default}). A margin for NTP slewing is added."`

	Join     string `group:"Membership" placeholder:"HOST:PORT" help:"Client address of an existing member. If the data directory is empty, the server joins that cluster as --id."`
	ID       uint32 `group:"Membership" name:"id" placeholder:"ID" help:"Member ID to join as. It must be above 0, and unused unless --replace is set."`
	Replace  bool   `group:"Membership" help:"Replace the member with this --id: either a permanently lost server, or this server after it lost its disk."`
	JoinOnce bool   `group:"Membership" help:"Ignore --join and --replace after the first successful join, even if the disk is lost, so that you can leave them in the configuration file."`
	Learner  bool   `group:"Membership" help:"Join as a learner (a non-voting member)."`
	Wait     bool   `group:"Membership" help:"For orchestrators: keep trying to join while there is no cluster at --join or the ID is in use, even when restarted after a removal."`

	QuotaBytes     int64   `group:"Limits" placeholder:"BYTES" help:"Size limit of the key-value store, measured as in a backup, such as 2GiB (default: about 40% of memory). Writes that would exceed it are rejected. A negative number means no limit."`
	SnapshotRate   int     `group:"Limits" default:"67108864" placeholder:"BYTES" help:"Maximum rate at which a snapshot is sent to another server, in bytes per second (default: ${default})."`
	JournalBytes   int64   `group:"Limits" default:"67108864" placeholder:"BYTES" help:"Approximate maximum size of the flight recorder's files, which 'driftless explain' reads (default: ${default}). A negative number turns recording off."`
	Events         int     `group:"Limits" default:"10000" placeholder:"N" help:"Number of recent changes to keep so that watches can resume (default: ${default}). They use at most 64 MiB."`
	AdminAddress   string  `group:"Observability" placeholder:"HOST:PORT" help:"Address for the console, metrics, health checks and diagnostics (default: off). This port has no authentication."`
	TraceCollector string  `group:"Observability" placeholder:"URL" help:"OpenTelemetry collector to send traces to with OTLP over gRPC, such as http://127.0.0.1:4317 (default: off)."`
	TraceRate      float64 `group:"Observability" default:"1" placeholder:"N" help:"Maximum number of traces per second for requests that arrive without a trace context (default: ${default})."`

	backupSettings `embed:""`

	LogFormat string     `group:"Logs" default:"text" enum:"text,json" placeholder:"FORMAT" help:"Format of the log on standard error: text or json (default: ${default})."`
	LogLevel  slog.Level `group:"Logs" default:"INFO" placeholder:"LEVEL" help:"Minimum log level: debug, info, warn or error (default: ${default})."`

	certificates certificates.Set    // loaded by the method configuration
	ports        *certificates.Ports // nil unless both ports have a certificate
	rules        *rulesReview        // loaded by the method configuration; nil without access rules
	fromFile     map[string]string   // the file's fields that no flag or variable overrides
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
	case slices.ContainsFunc(s.Operators, isBlank):
		return errors.New("operators has an empty name: complete the list")
	case s.Access == noRules && cli.Exists(noRules):
		return errors.New("access is none, which turns the access rules off, but a file has that name: rename the file")
	case s.rulesFile() != "" && len(s.Operators) == 0:
		return errors.New("access requires operators, with the servers' own name, as in operators: [driftless-server, admin]")
	case (s.PeerCertificate == "") != (s.PeerCA == ""):
		return errors.New("peer-ca and peer-certificate must be set together")
	case s.rulesFile() != "" && s.PeerCertificate == "":
		return errors.New("access requires peer-ca and peer-certificate, because any process that reaches peer-address " +
			"could otherwise act as a member: 'driftless certificates' issues them")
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
	if err := plainhttp.ValidateOrigins(s.Origins); err != nil {
		return fmt.Errorf("origins: %w", err)
	}
	if err := plainhttp.ValidateHosts(s.Hosts); err != nil {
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
	case !secure && !s.Plaintext && environment.Environment{}.Exposed(address, nil) != "":
		return fmt.Errorf("%s %q can be reached from other machines, and no certificate is set: see --help, or set plaintext to serve without one", field, address)
	}
	return nil
}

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

// configuration converts the settings into a service's configuration, and loads the certificates.
func (s *Settings) configuration(logger *slog.Logger) (*service.Config, error) {
	c := &service.Config{
		Address: s.Address, Events: s.Events, Operators: s.Operators, Origins: s.Origins, Hosts: s.Hosts,
		QuotaBytes: s.QuotaBytes, Access: s.rulesFile(),
		Server: server.Config{
			Directory: s.Directory, Address: s.PeerAddress, Advertise: s.PeerAdvertise, ClientAddress: s.Advertise, Peers: map[raft.ID]string{},
			ElectionTimeout: s.ElectionTimeout, Heartbeat: s.Heartbeat, LeaseReads: s.LeaseReads, MaxClockErrorPPM: s.ClockError,
			TrustVMClock: s.TrustVMClock, Plaintext: s.Plaintext,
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
	if s.Certificate != "" && s.PeerCertificate != "" {
		s.ports = &certificates.Ports{Clients: s.certificates[0], Peers: s.certificates[1]}
		s.ports.Separate(s.Operators, c.TLS, c.Server.TLS)
	}
	return c, s.checkProtection()
}

// clientAddress returns the address at which clients reach the server.
func (s *Settings) clientAddress() string { return cmp.Or(s.Advertise, s.Address) }
