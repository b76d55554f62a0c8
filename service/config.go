package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"go.opentelemetry.io/otel/trace"

	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/logging"
	"github.com/driftless-raft/driftless/internal/plainhttp"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Config holds the settings of a [Service]. Only Server.Directory is required. Most applications also set Address and
// Members, and set Machine unless they want the built-in key-value store.
//
// [New] makes a shallow copy of the Config. Don't modify the slices, maps or TLS settings that it refers to afterwards.
type Config struct {
	// Server configures the cluster member that the service runs: its data directory, its connections to peers, its
	// timeouts and its logger. The service manages these fields of it:
	//
	//   - CommandBytes is ignored. Set [Config.CommandBytes] instead.
	//   - ClientAddress is the address that this server advertises to clients and to the other members. It defaults to
	//     the address that the service listens on. If the certificate in TLS is valid for the host name in Address but
	//     not for the IP address, that host name is advertised instead. With Members, it defaults to Address as
	//     written.
	//   - Address and Advertise get the defaults that [Config.Members] describes.
	//   - Tracer is replaced if [Config.Tracing] is set, and StableResponses is always true for the key-value store.
	Server server.Config

	// Machine is a custom state machine, which the service runs instead of the key-value store. If Machine is nil, the
	// service runs the key-value store. Package [github.com/driftless-raft/driftless/typed] makes a state machine from
	// an ordinary Go type.
	//
	// Pass a new instance, in its initial state, to every call of [New], because the server rebuilds the state from its
	// snapshot and log. Only a [statemachine.Durable] state machine keeps its data between starts. The service owns the
	// state machine until [Service.Close] has returned.
	Machine statemachine.Machine
	// Query, if set, serves the queries of clients in place of Machine's Query method, so that a slow query does not
	// block commands. It is typically a read through a separate connection to a database. Query requires Machine.
	//
	// Query is called once the state machine has applied and committed every command that the query's read consistency
	// demands. It runs concurrently with the state machine's methods, including Restore, and with other calls of Query.
	// If it panics, the client gets an error.
	//
	// Query must return when ctx is done, which happens when the client gives up or the server stops. [Service.Close]
	// waits for all running calls.
	Query func(ctx context.Context, question []byte) []byte
	// CommandBytes is the maximum size of a command or query for Machine. Longer requests are rejected with the reason
	// VALUE_TOO_LONG. The default is 1 MiB. CommandBytes requires Machine, and may be at most 8 MiB and at most three
	// quarters of Server.Storage.SegmentBytes.
	CommandBytes int
	// ResponseBytes is the maximum size of both a command's response and a query's result. By default, a response may
	// have 8 KiB and a result 1 MiB. If either is too long, the client gets the reason RESPONSE_TOO_LONG, but a command
	// stays applied. ResponseBytes requires Machine, and may be at most 64 MiB.
	//
	// The limit for retries stays 8 KiB, because a session stores no more than that. If a longer response is lost on
	// its way, the client learns only that its command was applied.
	ResponseBytes int
	// Members lists the client addresses (host:port) of all servers of the cluster, in any order. The list may have up
	// to 16 addresses, and must include this server's own: Server.ClientAddress, or else Address. If Members is empty,
	// the server waits for an operator to bootstrap a cluster or to add the server to one.
	//
	// With Members, the servers form the cluster by themselves:
	//
	//   - They bootstrap a new cluster once all of them respond and none has data. The new cluster rejects writes until
	//     three members have joined, or all of them if there are fewer.
	//   - If the cluster already exists, a server with an empty data directory joins it. A server that has lost its
	//     disk takes its old place. A server that was removed also rejoins when it is started again.
	//
	// Unless Server.Address or Server.Listener is set, the server listens for peers on the port whose number is 100
	// below its client port, such as 7300 for 7400.
	Members []string
	// Restore is the path of a backup file from which Members bootstrap their cluster. It requires Members. Only the
	// member whose address sorts first needs the file, and the other members receive the state from that member. The
	// file is not read if the cluster already exists, so Restore never overwrites a cluster's data.
	Restore string

	// Address is the host and port on which the service listens for gRPC and HTTP clients. The default is a free port
	// on the loopback interface, which [Service.Address] returns. With Members, the default is Server.ClientAddress.
	Address string
	// Listener, if set, accepts the connections of clients instead of a new listener at Address. The service owns it:
	// [Service.Close] closes it, and so does [New] if it fails.
	Listener net.Listener
	// TLS secures the connections of clients, and Server.TLS those of peers. [Config.LoadTLS] sets both. A port without
	// TLS must have a loopback address, unless you set Server.Plaintext. In settings of your own, set ClientCAs, and set
	// ClientAuth to [tls.RequireAndVerifyClientCert], to admit only clients with a certificate (mutual TLS).
	//
	// A connection is closed when the client's certificate expires.
	TLS *tls.Config
	// ForwardTLS returns the TLS settings with which this server connects to the client ports of other members, for
	// example to forward a request to the leader. It is called for each connection, so that certificates can be
	// rotated.
	//
	// If ForwardTLS is nil, these connections use the settings in [Config.TLS], and are not encrypted if that field is
	// nil too. Config.TLS then needs RootCAs and, for mutual TLS, a certificate that is valid for both server and
	// client authentication.
	ForwardTLS func() *tls.Config
	// Operators lists the common names or DNS names of the client certificates that may administer the cluster: change
	// its members, transfer leadership, finalize upgrades, take snapshots, back up and restore. Other clients get the
	// reason NOT_OPERATOR for such requests. If Operators is empty, every client may administer the cluster.
	//
	// Include the names of the servers' own certificates, because servers present those when they forward requests or
	// join. Operators requires TLS settings that verify client certificates. [New] can't see what a callback does, so
	// it accepts any TLS settings that have VerifyConnection, VerifyPeerCertificate or GetConfigForClient.
	Operators []string
	// Access is the path of a file of access rules (ACLs), which say what each client may do unless it is one of the
	// Operators. See docs/operate/access.md for the format. The service reloads the file when it changes. If Access is
	// empty, every client may read and write all keys, or send any command or query to Machine.
	//
	// Access requires Operators, and a new member must have the same rules. Whoever reaches the peer port can bypass the
	// rules, so don't use Server.Plaintext in place of Server.TLS.
	Access string
	// Origins lists the web origins, such as "https://example.com", whose pages may call the HTTP API from a browser
	// (CORS). The entry "*" allows all origins. By default, no other origin is allowed.
	Origins []string
	// Hosts lists additional host names, without a port, that HTTP requests may have in their Host header, for example
	// because a reverse proxy passes the names on. The entry "*" allows all names.
	//
	// Hosts matters only without TLS. The service then rejects unknown names with the reason WRONG_HOST, to keep web
	// pages from reaching it by DNS rebinding. It always accepts its own names, IP addresses, and names that no public web
	// site can have, such as localhost.
	Hosts []string
	// Warnings, if set, returns the application's own warnings for operators, each as a sentence. They appear among the
	// problems in the server's status, and in its log. Warnings is called each time the status is collected, so it
	// should return quickly. It is never called concurrently.
	Warnings func() []string

	// notices are warnings about these settings. They wait here until the server has a list of problems.
	notices []string

	// QuotaBytes limits the size of the key-value store, measured as the size of its backup. While this server is the
	// leader, it rejects writes that would grow the store beyond the limit, with the reason QUOTA_EXCEEDED. Writes that
	// add no data, such as deletions, are still accepted. QuotaBytes does not apply to Machine.
	//
	// The default is about 40% of the available memory, which is the least of the computer's memory, the limit of the
	// process's control group, and GOMEMLIMIT. A negative value means no limit.
	QuotaBytes int64
	// Events is the number of recent changes to the key-value store that the server keeps, so that watches can resume
	// or catch up. A watch that needs an older change fails with the reason FORGOTTEN or TOO_SLOW. The default is
	// 10,000. However high Events is, the changes take at most 64 MiB. A negative value counts as 1, and does not
	// remove the limit.
	Events int

	// Tracing, if set, creates OpenTelemetry spans for requests and their steps in the servers, for elections and for
	// snapshots. [github.com/driftless-raft/driftless/admin.Traces] returns a suitable provider.
	Tracing trace.TracerProvider
	// TraceRate is the maximum number of requests per second that are traced among those that arrive without a trace
	// context. The default, 0, traces none of them. A request with a trace context follows its caller's sampling
	// decision.
	TraceRate float64
}

