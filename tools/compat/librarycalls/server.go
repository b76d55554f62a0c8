package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/register"
	"github.com/driftless-raft/driftless/storage/wal"
)

func init() {
	scenarios["server-settings"] = serverSettings
	scenarios["empty-server"] = emptyServer
	scenarios["leader"] = singleLeader
	scenarios["learner"] = learner
}

const clusterID = 5

func member(id raft.ID) raft.Member { return raft.Member{ID: id, Incarnation: 1} }

func identity(id raft.ID) *raft.Identity { return &raft.Identity{Cluster: clusterID, Self: member(id)} }

// onlyVoter returns the configuration of a cluster whose only member has the ID 1.
func onlyVoter() *raft.Configuration {
	c := &raft.Configuration{Voters: 1}
	c.Members[0] = member(1)
	return c
}

// addition returns a command of the register state machine that adds value to register 0.
func addition(value uint64) []byte {
	command := make([]byte, register.CommandBytes)
	return command[:register.PutAdd(command, 0, value)]
}

// registerQuery returns a query of the register state machine that reads register 0.
func registerQuery() []byte {
	query := make([]byte, register.CommandBytes)
	return query[:register.PutRead(query, 0)]
}

func valueOf(response []byte) uint64 {
	_, value := register.ParseResponse(response)
	return value
}

// serverConfig returns a configuration with a new directory and address. Its election timeout is long, so that a busy
// machine does not cause a change of leader.
func (s *scenario) serverConfig() *server.Config {
	return &server.Config{
		Directory: s.newDirectory(), Address: s.newAddress(), Storage: wal.Options{SegmentBytes: 4 << 20},
		ElectionTimeout: 3 * time.Second, Heartbeat: 100 * time.Millisecond,
	}
}

// A node is a running server with its settings and its state machine.
type node struct {
	*server.Server
	config  *server.Config
	machine *register.Machine
}

func (s *scenario) startServer(config *server.Config) *node {
	machine := new(register.Machine)
	started, err := server.New(config, machine)
	s.must("server.New", err)
	s.cleanups = append(s.cleanups, func() { _ = started.Close(s.ctx) }) // The error is ignored, because this call only cleans up.
	return &node{started, config, machine}
}

// startLeader returns the only member of a new cluster, once that member serves.
func (s *scenario) startLeader() *node {
	config := s.serverConfig()
	config.ClientAddress = s.newAddress()
	n := s.startServer(config)
	s.must("Bootstrap", n.Bootstrap(s.ctx, identity(1), onlyVoter()))
	s.awaitReads(n)
	return n
}

func (s *scenario) awaitReads(n *node) {
	s.await("a linearizable read", func() bool { return n.Read(s.ctx, raft.Linearizable, func() {}) == nil })
}

func (s *scenario) statusOf(n *node) *server.Status {
	status, err := n.Status(s.ctx)
	s.must("Status", err)
	return &status
}

// noteRead reads register 0 of a server's state machine in the given mode, and records the outcome.
func (s *scenario) noteRead(call string, n *node, mode raft.ReadMode) {
	var value uint64
	err := n.Read(s.ctx, mode, func() { value = valueOf(n.machine.Query(registerQuery())) })
	s.note(call, err, value)
}

// noteMembers records the members that a server knows, with their ports.
func (s *scenario) noteMembers(when string, n *node) {
	var members []any
	status := s.statusOf(n)
	for i := range status.Members {
		m := &status.Members[i]
		members = append(members, fmt.Sprintf("%d/%d%s voter=%t", m.ID, m.Incarnation, strings.TrimPrefix(m.Address, s.host), m.Voter))
	}
	s.note("members "+when, nil, members...)
}

