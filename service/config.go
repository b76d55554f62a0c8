package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"go.opentelemetry.io/otel/trace"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hostcheck"
	"github.com/driftless-raft/driftless/internal/logqueue"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Config describes a service. Only Server.Directory is required.
type Config struct {
	// Server is the configuration of the cluster member that the service runs. The service sets its
	// CommandBytes, and its ClientAddress if that is empty: to the address that it listens on, or to the host name in
	// Address if the certificate in TLS is valid for that name and not for the IP address.
	Server server.Config

	// Machine is a custom state machine, in its first state, which the service runs instead of the
	// key-value store. It belongs to the service. Nil: the store.
	Machine statemachine.Machine
	// Query answers clients' questions in place of the Machine's method, so that a long one delays no command. It is
	// called once the machine has applied and committed all that the answer must show. It runs beside the machine's
	// methods, also Restore, and beside other calls of itself. Its context ends when the caller gives up or the server
	// ends, and Close waits for it. It is optional.
	Query func(ctx context.Context, question []byte) []byte
	// CommandBytes limits the commands and questions for a Machine, by default to 1 MiB. It is at most 8 MiB.
	CommandBytes int
	// ResponseBytes limits its responses and answers, by default to 8 KiB and to 1 MiB. It is at most 64 MiB. Sessions
	// keep only 8 KiB: if a longer response is lost, the client learns only that its command was applied.
	ResponseBytes int
	// Members are the client addresses of all servers of the cluster, this one's included, in any order. With
	// them a server needs no operator. It creates the cluster once all members answer and none has data. If
	// the cluster exists and the server's directory is empty, it joins, in its old place if it had one. So does
	// a removed server that is started again. A new cluster refuses writes until three members, or all, have joined.
	// Unless Server says otherwise, the server listens for peers on the port that is 100 below its port for
	// clients. Empty: an operator creates and changes the cluster.
	Members []string
	// Restore is the file of a backup with which Members create their cluster. It is not read if the cluster exists. The
	// member whose address sorts first needs it, and the others get the state from that one.
	Restore string

	// Address is the host and port to listen on for clients. By default any free port of the
	// loopback interface.
	Address string
	// Listener replaces the one at Address. The service closes it.
	Listener net.Listener
	// TLS secures the connections of clients. Nil: plaintext.
	TLS *tls.Config
	// ForwardTLS returns the TLS settings for connections to other members' services. It is called
	// for each connection, so that certificates can be renewed. Nil: TLS is used for these as well. Then
	// TLS needs RootCAs and, if clients must have a certificate, one that is valid for both sides.
	ForwardTLS func() *tls.Config
	// Operators are common names or DNS names of certificates. Only clients with one of them may
	// change members, transfer leadership, or back up and restore the store. The names of the servers'
	// own certificates must be among them. Empty: every client may do all that.
	Operators []string
	// Access is a file of rules, as in docs/operate/access.md. They say what each client but the Operators may do, and a
	// connection then ends when its certificate expires. The file is read again when it changes. It needs Operators.
	// Their names then match no wildcard, and a new member must have the same rules.
	// Empty: every client may use all keys, or the Machine.
	Access string
	// Origins are the web origins, such as "https://example.com", whose pages may use the HTTP routes (CORS).
	// "*" allows all.
	Origins []string
	// Hosts are the names that HTTP requests may have in their Host header if the service listens on the loopback
	// interface without TLS, for reverse proxies. Its own names, IP addresses and names that no web site can have are
	// always allowed. "*" allows all.
	Hosts []string
	// Warnings returns sentences for operators, which are part of each status. Nil: none.
	Warnings func() []string

	notices []string // for the list of problems, once there is one

	// QuotaBytes limits the store, by the size of its backup: while this server leads, it refuses writes that would
	// add to more. By default 40% of the memory of the machine, of its control group or of GOMEMLIMIT,
	// whichever is least. Negative: no limit. It does not apply to a Machine.
	QuotaBytes int64
	// Events is how many changes the service keeps for watchers, by default 10,000.
	Events int

	// Tracing creates spans for requests and their steps in the servers, for elections and for
	// snapshots. Nil: no spans.
	Tracing trace.TracerProvider
	// TraceRate is the most requests a second that are sampled if they belong to no trace. For the
	// others, the sampling decision of the caller's trace applies.
	TraceRate float64
}