const defaultEvents = 10_000

// LoadTLS requires mutual TLS on both ports. It sets TLS and ForwardTLS from the files server.pem and ca.pem in a
// directory, and Server.TLS with [server.Config.LoadTLS], which says how the files are reloaded. It also returns an error
// if the peer port would accept server.pem, because every client of that CA could then pose as a member.
func (c *Config) LoadTLS(directory string) error {
	own, err := certificate.OpenIssued(directory, "server.pem", "ca.pem", c.Server.Logger)
	if err = cmp.Or(err, c.Server.LoadTLS(directory)); err != nil {
		return err
	}
	if c.Server.TLS.VerifyConnection(tls.ConnectionState{PeerCertificates: own.Chain()}) == nil {
		return fmt.Errorf("service: peer-ca.pem in %s vouches for server.pem, so a client could pose as a server: "+
			"use two unrelated CAs", directory)
	}
	c.TLS, c.ForwardTLS = own.ServerConfig(), own.ClientConfig
	return nil
}

// prepare validates the settings, and derives this server's addresses from Members.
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
	return cmp.Or(
		plainhttp.ValidateOrigins(c.Origins), plainhttp.ValidateHosts(c.Hosts), c.checkLimits(), c.completeMembers(),
		c.checkPlaintext(),
	)
}