// noteRequests makes a standard set of requests, most of which only a leader accepts, and records their outcomes.
func (s *scenario) noteRequests(when string, n *node) {
	s.note("Propose"+when, errorOf(n.Propose(s.ctx, addition(1))))
	s.note("Introduce"+when, n.Introduce(s.ctx, 9, s.newAddress(), ""))
	s.note("Change"+when, n.Change(s.ctx, onlyVoter()))
	s.note("Transfer"+when, n.Transfer(s.ctx, member(1)))
	s.noteRead("linearizable Read"+when, n, raft.Linearizable)
	s.noteRead("stale Read"+when, n, raft.Stale)
}

func serverSettings(s *scenario) {
	running := s.startServer(s.serverConfig())
	changes := map[string]func(*server.Config){
		"only a directory":             func(c *server.Config) { *c = server.Config{Directory: c.Directory} },
		"no directory":                 func(c *server.Config) { c.Directory = "" },
		"a directory in use":           func(c *server.Config) { c.Directory = running.config.Directory },
		"a busy port":                  func(c *server.Config) { c.Address = running.Address() },
		"an address without a port":    func(c *server.Config) { c.Address = s.host },
		"a negative heartbeat":         func(c *server.Config) { c.Heartbeat = -1 },
		"a slow heartbeat":             func(c *server.Config) { c.Heartbeat = c.ElectionTimeout / 2 },
		"the slowest heartbeat":        func(c *server.Config) { c.Heartbeat = c.ElectionTimeout / 3 },
		"a negative election timeout":  func(c *server.Config) { c.ElectionTimeout = -1 },
		"the longest election timeout": func(c *server.Config) { c.ElectionTimeout = time.Hour },
		"a clock error of 100%":        func(c *server.Config) { c.MaxClockErrorPPM = 1e6 },
		"tiny segments":                func(c *server.Config) { c.Storage.SegmentBytes = 100 },
		"tiny commands":                func(c *server.Config) { c.CommandBytes = 1 },
		"huge commands":                func(c *server.Config) { c.CommandBytes = 1 << 30 },
		"a tiny snapshot rate":         func(c *server.Config) { c.SnapshotRate = 5 },
		"no journal":                   func(c *server.Config) { c.JournalBytes = -1 },
		"TLS that admits anybody":      func(c *server.Config) { c.TLS = &tls.Config{} },
	}
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		config := s.serverConfig()
		changes[name](config)
		started, err := server.New(config, new(register.Machine))
		s.note("New with "+name, err)
		if err == nil {
			s.must("Close", started.Close(s.ctx))
		}
	}
	config := s.serverConfig()
	config.Directory = ""
	config.Listener = s.newListener()
	failed := errorOf(server.New(config, new(register.Machine))) != nil
	s.note("New fails, and its listener accepts", nil, failed, accepts(config.Listener.Addr().String()))
}

func emptyServer(s *scenario) {
	n := s.startServer(s.serverConfig())
	s.note("Status", nil, s.statusOf(n).Identity.Cluster, s.statusOf(n).Leader.ID)
	s.note("Propose", errorOf(n.Propose(s.briefly(), addition(1)))) // The timeout is short, because this call blocks in release 0.6.0.
	s.noteRead("Read", n, raft.Linearizable)
	s.note("Change", n.Change(s.ctx, onlyVoter()))
	s.note("Compact", n.Compact(s.ctx))
	s.note("Bootstrap of a server that is not listed", n.Bootstrap(s.ctx, identity(2), onlyVoter()))
	s.note("Bootstrap without voters", n.Bootstrap(s.ctx, identity(1), &raft.Configuration{}))
	s.note("Join with the member ID 0", n.Join(s.ctx, identity(0)))
	s.note("Join", n.Join(s.ctx, identity(2)))
	s.note("Join again", n.Join(s.ctx, identity(2)))
	s.noteRequests(" after Join", n)

	noCluster := &raft.Identity{Self: member(1)}
	s.note("Join with the cluster ID 0", s.startServer(s.serverConfig()).Join(s.ctx, noCluster))
	s.note("Bootstrap with the cluster ID 0", s.startServer(s.serverConfig()).Bootstrap(s.ctx, noCluster, onlyVoter()))
}

