package explore

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// These times are in nanoseconds. Their magnitude does not matter, because the explorer decides when timers fire.
const (
	electionTimeout = 1000
	heartbeat       = 100
	stallTimeout    = 20 * electionTimeout
	timeout         = electionTimeout * 3 / 2 // the randomized election timeout, which is the same for every server
	baseTime        = 1_000_000               // the time to which normalization resets a server's clock after each step
)

const clusterNumber = 1

// settings configure every node of an exploration, except that Options.NoStallTimeout clears StallTimeout.
var settings = raft.Settings{
	ElectionTimeout: electionTimeout, Heartbeat: heartbeat, StallTimeout: stallTimeout,
	MaxMessageBytes: 64, MaxInflightBytes: 256, MaxUncommittedBytes: 256,
	ChunkBytes: chunkBytes, Reserve: 16,
}

// A server wraps a driver, and implements the driver's clock, transport and observer. An exploration has only one
// server, into which the state of a cluster member is loaded before each step.
type server struct {
	settings raft.Settings
	driver   raft.Driver
	fresh    raft.Driver    // a copy of a newly started driver, which load uses as the base of every state
	fields   driverState    // the driver's fields, as save or decode has left them
	held     []raft.Message // the messages that the driver holds back until a write is durable
	storage  storage
	time     raft.Instant
	prefixes *logPrefixes
	packets  *packets

	state    machine
	disk     disk
	template []uint64 // the first server's initial fixedMemory; states are encoded as differences from it
	encoded  []byte

	sent  []uint32 // the IDs of the packets that the current step has sent, in order
	event event

	arrived   arrival
	committed [logMax]raft.Entry // the buffer for entries that are about to be applied
}

// An arrival holds the buffers for a packet that is passed to the driver.
type arrival struct {
	packet         packet
	payload        raft.Payload
	entries        [logMax]raft.Entry
	configurations [logMax]raft.Configuration
	snapshot       raft.Snapshot
}

// A machine is a state machine whose state is the log prefix that it has applied.
type machine struct {
	applied logPrefix
	_       uint32
}

// An event holds the results of a step that the checks of the whole cluster need.
type event struct {
	before struct { // the state before the latest step of the raft.Node; one call of the driver may cause several
		role          raft.Role
		term          raft.Term
		vote          raft.Member
		commit, last  raft.Index
		configuration membership
	}
	won       raft.Term  // the term whose election the server won, or 0
	committed raft.Term  // the server's term if it advanced the commit index as leader, or 0
	quorum    membership // the configuration under which the server committed
	failure   string     // the violated invariant and a description, or ""
}

// fail records a violation, unless the step has already caused one.
func (e *event) fail(format string, arguments ...any) {
	if e.failure == "" {
		e.failure = fmt.Sprintf(format, arguments...)
	}
}

// newServer returns a server, and the encoded initial state of each member of the cluster.
func newServer(o *Options, prefixes *logPrefixes, packets *packets) (*server, [][]byte, error) {
	s := &server{settings: settings, prefixes: prefixes, packets: packets}
	if o.NoStallTimeout {
		s.settings.StallTimeout = 0
	}
	s.storage.disk = &s.disk
	s.storage.prefixes = prefixes
	var first [][]byte
	for slot := range o.Nodes {
		if refusal := s.bootstrap(slot, o.Nodes); refusal.Code != raft.OK {
			return nil, nil, fmt.Errorf("explore: a server refuses to start: %v", refusal.Code)
		}
		s.fresh = s.driver
		s.normalize()
		if s.template == nil {
			s.template = make([]uint64, 0, 4096)
			for _, part := range s.fixedMemory() {
				s.template = append(s.template, part...)
			}
		}
		first = append(first, append([]byte(nil), s.encode()...))
	}
	return s, first, nil
}

// bootstrap resets the server and starts it as the initial member in the given slot of a new cluster.
func (s *server) bootstrap(slot, nodes int) raft.Refusal {
	s.disk = disk{}
	s.state = machine{}
	s.driver = raft.Driver{}
	s.time = baseTime
	configuration := new(raft.Configuration)
	membership{voters: 1<<nodes - 1}.expand(configuration)
	identity := &raft.Identity{Cluster: clusterNumber, Self: memberOf(slot)}
	if refusal := s.driver.Bootstrap(&s.storage, identity, configuration); refusal.Code != raft.OK {
		return refusal
	}
	return s.start()
}

func (s *server) start() raft.Refusal {
	refusal := s.driver.Start(&s.settings, s, &s.storage, s)
	s.driver.Observe(s)
	s.recordBefore()
	return refusal
}

// Now implements [raft.Clock].
func (s *server) Now() raft.Instant { return s.time }

// Jitter implements [raft.Clock]. It always returns half of the limit. No randomness is needed, because the explorer
// decides when timers fire.
func (s *server) Jitter(limit raft.Duration) raft.Duration { return limit / 2 }

// CountsSuspendedTime implements [raft.Clock].
func (s *server) CountsSuspendedTime() bool { return true }

// Send implements [raft.Transport].
func (s *server) Send(m *raft.Message, payload *raft.Payload) {
	s.checkSent(m)
	s.sent = append(s.sent, s.packets.pack(m, payload))
}

// fixedMemory returns the parts of a server's state that have a fixed size: the driver's fields, the state machine, and
// the disk with only the durable version of its contents.
func (s *server) fixedMemory() [3][]uint64 {
	disk := wordsOf(&s.disk)
	spare := len(wordsOf(&s.disk.versions)) - len(wordsOf(s.disk.persisted()))
	return [3][]uint64{s.fields[:], wordsOf(&s.state), disk[:len(disk)-spare]}
}