// checkPlaintext returns an error if other machines could reach a port without TLS. Package server checks the peer port
// too, but only after the service has begun to use the data directory.
func (c *Config) checkPlaintext() error {
	const refusal = "service: Config.%s is nil, but other machines can reach %s: call LoadTLS, or set Server.Plaintext, " +
		"as a rolling upgrade without TLS must"
	env, peers := environment.Of(&c.Server), &c.Server
	if c.TLS != nil && peers.Listener == nil {
		env.Listener = nil // A simulation that secures its clients means its network to be a real one.
	}
	switch clientPort, peerPort := env.Exposed(c.Address, c.Listener), env.Exposed(peers.Address, peers.Listener); {
	case !peers.Plaintext && c.TLS == nil && clientPort != "":
		return fmt.Errorf(refusal, "TLS", clientPort)
	case !peers.Plaintext && peers.TLS == nil && peerPort != "":
		return fmt.Errorf(refusal, "Server.TLS", peerPort)
	}
	return nil
}

// setDefaults fills in the settings that the application has left empty. c.Listener must be set already.
func (c *Config) setDefaults() {
	c.Server.Logger = logging.Queued(cmp.Or(c.Server.Logger, logging.WithHints(nil)))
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

// setCommandBytes sets the server's limit on commands, and overrides any value that the application has put there.
// The limit follows from the service's own limits, to which a command adds its header.
func (c *Config) setCommandBytes() {
	if c.Server.CommandBytes != 0 {
		c.notices = append(c.notices, "a service ignores Config.Server.CommandBytes: set Config.CommandBytes")
	}
	c.Server.CommandBytes = max(requests.StoreCommandBytes, hosted.HeaderBytes+c.CommandBytes)
}

// messageBytes returns the size limit of a gRPC request.
func (c *Config) messageBytes() int { return requests.MessageBytes + c.CommandBytes }

var errRulesWithoutOperators = errors.New("service: Config.Access needs Config.Operators, with the servers' own names")

var errUnverified = errors.New("service: Config.Operators needs client certificates, " +
	"but Config.TLS does not require and verify them")

// verifiesClients reports whether TLS settings verify client certificates. It can't see what a callback does, so it
// assumes that any callback verifies them.
func verifiesClients(c *tls.Config) bool {
	return c != nil && (c.ClientAuth >= tls.VerifyClientCertIfGiven || c.VerifyConnection != nil ||
		c.VerifyPeerCertificate != nil || c.GetConfigForClient != nil)
}
