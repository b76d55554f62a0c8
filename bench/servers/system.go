package servers

import (
	"context"
	"fmt"
	"os"
	"time"
)

// Every node of every system has the same time without a leader after which it campaigns,
// and the same heartbeat: long enough for a leader to last on a busy machine.
const (
	electionTimeout = 3 * time.Second
	heartbeat       = 100 * time.Millisecond
)

// A system is one of those that are compared.
type system struct {
	name     string
	settings string // those that differ from the defaults
	journal  int64  // of its flight recorder, in bytes; negative: none
	observed bool   // its metrics are scraped
	serve    func(*nodeConfig) (stop func() error, err error)
	connect  func(addresses []string) (store, error) // nil: callers are in the leader's process

	// build makes the program of its nodes, in a folder; nil: it is this one.
	build func(folder string) (program string, err error)
	// prepare writes the files that nodes and clients share, and may set how the cluster connects. It is optional.
	prepare func(c *cluster, folder string) error

	// Only ours and etcd's have these. A store that follows continues when the leader is lost; one that is
	// dialled talks to one server, which may not have started yet.
	follow   func(addresses []string) (store, error)
	dial     func(address string) (store, error)
	leader   func(addresses []string) (string, error)
	snapshot func(ctx context.Context, addresses []string) error // of all keys
}

// A store is a client of a system, for any number of callers at a time.
type store interface {
	put(ctx context.Context, key string, value []byte) error
	putAll(ctx context.Context, keys []string, value []byte) error
	get(ctx context.Context, key string) (int, error) // the length of the value; linearizable
	close() error
}

// systems are all of them, ours first.
func systems() []system {
	return []system{driftless(), etcd(), hashicorp(), dragonboatSystem(), unary(), withoutRecorder(), observed()}
}

// largeStores are the systems that are compared with many keys: ours alone, or with etcd.
func largeStores(alone bool) []system {
	if alone {
		return []system{driftless()}
	}
	return []system{driftless(), etcd()}
}

// A nodeConfig says which node of a cluster a process is.
type nodeConfig struct {
	number    int // from 1
	directory string
	peers     []string      // addresses of all nodes, by number
	clients   []string      // likewise, for clients
	admins    []string      // likewise, for operators
	journal   int64         // bytes of the flight recorder; negative: none
	election  time.Duration // the election timeout; 0: the default, and that of heartbeats

	// answer answers a line that the process is asked.
	answer func(question string) (string, error)
	// role is set by the systems that run degraded or lose their leader.
	role func() (leads bool, term uint64)
	// handOver is set by a system whose leader does not choose a successor by itself when it stops.
	handOver func()
}

// listener returns the address at which the node listens for peers.
func (s *nodeConfig) listener() string {
	if os.Getenv(proxiedVariable) != "" {
		return behindProxy(s.peer())
	}
	return s.peer()
}

func (s *nodeConfig) peer() string   { return s.peers[s.number-1] }
func (s *nodeConfig) client() string { return s.clients[s.number-1] }
func (s *nodeConfig) admin() string  { return s.admins[s.number-1] }

// systems are those that are compared, ours first.
func (o *Options) systems() []system {
	if o.InProcess {
		return inProcess()
	}
	if o.Access {
		return withAccessRules()
	}
	return systems()
}

// Settings says how the systems are set up, a line each.
func (o *Options) Settings() []string {
	transport := "plaintext"
	if o.Access {
		transport = "TLS for clients"
	}
	lines := []string{fmt.Sprintf("%d processes each, loopback, %s, every write synced to disk; elections after %v, heartbeats every %v",
		nodes, transport, electionTimeout, heartbeat)}
	for _, s := range o.systems() {
		lines = append(lines, s.name+": "+s.settings)
	}
	return lines
}
