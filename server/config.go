package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/wire"
)

// A Config holds the settings of a server. All but Directory are optional.
type Config struct {
	// Directory holds the log and the snapshots. It is created if necessary, and belongs to one
	// server at a time. The log does not name its machine: that of another program may misread the commands,
	// and drop them with its first snapshot.
	Directory string

	// Address is the host and port to listen on for peers. By default any free port of the
	// loopback interface.
	Address string
	// Listener, if given, is used instead of Address. It belongs to the server.
	Listener net.Listener
	// Advertise is the address that peers use to reach this server, if it is not Address. It is required
	// if Address listens on all interfaces, as :7300 does.
	Advertise string
	// ClientAddress is this server's address for clients. All members are told it. This package does not
	// use it.
	ClientAddress string
	// Peers are addresses of members from which this server has not heard yet. Initial members need them
	// unless [Server.Locate] is called, and so do servers that have all moved.
	Peers map[raft.ID]string
	// TLS secures the links between members, in both directions. It must require and verify
	// certificates of both sides. Nil: links are neither encrypted nor authenticated.
	TLS *tls.Config
	// Dial connects to another member, in place of TCP. With Listener, it lets a program share a port or use a tunnel.
	// A service also dials members' client addresses with it. TLS is added on top. For a quick failover, its error for a
	// closed port must wrap [syscall.ECONNREFUSED].
	Dial func(ctx context.Context, address string) (net.Conn, error)

	// ElectionTimeout is the shortest time without a leader after which a server campaigns, by default
	// 500 ms. It is at least three times Heartbeat, which is a fifth of it by default. Both should be the
	// same on all servers: a leader refuses [raft.Lease] reads if voters have a shorter timeout.
	ElectionTimeout time.Duration
	Heartbeat       time.Duration
	// CommandBytes is the longest allowed command, by default 1 MiB, at most 8 MiB. The leader's counts.
	// Servers before 0.9.0 need the same on all.
	CommandBytes int
	// StableResponses: all versions of the program give the same response to a command. Then a server whose
	// responses differ from those of a majority stops with [ErrDiverged]. Otherwise the difference is only
	// reported, since it may be due to an upgrade. A server that has applied other commands than a majority
	// always stops.
	StableResponses bool
	// LeaseReads allows [raft.Lease] reads, which the leader answers without asking other servers. They are
	// linearizable only if clocks drift by at most MaxClockErrorPPM parts per million, by default 500. The server
	// adds what a time service can slew.
	LeaseReads       bool
	MaxClockErrorPPM uint32
	// TrustVMClock says that this machine's clock never stops while it is paused or migrated. Without it, a machine
	// that may be virtual serves [raft.Lease] reads as linearizable ones.
	TrustVMClock bool
	// SnapshotRate is the highest rate at which a snapshot is sent to a peer, in bytes a second. By default
	// 64 MiB.
	SnapshotRate int
	// SnapshotEvery is the number of entries after which a snapshot is taken and the log is cut. By default that
	// happens only when the log is half full.
	SnapshotEvery uint32
	// Storage are options of the log, the same on all servers.
	Storage wal.Options

	// JournalBytes is how much the flight recorder keeps in Directory, by default 64 MiB. It records all
	// inputs of the core, and summaries, for `driftless explain`. Negative: it is off.
	JournalBytes int64
	// Version is the program's version. Peers are told it, and journals name it.
	Version string
	// Logger receives log messages. By default they are discarded. If it blocks, they are queued, and then dropped.
	Logger *slog.Logger
	// Tracer receives sampled commands, elections and snapshots. It is optional.
	Tracer Tracer

	environmentSlot //nolint:unused // package environment reaches it through its promoted method
	host            host
	problems        *problems.List // of the server that has copied this
}

const (
	defaultElectionTimeout = 500 * time.Millisecond
	defaultCommandBytes    = 1 << 20
	maxCommandBytes        = protocol.CommandLimitMax
	defaultClockErrorPPM   = 500
	defaultSnapshotRate    = 64 << 20
	defaultJournalBytes    = 64 << 20
	chunkBytes             = 256 << 10
	chunksInFlight         = 16 // they fill 100 Mbit/s at a round trip of 300 ms
	reservedEntries        = 64 // entries that only no-ops and removals of members may use
)

// A ConfigError names a field of [Config] with an invalid value.
type ConfigError struct {
	Field string
	Value any
	Want  string
}

// Error names the field, its value and what is allowed.
func (e *ConfigError) Error() string {
	return fmt.Sprintf("server: %s is %v, and must be %s", e.Field, e.Value, e.Want)
}

