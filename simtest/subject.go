package simtest

import (
	"cmp"

	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Subject describes a state machine under test: how to create it, what the simulated clients do with it, and which
// invariants of your own must hold. Pass it to [Run] or [Check]. Only New and Next are required.
//
// Seeds run in parallel, so the functions are called concurrently for different seeds, and must not share mutable
// state. If in doubt, run the test with -race. A panic in any function except Describe fails the test.
type Subject struct {
	// New returns a new state machine in its initial state. It is called whenever a simulated server starts, and also
	// for the many further state machines with which the test compares the servers.
	//
	// A [statemachine.Durable] state machine needs a new, empty database on every call. The test closes it if it
	// implements [io.Closer].
	New func() statemachine.Machine
	// Old returns a new state machine of the application's previous version, to test a rolling upgrade. It is optional.
	// The old version applies the same commands as the new version, up to the first command that it does not support
	// according to [statemachine.Versioned]. Until then, both versions must return the same responses and load each
	// other's snapshots.
	Old func() statemachine.Machine
	// Next returns a client's next operation, which must have either [Operation.Command] or [Operation.Question] set.
	// It must make all random choices with [Client.Draw], so that the same seed always produces the same operations.
	Next func(c *Client) Operation

	// Check returns an error if the state of m violates one of your invariants. It is optional. It is called on every
	// server after every command, or after every commit for a [statemachine.Durable] state machine. Its argument is a
	// value that New has returned, and Check must not change that state machine.
	Check func(m statemachine.Machine) error
	// Judge returns an error if the response to an operation is wrong. It is optional, and is called whenever a client
	// receives a response or a query result.
	Judge func(o *Operation) error
	// History returns an error if the operations of a run, taken together, are wrong. It is optional, and
	// [Linearizable] builds such a function from a sequential model.
	//
	// History is called at the end of a run, with the operations in the order in which they were invoked. Queries that
	// never got a result are omitted. After a failure, History is called again with prefixes of the history, to find a
	// short one to report.
	History func(history []Operation) error
	// Describe formats an operation and its response for failure reports, where the text follows words such as "client
	// 2". It is optional. By default, reports quote the bytes.
	//
	// Describe may get an operation without a Response. For a command that can't be matched to a client's operation, it
	// gets a placeholder whose Client is -1 and whose About is nil. If Describe panics, the report shows the panic in
	// place of the description.
	Describe func(o *Operation) string

	// Nodes is the initial number of servers. If it is 0, each seed chooses a number. Values above 7 count as 7.
	Nodes int
	// Clients is the number of concurrent clients. The default is 4, and values above 16 count as 16. More clients make
	// a linearizability search slower.
	Clients int
	// CommandBytes, ResponseBytes and SnapshotBytes are the maximum lengths of a command, of the response to a command,
	// and of a snapshot. The defaults are 128, 128 and 4096 bytes. Exceeding a limit fails the test with the rule
	// machine-size. SnapshotBytes does not apply to a [statemachine.Durable] state machine.
	CommandBytes, ResponseBytes, SnapshotBytes int
}

// withDefaults fills in defaults and applies limits.
func (s Subject) withDefaults() Subject {
	s.CommandBytes = cmp.Or(max(s.CommandBytes, 0), 128)
	s.ResponseBytes = cmp.Or(max(s.ResponseBytes, 0), 128)
	s.SnapshotBytes = cmp.Or(max(s.SnapshotBytes, 0), 4096)
	s.Clients = min(cmp.Or(max(s.Clients, 0), 4), clientsMax)
	s.Nodes = min(max(s.Nodes, 0), nodesMax)
	return s
}

const (
	clientsMax = 16
	nodesMax   = 7
)

// An Operation is a client's command or query, together with its outcome. [Subject.Next] sets either Command or
// Question, and optionally About. The test fills in the other fields.
type Operation struct {
	// Client is the [Client.Number] of the client that performs the operation.
	Client int
	// Command is the command for the state machine's Apply method. It must be nil for a query. The test copies the
	// bytes.
	Command []byte
	// Question is the query for the state machine's Query method. It must be nil for a command. The test copies the
	// bytes.
	Question []byte
	// About is any value that Next wants to pass to [Subject.Judge], [Subject.History] and [Subject.Describe], such as
	// the decoded command.
	About any
	// Response is the state machine's response to the command, or the result of the query. It is nil if Unknown is set.
	Response []byte
	// Unknown is true if the client got no response to its command, and so does not know whether the command took
	// effect.
	Unknown bool
	// Stale is true if the query was served as a stale read, which need not reflect all earlier commands. The simulator
	// chooses the read consistency of each query.
	Stale bool
	// Invoked and Returned are the logical times at which the operation began and ended. These times are unique within
	// a run, and only their order has a meaning. If Unknown is set, Returned is a time after which the command can no
	// longer take effect. Returned is [linearizability.Open] if the operation never ended.
	Invoked, Returned int64

	// at is the simulated time of the response, in nanoseconds.
	at uint64
}

// A Client is a simulated client, which performs one operation at a time. The test creates the clients, and passes a
// Client to [Subject.Next] whenever that client is ready for another operation.
type Client struct {
	// Number identifies the client within a run. Clients are numbered from 0.
	Number int
	// Last is the client's previous operation, with its outcome. It is the zero value before the first operation.
	Last Operation
	// Memory holds whatever Next wants to remember about this client between calls. It is nil at the start of a run.
	Memory any

	host *sim.WorkloadRun
	// current is the position of the client's pending operation in the history, or -1.
	current int
	// abandoned holds the positions in the history of the commands that the client has given up, but that may still
	// take effect.
	abandoned []int
}

// Draw returns a pseudo-random number that is at least 0 and less than below, which must be positive. The run's seed
// determines the result, so that a failure can be reproduced.
func (c *Client) Draw(below int) int { return int(c.host.Draw(uint64(below))) }

// options returns the simulator's options for a seed, with limits that are large enough for the subject's commands and
// snapshots.
func (s *Subject) options(seed uint64) sim.Options {
	o := sim.OptionsFromSeed(seed, s.Nodes)
	o.Clients = uint8(s.Clients)
	o.Sessions = sessions
	most := uint32(session.HeaderBytes + s.CommandBytes)
	if factor := (most + o.MaxMessageBytes - 1) / o.MaxMessageBytes; factor > 1 {
		o.MaxMessageBytes *= factor
		o.MaxInflightBytes *= factor
		o.MaxUncommitted *= factor
		o.StoreBytes *= factor
	}
	o.SnapshotBytes = uint32(imageBytes + s.SnapshotBytes + int(o.Sessions)*(sessionBytes+s.ResponseBytes))
	o.ChunkBytes = max(o.ChunkBytes, o.SnapshotBytes/chunksMax)
	return o
}

const (
	// sessions is twice the number of clients, because a client opens a second session if the response for its first is
	// lost.
	sessions = 2 * clientsMax
	// A snapshot holds more than the subject's state. imageBytes is the room for the simulator's own data and the
	// framing, and sessionBytes is the room for each session, without its cached response.
	imageBytes   = 1024
	sessionBytes = 64
	// chunksMax is the most chunks into which a snapshot is split, so that a healed cluster can transfer the snapshot
	// within its recovery deadline.
	chunksMax = 64
)

// neverReturned is the return time of an operation whose return was not seen.
const neverReturned = linearizability.Open