const defaultEvents = 10_000

// prepare checks the settings, and derives the addresses of a member.
func (c *Config) prepare() error {
	if len(c.Operators) > 0 && !verifiesClients(c.TLS) {
		return errUnverified
	}
	if c.Access != "" && len(c.Operators) == 0 {
		return errRulesWithoutOperators
	}
	if c.Restore != "" && len(c.Members) == 0 {
		return errors.New("service: Config.Restore needs Config.Members: without them, use 'driftless cluster restore'")
	}
	return cmp.Or(hostcheck.ValidateOrigins(c.Origins), hostcheck.Validate(c.Hosts), c.checkLimits(), c.completeMembers())
}

// setDefaults completes the settings of a service that has its listener.
func (c *Config) setDefaults() {
	if c.Server.Logger == nil {
		c.Server.Logger = slog.New(slog.DiscardHandler)
	}
	c.Server.Logger = logqueue.Wrap(c.Server.Logger)
	if c.TLS != nil && (!verifiesClients(c.TLS) || c.TLS.ClientAuth == tls.VerifyClientCertIfGiven) {
		c.notices = append(c.notices,
			"Config.TLS admits every client: set its ClientCAs, and ClientAuth to tls.RequireAndVerifyClientCert")
	}
	c.Events = max(1, cmp.Or(c.Events, defaultEvents))
	c.setCommandBytes()
	if c.ForwardTLS == nil && c.TLS != nil {
		c.ForwardTLS = func() *tls.Config { return c.TLS }
	}
	if c.Server.ClientAddress == "" {
		c.Server.ClientAddress = c.addressToAdvertise()
	}
}

// directory returns the data directory, which the server creates and locks.
func (c *Config) directory() *datadir.Directory {
	return datadir.At(environment.Of(&c.Server), c.Server.Directory)
}

func (c *Config) checkLimits() error {
	const tooLarge = "service: Config.%s is %d, and must be from 0 to %d"
	switch segment := int(c.Server.Storage.SegmentBytes); {
	case c.Machine == nil && (c.CommandBytes != 0 || c.ResponseBytes != 0 || c.Query != nil):
		return errors.New("service: Config.Query, CommandBytes and ResponseBytes need Config.Machine")
	case c.CommandBytes < 0 || c.CommandBytes > protocol.CommandLimitMax:
		return fmt.Errorf(tooLarge, "CommandBytes", c.CommandBytes, protocol.CommandLimitMax)
	case c.ResponseBytes < 0 || c.ResponseBytes > protocol.ResponseLimitMax:
		return fmt.Errorf(tooLarge, "ResponseBytes", c.ResponseBytes, protocol.ResponseLimitMax)
	case segment != 0 && c.CommandBytes > segment/4*3:
		return fmt.Errorf(tooLarge+": raise Server.Storage.SegmentBytes", "CommandBytes", c.CommandBytes, segment/4*3)
	}
	return nil
}

// setCommandBytes sets the server's limit. Releases before 0.9.0 ignore what a program puts there, and could not follow
// a leader that did not.
func (c *Config) setCommandBytes() {
	if c.Server.CommandBytes != 0 {
		c.notices = append(c.notices, "a service ignores Config.Server.CommandBytes: set Config.CommandBytes")
	}
	c.Server.CommandBytes = max(requests.StoreCommandBytes, hosted.HeaderBytes+c.CommandBytes)
}

var errRulesWithoutOperators = errors.New("service: Config.Access needs Config.Operators, with the servers' own names")

var errUnverified = errors.New("service: Config.Operators needs client certificates, " +
	"but Config.TLS does not require and verify them")

// verifiesClients reports whether TLS settings verify client certificates, as far as that can be seen.
func verifiesClients(c *tls.Config) bool {
	return c != nil && (c.ClientAuth >= tls.VerifyClientCertIfGiven || c.VerifyConnection != nil ||
		c.VerifyPeerCertificate != nil || c.GetConfigForClient != nil)
}