func singleLeader(s *scenario) {
	n := s.startLeader()
	s.noteMembers("at first", n)
	s.note("Bootstrap again", n.Bootstrap(s.ctx, identity(1), onlyVoter()))
	s.note("Join", n.Join(s.ctx, identity(1)))
	response, err := n.Propose(s.ctx, addition(7))
	s.note("Propose", err, valueOf(response))
	response, err = n.Propose(s.ctx, nil)
	s.note("Propose of nothing", err, response)
	s.note("Propose of the longest command", errorOf(n.Propose(s.ctx, make([]byte, 1<<20))))
	s.note("Propose of a longer command", errorOf(n.Propose(s.ctx, make([]byte, 1<<20+1))))
	s.noteRead("linearizable Read", n, raft.Linearizable)
	s.noteRead("lease Read without leases", n, raft.Lease)
	s.noteRead("Read in an unknown mode", n, 99)
	s.note("ReadWithin", n.ReadWithin(s.ctx, time.Minute, func() {}))
	s.note("Transfer to itself", n.Transfer(s.ctx, member(1)))
	s.note("Transfer to a stranger", n.Transfer(s.ctx, member(9)))
	s.note("Change to no voters", n.Change(s.ctx, &raft.Configuration{}))
	s.note("Introduce with a long address", n.Introduce(s.ctx, 2, strings.Repeat("a", 1025), ""))

	completed := make(chan struct{}, 1)
	call := &server.Call{Command: addition(1)}
	n.Calls(func([]*server.Call) { completed <- struct{}{} }).Start([]*server.Call{call})
	s.await("the callback of Calls", func() bool { return len(completed) > 0 })
	s.note("Calls", call.Err, valueOf(call.Response))

	s.note("Compact", n.Compact(s.ctx))
	s.await("the snapshot", func() bool { return s.statusOf(n).Snapshot == s.statusOf(n).Applied })
	s.note("Compact again", n.Compact(s.ctx))

	s.note("Close", n.Close(s.ctx))
	s.note("Close again", n.Close(s.ctx))
	s.note("Wait", n.Wait())
	s.note("the port accepts after Close", nil, accepts(n.Address()))
	s.note("Status after Close", errorOf(n.Status(s.ctx)))
	s.noteRequests(" after Close", n)
	s.note("there are Journals", nil, len(server.Journals(n.config.Directory)) > 0)

	n = s.startServer(n.config)
	s.awaitReads(n)
	s.noteRead("Read after a restart", n, raft.Stale)
}

// startJoined returns a server with the ID 2, which is ready to be added to the cluster of startLeader.
func (s *scenario) startJoined() *node {
	n := s.startServer(s.serverConfig())
	s.must("Join", n.Join(s.ctx, identity(2)))
	return n
}

// learner makes requests at a server that can never lead, so that no election changes their outcomes.
func learner(s *scenario) {
	leader := s.startLeader()
	s.must("Propose", errorOf(leader.Propose(s.ctx, addition(7))))
	n := s.startJoined()
	s.note("Introduce at the leader", leader.Introduce(s.ctx, 2, n.Address(), ""))
	withLearner := onlyVoter()
	withLearner.Members[1] = member(2)
	withLearner.Learners = 1 << 1
	s.note("Change at the leader", leader.Change(s.ctx, withLearner))
	s.awaitReads(n)
	s.noteMembers("with the learner", leader)
	s.noteRequests("", n)
	s.note("ReadWithin", n.ReadWithin(s.ctx, time.Minute, func() {}))
	s.note("a refusal wraps another error", nil, errors.Unwrap(n.Transfer(s.ctx, member(1))) != nil)
	s.note("Transfer to the learner", leader.Transfer(s.ctx, member(2)))
}