// setDefaultsAndCheck fills in the defaults, and checks the values.
func (c *Config) setDefaultsAndCheck() error {
	if c.Address == "" {
		c.Address = "127.0.0.1:0"
	}
	if c.ElectionTimeout == 0 {
		c.ElectionTimeout = defaultElectionTimeout
	}
	if c.Heartbeat == 0 {
		c.Heartbeat = c.ElectionTimeout / 5
	}
	if c.CommandBytes == 0 {
		c.CommandBytes = defaultCommandBytes
	}
	if c.MaxClockErrorPPM == 0 {
		c.MaxClockErrorPPM = defaultClockErrorPPM
	}
	if c.SnapshotRate == 0 {
		c.SnapshotRate = defaultSnapshotRate
	}
	if c.JournalBytes == 0 {
		c.JournalBytes = defaultJournalBytes
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Dial != nil {
		c.host.dial = c.Dial
	}
	c.host.setDefaults(environment.Of(c), c.LeaseReads)
	switch {
	case c.Directory == "":
		return &ConfigError{"Directory", `""`, "the path of a directory"}
	case c.Heartbeat <= 0 || c.ElectionTimeout < 3*c.Heartbeat || c.ElectionTimeout > time.Hour:
		return &ConfigError{"ElectionTimeout", c.ElectionTimeout, fmt.Sprintf("at least three times Heartbeat, %v, and at most an hour", c.Heartbeat)}
	case c.CommandBytes < 1 || c.CommandBytes > maxCommandBytes+c.host.headerBytes:
		return &ConfigError{"CommandBytes", c.CommandBytes, "from 1 to 8,388,608"}
	case c.TLS != nil && !requiresClientCertificate(c.TLS):
		return &ConfigError{"TLS.ClientAuth", c.TLS.ClientAuth, "RequireAndVerifyClientCert, since otherwise any client could claim to be a member"}
	case c.SnapshotRate < chunkBytes:
		return &ConfigError{"SnapshotRate", c.SnapshotRate, "at least 262,144 bytes a second"}
	}
	return nil
}

// requiresClientCertificate reports whether clients must authenticate, as far as that can be seen.
func requiresClientCertificate(c *tls.Config) bool {
	own := c.ClientAuth == tls.RequireAnyClientCert && (c.VerifyConnection != nil || c.VerifyPeerCertificate != nil)
	return own || c.ClientAuth == tls.RequireAndVerifyClientCert || c.GetConfigForClient != nil
}

// messageBytes returns how much data one message may have.
func (c *Config) messageBytes() int { return max(c.CommandBytes+applier.CommandHeaderBytes, 1<<20) }

// settings returns those of the core.
func (c *Config) settings() raft.Settings {
	message := uint32(c.messageBytes())
	return raft.Settings{
		ElectionTimeout:     raft.Duration(c.ElectionTimeout),
		Heartbeat:           raft.Duration(c.Heartbeat),
		MaxMessageBytes:     message,
		MaxInflightBytes:    4 * message,
		MaxUncommittedBytes: 16 * message,
		ChunkBytes:          chunkBytes,
		Reserve:             reservedEntries,
		LeaseReads:          c.LeaseReads,
		MaxClockErrorPPM:    c.clockErrorPPM(),
		ChunksInFlight:      chunksInFlight,
		StallTimeout:        raft.Duration(c.stallTimeout()),
	}
}

// stallTimeout is how long a member may take to store an entry until it counts as stalled rather than slow.
func (c *Config) stallTimeout() time.Duration { return 20 * c.ElectionTimeout }

// frameBytes returns the length of the longest frame: that of the longest message, and what package wire adds to it.
func (c *Config) frameBytes() uint32 {
	frame := c.settings().MaxMessageBytes
	for message := uint32(0); message < c.settings().MaxMessageBytes; frame += 4096 {
		message, _ = wire.Fit(frame)
	}
	return frame
}

// forPeers returns the settings of the connections with peers.
func (c *Config) forPeers() *peers.Config {
	longest := Config{CommandBytes: maxCommandBytes + c.host.headerBytes} // The leader's limit may be higher.
	return &peers.Config{
		ElectionTimeout: c.ElectionTimeout, Heartbeat: c.Heartbeat, SnapshotRate: c.SnapshotRate,
		MaxFrameBytes:  longest.frameBytes(),
		MaxQueuedBytes: int(c.settings().MaxInflightBytes) + 4*chunkBytes + int(c.frameBytes()),
		TLS:            c.TLS, Dial: c.host.dial, Logger: c.Logger, Problems: c.problems,
	}
}
